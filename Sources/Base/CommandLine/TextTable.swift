/// Formats a table for human-readable output.
package enum TextTable {
    /// - Parameter rows: Each row must have one cell per header.
    package static func text(_ headers: [String], _ rows: [[String]]) -> String {
        coloured(headers, rows) { _, _ in nil }.plainText
    }

    /// - Parameter colour: Returns a cell's colour, given its row and column index.
    package static func coloured(
        _ headers: [String], _ rows: [[String]], colour: (_ row: Int, _ column: Int) -> ColouredText.Colour?
    ) -> ColouredText {
        let lines = ([headers] + rows).map { $0.map(\.asOneLine) }
        let widths = headers.indices.map { column in lines.map { $0[column].count }.max() ?? 0 }
        var table: ColouredText = ""
        for (row, cells) in lines.enumerated() {
            let lastColumn = cells.lastIndex { !$0.isEmpty } ?? 0
            for (column, (cell, width)) in zip(cells, widths).enumerated().prefix(lastColumn + 1) {
                let separator = column == lastColumn ? "\n" : String(repeating: " ", count: width - cell.count + 2)
                table += "\(cell, row == 0 ? nil : colour(row - 1, column))\(separator)"
            }
        }
        return table
    }
}
