/// Formats a table as CSV (RFC 4180, with line feeds) that a spreadsheet cannot run as formulas.
package enum CSVTable {
    private static let formulaStarts = Set("=+-@＝＋－＠".unicodeScalars)

    /// - Parameter rows: Each row must have one cell per header.
    package static func text(_ headers: [String], _ rows: [[String]]) -> String {
        ([headers] + rows).map { $0.map(cell).joined(separator: ",") + "\n" }.joined()
    }

    /// Puts an apostrophe before whatever could start a formula. That includes text after a comma or a semicolon, since
    /// a spreadsheet that expects another separator ignores the quotes and splits the cell.
    private static func cell(_ text: String) -> String {
        var reversed: [Unicode.Scalar] = []
        var startsFormula = false
        for scalar in text.asOneLine.unicodeScalars.reversed() {
            if startsFormula, scalar == "," || scalar == ";" { reversed.append("'") }
            reversed.append(scalar)
            if scalar == "\"" {
                reversed.append(scalar)
            } else if !scalar.properties.isWhitespace {
                startsFormula = formulaStarts.contains(scalar)
            }
        }
        if startsFormula { reversed.append("'") }
        return "\"\(String(String.UnicodeScalarView(reversed.reversed())))\""
    }
}
