/// Follows YAML's structure far enough to find the placeholders that are not a whole key or value.
///
/// The text of a block scalar is read as YAML too, since it often holds a whole file, as in a Kubernetes ConfigMap.
struct YAMLScanner {
    private enum State: Equatable {
        case beforeNode
        case plainScalar
        case quotedScalar(quote: UInt8)
        case afterNode
    }

    private var state = State.beforeNode
    private var flowDepth = 0
    /// The least indentation of a line in the outermost open block scalar.
    private var blockIndent: Int?
    private var isFirstLineOfBlock = false
    /// Whether a key or a list item has shown that the file is YAML.
    private var hasStructure = false
    private var placements: [Int: Placement] = [:]
    /// The misplaced placeholders in lines that may have another format, like `key = VALUE` in a block scalar.
    private var markersInOtherFormat: [Int] = []
    private var unfiltered: [Int: Placement] = [:]

    private init(_ outline: Placement.Outline) {
        for line in outline.split(whereSeparator: { $0.isOne(of: "\r\n") }) where !line.allSatisfy(\.isBlank) {
            read(line)
        }
    }

    /// Finds the placeholders that some value would break, supposing that they have no filter. Outside a block scalar,
    /// one that is a whole line may hold entries.
    static func scanUnfiltered(_ outline: Placement.Outline) -> [Int: Placement] { YAMLScanner(outline).unfiltered }

    static func scan(_ outline: Placement.Outline) -> [Int: Placement] {
        var scanner = YAMLScanner(outline)
        // The filter writes a JSON string, which also suits formats like TOML.
        let jsonPlacements = JSONStringScanner.scan(outline)
        guard scanner.hasStructure else { return jsonPlacements }
        for index in scanner.markersInOtherFormat {
            scanner.placements[index] = jsonPlacements[index] ?? .maybeInsideLongerValue
        }
        return scanner.placements
    }

    /// Whether the line ends with an indicator like `|` or `>-`, after which the indented lines are one text.
    static func startsBlockScalar(_ line: Placement.Outline) -> Bool {
        let words = line.split(whereSeparator: \.isWhitespace).prefix { !$0.starts(with: "#") }.filter {
            $0.first?.isOne(of: "!&") == false
        }
        guard let header = words.last, header.first?.isOne(of: "|>") == true else { return false }
        return header.dropFirst().allSatisfy { $0.isOne(of: "+-123456789") }
            && words.dropLast().last?.last?.isOne(of: ":-") != false
    }

    private mutating func read(_ line: Placement.Outline) {
        var rest = line.drop(while: \.isBlank)
        let indent = line.count - rest.count
        if let blockIndent, indent < blockIndent {
            self.blockIndent = nil
            state = .afterNode
            flowDepth = 0
        } else if isFirstLineOfBlock {
            blockIndent = indent
        }
        isFirstLineOfBlock = false
        if blockIndent != nil {
            for index in rest.markers { unfiltered[index] = Self.inBlock(before: line[(index + 1)...]) }
        }
        // After a complete value, a line either starts with a key or an item, or continues that value.
        var continuesValue = flowDepth == 0 && (state == .plainScalar || state == .afterNode)
        if continuesValue { state = .beforeNode }
        if state == .beforeNode, indent == 0, rest.starts(with: "---".utf8) {
            rest = rest.dropFirst(3)
            continuesValue = false
        }
        var hasIndicator = false
        while let byte = rest.popFirst() {
            let index = rest.startIndex - 1
            if case .quotedScalar(let quote) = state {
                readQuoted(byte, quote: quote, &rest)
            } else if byte == "#", index == line.startIndex || line[index - 1].isBlank {
                break
            } else if isIndicator(byte, before: rest.first) {
                if byte.isOne(of: "[{") { flowDepth += 1 } else if byte.isOne(of: "]}") { flowDepth -= 1 }
                hasStructure = hasStructure || byte.isOne(of: ":-")
                state = byte.isOne(of: "]}") ? .afterNode : .beforeNode
                continuesValue = false
                hasIndicator = true
            } else if byte == Placement.marker {
                let isWholeNode = state == .beforeNode && endsNode(before: rest, mustBeKey: continuesValue)
                placements[index] = isWholeNode ? nil : .insideLongerValue
                let isAfterText = index > line.startIndex + indent
                if blockIndent == nil, isAfterText || flowDepth > 0 || !rest.allSatisfy(\.isBlank) {
                    unfiltered[index] = inPlainScalar(after: line[..<index].last, before: rest)
                }
                if !isWholeNode, isAfterText, !hasIndicator || blockIndent != nil { markersInOtherFormat.append(index) }
                state = .plainScalar
            } else if state == .beforeNode, byte.isOne(of: "!&") {
                rest = rest.drop { !$0.isBlank && $0 != Placement.marker }
                if rest.first == Placement.marker { state = .plainScalar }
            } else if !byte.isBlank {
                state = state == .beforeNode && byte.isOne(of: "\"'") ? .quotedScalar(quote: byte) : .plainScalar
            }
        }
        if continuesValue, state == .beforeNode { state = .afterNode }
        if blockIndent == nil, state == .plainScalar, Self.startsBlockScalar(line) {
            blockIndent = indent + 1
            isFirstLineOfBlock = true
        }
    }

    private mutating func readQuoted(_ byte: UInt8, quote: UInt8, _ rest: inout Placement.Outline) {
        if byte == Placement.marker {
            placements[rest.startIndex - 1] = .insideQuotes
            guard blockIndent == nil else { return }
            unfiltered[rest.startIndex - 1] = .unescaped(
                in: "the YAML", advice: Self.partAdvice,
                forbidden: Self.lineBreaks + (quote == "'" ? ["'"] : ["\"", "\\"]))
        } else if quote == "'" ? byte == "'" && rest.starts(with: "'") : byte == "\\" && rest.first != Placement.marker
        {
            rest = rest.dropFirst()
        } else if byte == quote {
            state = .afterNode
        }
    }

    private func isIndicator(_ byte: UInt8, before next: UInt8?) -> Bool {
        switch byte {
        case ":": next?.isBlank != false || (flowDepth > 0 && state == .afterNode)
        case "-", "?": state == .beforeNode && next?.isBlank != false
        case "[", "{": state == .beforeNode
        case ",", "]", "}": flowDepth > 0
        default: false
        }
    }

    private func endsNode(before rest: Placement.Outline, mustBeKey: Bool) -> Bool {
        let following = rest.drop(while: \.isBlank)
        if following.starts(with: ":") { return flowDepth > 0 || following.dropFirst().first?.isBlank != false }
        guard let next = following.first else { return !mustBeKey }
        return !mustBeKey && (next == "#" ? following.count < rest.count : flowDepth > 0 && next.isOne(of: ",]}"))
    }
}

// MARK: Values without a filter

extension YAMLScanner {
    /// With the other characters that YAML cannot hold as they are.
    private static let lineBreaks =
        Placement.controlCharacters.filter { $0 != "\t" } + ["\u{7F}", "\u{85}", "\u{2028}", "\u{2029}"]
    private static let partAdvice = "put the whole text in double quotes, and add |json-unquoted"

    /// The value's further lines would lack the block's indentation.
    private static func inBlock(before rest: Placement.Outline) -> Placement {
        .unescaped(
            in: "the YAML, since its further lines are not indented",
            advice: "replace the block with 'key: {{secret:NAME|yaml}}', or \(partAdvice)", forbidden: lineBreaks,
            tolerates: rest.isEmpty ? .finalLineEnd : [])
    }

    private func inPlainScalar(after previous: UInt8?, before rest: Placement.Outline) -> Placement {
        let (start, end) = (Placement.start, Placement.end)
        let (startsNode, isLast) = (state == .beforeNode, endsNode(before: rest, mustBeKey: false))
        var forbidden = Self.lineBreaks + [" #", ": ", "\t"]
        if flowDepth > 0 { forbidden += ",[]{}?".map(String.init) + [start + ":"] }
        if previous?.isBlank == true { forbidden.append(start + "#") }
        if startsNode {
            forbidden += ("[]{},&*!|>'\"%@`# ".map(String.init) + ["- ", "? "]).map { start + $0 }
            if isLast { forbidden += ["-", "?", "~"].map { start + $0 + end } }
        }
        if isLast { forbidden.append(" " + end) }
        if isLast || rest.first?.isBlank == true { forbidden.append(":" + end) }
        var tolerance: Placement.Tolerance = rest.isEmpty ? .finalLineEnd : []
        if startsNode, isLast { tolerance.insert(.jsonContainer) }
        return .unescaped(
            in: "the YAML", advice: startsNode && isLast ? "add |yaml" : Self.partAdvice, forbidden: forbidden,
            tolerates: tolerance)
    }
}
