/// Finds the placeholders where a JSON string seems not to be a value of its own.
///
/// Such strings also suit TOML, HCL, YAML and most programming languages, so this assumes no grammar, and judges each
/// line by its quotes and by the characters next to the placeholder.
enum JSONStringScanner {
    static func scan(_ outline: Placement.Outline) -> [Int: Placement] {
        var placements: [Int: Placement] = [:]
        var previousLine = Placement.Outline()
        for line in outline.lines where !line.allSatisfy(\.isWhitespace) {
            if line.contains(Placement.marker) { scan(line: line, into: &placements) }
            let content = line.drop(while: \.isBlank)
            if content.first == Placement.marker, content.dropFirst().allSatisfy(\.isWhitespace),
                YAMLScanner.startsBlockScalar(previousLine)
            {
                placements[content.startIndex] = .insideLongerValue
            }
            previousLine = line
        }
        return placements
    }

    private static func scan(line: Placement.Outline, into placements: inout [Int: Placement]) {
        var rest = line
        var quote: UInt8?
        // Whether the position is in single quotes around a whole JSON text, as in `curl -d '{"a": ...}'`.
        var isInQuotedJSON = false
        // A value's ' ends neither Python's triple quotes nor Lisp's quote, which is never closed.
        let hasSingleQuotes =
            !line.contains("'''".utf8) && ["}'", "]'", "} '", "] '"].contains { line.contains($0.utf8) }
        // The unquoted text since the last separator.
        var word = line.prefix(0)
        while let byte = rest.popFirst() {
            let index = rest.startIndex - 1
            if let openQuote = quote {
                if byte == Placement.marker { placements[index] = .insideQuotes }
                if byte == "\\", rest.first != Placement.marker { rest = rest.dropFirst() }
                if byte == openQuote { quote = nil }
                word = rest.prefix(0)
            } else if byte == Placement.marker {
                if isStringPrefix(word), !isInLongerValue(between: [], and: rest) {
                    placements[index] = .maybeInsideLongerValue
                } else if isInLongerValue(between: line[..<index], and: rest) || word.contains("://".utf8) {
                    placements[index] = .insideLongerValue
                } else if isInQuotedJSON, hasSingleQuotes {
                    placements[index] = .unescaped(
                        in: "the single quotes around the JSON", advice: "close them around it, and add |shell",
                        forbidden: ["'"])
                }
                word = line[index...index]
            } else if word.isEmpty, byte == "#" || (byte == "/" && rest.starts(with: "/")) {
                return
            } else if byte == "'", isInQuotedJSON || rest.drop(while: \.isBlank).first?.isOne(of: "{[") == true {
                isInQuotedJSON.toggle()
            } else if byte.isOne(of: "\"`") || (byte == "'" && !isApostrophe(after: word)) {
                quote = byte
            } else if byte.isBlank || byte.isOne(of: ",;()[]{}") {
                word = rest.prefix(0)
            } else {
                word = line[(word.isEmpty ? index : word.startIndex)...index]
            }
        }
    }

    /// Whether the word ends like `b` or `key=u`, which a programming language may put before a string.
    private static func isStringPrefix(_ word: Placement.Outline) -> Bool {
        word.last?.isOne(of: "bBuUL") == true && word.dropLast().last?.isOne(of: "=") != false
    }

    /// Tells "it's" from a string with a prefix, like Python's `f'...'`.
    private static func isApostrophe(after word: Placement.Outline) -> Bool {
        word.count > 1 && word.suffix(2).allSatisfy(\.isLetter)
    }

    private static func isInLongerValue(between before: Placement.Outline, and after: Placement.Outline) -> Bool {
        func isText(_ byte: UInt8?) -> Bool {
            byte.map { $0.isWordCharacter || $0.isOne(of: "\"'`@/") || $0 == Placement.marker } ?? false
        }
        // A domain like `.example.org`, as opposed to a method call.
        let isDomain =
            after.starts(with: ".") && after.dropFirst().first?.isLetter == true
            && !after.dropFirst().drop(while: \.isWordCharacter).starts(with: "(")
        if isText(before.last) || isText(after.first) || isDomain { return true }
        // YAML's `key: Bearer ` and `- --password=`.
        let words = before.split(maxSplits: 2, whereSeparator: \.isBlank)
        return words.count == 2 && (words[0].elementsEqual("-".utf8) || words[0].dropFirst().last == UInt8(ascii: ":"))
            && words[1].contains(where: \.isLetter) && words[1].allSatisfy { $0.isWordCharacter || $0.isOne(of: "-=") }
    }
}
