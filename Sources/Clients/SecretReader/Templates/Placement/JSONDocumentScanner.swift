/// Finds the placeholders in JSON whose filter, if any, writes no JSON.
enum JSONDocumentScanner {
    private static let inString = Placement.unescaped(
        in: "the JSON string", advice: "add |json-unquoted", forbidden: ["\"", "\\"] + Placement.controlCharacters)
    private static let inNumber = Placement.unescaped(
        in: "the JSON number", advice: "put double quotes around the whole value, and add |json-unquoted",
        forbidden: (UInt8(1)..<128).filter { !$0.isOne(of: "0123456789.eE+-") }.map { "\(Unicode.Scalar($0))" })

    /// - Returns: Nil unless the whole text consists of JSON's objects or lists, and has a string. Comments may occur.
    static func scan(_ outline: Placement.Outline) -> (strings: [Int: Placement], values: [Int: Placement])? {
        var strings: [Int: Placement] = [:]
        var values = strings
        var rest = outline
        var depth = 0
        var hasString = false
        while let byte = rest.first {
            let start = rest
            rest.removeFirst()
            switch byte {
            case _ where byte.isWhitespace: break
            case "/" where rest.starts(with: "/"): rest = rest.drop { $0 != "\n" }
            case "/" where rest.starts(with: "*"):
                guard let end = rest.firstRange(of: "*/".utf8) else { return nil }
                rest = rest[end.upperBound...]
            case "{", "[": depth += 1
            case _ where depth == 0: return nil
            case "}", "]": depth -= 1
            case ",", ":": break
            case "\"":
                guard let content = string(startingWith: rest) else { return nil }
                for index in content.markers { strings[index] = inString }
                strings.merge(Placement.escapedMarkers(in: content)) { $1 }
                rest = rest[content.endIndex...].dropFirst()
                hasString = true
            default:
                let word = start.prefix { !$0.isWhitespace && !$0.isOne(of: "{}[],:\"") }
                rest = start[word.endIndex...]
                let isNumber = word.allSatisfy { $0 == Placement.marker || $0.isOne(of: "0123456789.eE+-") }
                guard isNumber || ["true", "false", "null"].contains(where: { word.elementsEqual($0.utf8) }) else {
                    return nil
                }
                let isKey = rest.drop(while: \.isWhitespace).starts(with: ":")
                for index in word.markers { values[index] = word.count == 1 ? .jsonValue(isKey: isKey) : inNumber }
            }
        }
        return depth == 0 && hasString ? (strings, values) : nil
    }

    /// Finds the strings of members like `"key": "..."` in any text, such as the body of a request in a script.
    static func scanMembers(_ outline: Placement.Outline) -> [Int: Placement] {
        var placements: [Int: Placement] = [:]
        var rest = outline
        while let colon = rest.firstRange(of: "\":".utf8) {
            rest = rest[colon.upperBound...].drop(while: \.isBlank)
            // In `"$user":"$group"`, a shell joins two strings.
            let beforeKey = outline[..<colon.lowerBound].lastIndex { $0.isOne(of: "\"\n") }
                .flatMap { outline[..<$0].last { !$0.isWhitespace } }
            guard beforeKey?.isOne(of: "{,") == true, rest.starts(with: "\""),
                let content = string(startingWith: rest.dropFirst())
            else { continue }
            for index in content.markers { placements[index] = inString }
            rest = rest[content.endIndex...]
        }
        return placements
    }

    /// - Returns: The text before the closing quote, if the line has one.
    private static func string(startingWith text: Placement.Outline) -> Placement.Outline? {
        var rest = text
        while let byte = rest.popFirst(), byte != "\n" {
            if byte == "\"" { return text[..<(rest.startIndex - 1)] }
            if byte == "\\" { rest = rest.dropFirst() }
        }
        return nil
    }
}
