/// Finds the placeholders where an XML parser does not decode character references exactly once.
enum XMLScanner {
    static func scan(_ outline: Placement.Outline) -> [Int: Placement] {
        let reason =
            "works only in an element's text and in a quoted attribute; move the placeholder there, "
            + "and remove any CDATA around it"
        var placements: [Int: Placement] = [:]
        var rest = outline
        while let start = rest.firstIndex(of: UInt8(ascii: "<")) {
            rest = rest[start...]
            let section = [("<!--", "-->"), ("<![CDATA[", "]]>"), ("<?", "?>")].first { rest.starts(with: $0.0.utf8) }
            let isComment = section?.0 == "<!--"
            let isElement = section == nil && !rest.starts(with: "<!".utf8)
            let end = (section?.1 ?? ">").utf8
            var quote: UInt8?
            while quote != nil || !rest.starts(with: end), let byte = rest.popFirst() {
                if byte == Placement.marker, !isComment, !isElement || quote == nil {
                    let isAttribute = isElement && outline[rest.startIndex - 2] == "="
                    placements[rest.startIndex - 1] = .fragile(
                        reason: reason, forbidden: [isAttribute ? Placement.everyValue : "&"])
                } else if byte == quote {
                    quote = nil
                } else if section == nil, quote == nil, byte.isOne(of: "\"'") {
                    quote = byte
                }
            }
        }
        return placements
    }

    /// Finds the placeholders in an element's text, supposing that they have no filter. One that is a whole line may
    /// hold elements.
    static func scanUnfiltered(_ outline: Placement.Outline) -> [Int: Placement] {
        let outsideText = scan(outline)
        let lines = outline.split { $0 == "\n" }.filter { $0.count { !$0.isWhitespace } > 1 }
        let placement = Placement.unescaped(in: "the XML", advice: "add |xml", forbidden: ["&", "<", "]]>"])
        return Dictionary(
            uniqueKeysWithValues: lines.flatMap(\.markers).filter { outsideText[$0] == nil }.map { ($0, placement) })
    }
}
