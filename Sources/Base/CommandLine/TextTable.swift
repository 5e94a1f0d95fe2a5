/// Formats a table for human-readable output. Cells that do not fit the terminal go below their row, each after its
/// header. In a pipe, a row is always one line.
package enum TextTable {
    /// - Parameter rows: Each row must have one cell per header.
    package static func text(_ headers: [String], _ rows: [[String]], width: Int? = LineWrapping.outputWidth) -> String
    {
        coloured(headers, rows, width: width) { _, _ in nil }.plainText
    }

    /// - Parameter colour: Returns a cell's colour, given its row and column index.
    package static func coloured(
        _ headers: [String], _ rows: [[String]], width: Int? = LineWrapping.outputWidth,
        colour: (_ row: Int, _ column: Int) -> ColouredText.Colour?
    ) -> ColouredText {
        let lines = ([headers] + rows).map { $0.map(\.asOneLine) }
        let widths = headers.indices.map { column in lines.map { $0[column].count }.max() ?? 0 }
        let offsets = widths.reduce(into: [0]) { $0.append($0[$0.count - 1] + $1 + 2) }
        var table: ColouredText = ""
        for (row, cells) in lines.enumerated() {
            let firstMoved =
                headers.indices.dropFirst().first {
                    offsets[$0] + max(cells[$0].count, headers[$0].count) > width ?? .max
                } ?? headers.count
            let lastColumn = cells[..<firstMoved].lastIndex { !$0.isEmpty } ?? 0
            for (column, (cell, width)) in zip(cells, widths).enumerated().prefix(lastColumn + 1) {
                let separator = column == lastColumn ? "\n" : String(repeating: " ", count: width - cell.count + 2)
                table += "\(cell, row == 0 ? nil : colour(row - 1, column))\(separator)"
            }
            for column in firstMoved..<headers.count where row > 0 && !["", "-"].contains(cells[column]) {
                let line = LineWrapping.wrap(cells[column], after: "  \(headers[column]): ", to: width)
                table += "\(line, colour(row - 1, column))\n"
            }
        }
        return table
    }
}
