/// Finds the placeholders with `json-unquoted` that stand outside double quotes, where no reader undoes its escapes.
enum UnquotedJSONScanner {
    private static let placement = Placement.fragile(
        reason: "adds no quotes, and stands outside double quotes; add them, or use |json", forbidden: ["\\"])

    static func scan(_ outline: Placement.Outline) -> [Int: Placement] {
        Dictionary(uniqueKeysWithValues: unquotedMarkers(in: outline).map { ($0, placement) })
    }

    /// A quote that an earlier line left open may be a stray one, or start a string of several lines. So a marker counts
    /// as unquoted only if both its line and the whole file say so.
    private static func unquotedMarkers(in outline: Placement.Outline) -> [Int] {
        var markers: [Int] = []
        var isQuotedInFile = false
        for var line in outline.lines where isQuotedInFile || !line.drop(while: \.isBlank).starts(with: "#") {
            var isQuotedInLine = false
            while let byte = line.popFirst() {
                if byte == "\\" {
                    line = line.dropFirst()
                } else if byte == "\"" {
                    isQuotedInLine.toggle()
                    isQuotedInFile.toggle()
                } else if byte == Placement.marker, !isQuotedInLine, !isQuotedInFile {
                    markers.append(line.startIndex - 1)
                }
            }
        }
        return markers
    }
}
