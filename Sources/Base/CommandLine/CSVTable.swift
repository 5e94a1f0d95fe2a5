/// Formats a table as CSV (RFC 4180, with line feeds) that a spreadsheet cannot run as formulas.
package enum CSVTable {
    private static let formulaStarts = Set("=+-@＝＋－＠".unicodeScalars)

    /// - Parameter rows: Each row must have one cell per header.
    package static func text(_ headers: [String], _ rows: [[String]]) -> String {
        ([headers] + rows).map { $0.map(cell).joined(separator: ",") + "\n" }.joined()
    }

    /// Formats a report. A file is passed on without the exit status and the standard error, so an incomplete one ends
    /// with a row for each reason, and one that says so.
    ///
    /// - Parameters:
    ///   - incompleteReasons: Empty if the report is complete.
    ///   - noteRow: Returns the first cells of a sentence's row. By default the sentence is in the first column.
    package static func report(
        _ headers: [String], _ rows: [[String]], incompleteReasons: [String], noteRow: (String) -> [String] = { [$0] }
    ) -> String {
        let notes = incompleteReasons.isEmpty ? [] : incompleteReasons + ["This report may be incomplete."]
        return text(headers, rows + notes.map(noteRow).map { $0 + repeatElement("", count: headers.count - $0.count) })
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
