internal import CYAML

/// Builds a ``YAMLValue`` from the events of libyaml's parser.
package struct YAMLReader {
    /// Bounds recursion, both while reading a value and while freeing it.
    static let depthMax = 64

    private struct ParseError: Error {
        let line: Int
        let text: String
    }

    private struct Subtree {
        let value: YAMLValue
        let line: Int
        /// The nesting depth of collections in the value. An alias adds this to the depth at which it appears.
        var height = 0
    }

    private let parser: UnsafeMutablePointer<yaml_parser_t>
    private let input: UnsafeBufferPointer<UInt8>
    private var anchors: [String: Subtree] = [:]

    /// - Parameter path: Names the file in errors.
    /// - Returns: The only document of `text`, or nil if it has none.
    package static func read(_ text: String, path: String) throws(CommandFailure) -> YAMLValue? {
        guard !text.isEmpty else { return nil }
        // The parser points to itself, so it must not move.
        let parser = UnsafeMutablePointer<yaml_parser_t>.allocate(capacity: 1)
        defer { parser.deallocate() }
        guard yaml_parser_initialize(parser) == 1 else {
            throw CommandFailure(description: "there is not enough memory to read '\(path)'")
        }
        defer { yaml_parser_delete(parser) }
        do {
            return try Array(text.utf8).withUnsafeBufferPointer { input throws(ParseError) in
                yaml_parser_set_input_string(parser, input.baseAddress, input.count)
                var reader = YAMLReader(parser: parser, input: input)
                return try reader.readSingleDocument()
            }
        } catch {
            throw CommandFailure(
                description:
                    "'\(path)' is not valid YAML: line \(error.line): \(error.text)\(advice(for: error, in: text))")
        }
    }

    /// Explains two common mistakes: `*:8443` is an alias, and `[::1]:8443` begins a list.
    private static func advice(for error: ParseError, in text: String) -> String {
        let line = text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline).dropFirst(error.line - 1)
            .first
        let firstValueCharacter = line?.split(separator: ":", maxSplits: 1).last?.first { !$0.isWhitespace }
        return firstValueCharacter == "*" || firstValueCharacter == "["
            ? "; put a value that begins with * or [ into quotes" : ""
    }

    private mutating func readSingleDocument() throws(ParseError) -> YAMLValue? {
        guard let root = try readValue(depth: 0) else { return nil }
        // The end of the document must be followed by the end of the input.
        for expected in [YAML_DOCUMENT_END_EVENT, YAML_STREAM_END_EVENT] {
            var event = yaml_event_t()
            guard yaml_parser_parse(parser, &event) == 1 else { throw parserError }
            defer { yaml_event_delete(&event) }
            guard event.type == expected else {
                throw ParseError(line: event.start_mark.line + 1, text: "a second document begins; remove its '---'")
            }
        }
        return root.value
    }

    /// - Returns: The next value, or nil at the end of a collection or of the input.
    private mutating func readValue(depth: Int) throws(ParseError) -> Subtree? {
        var event = yaml_event_t()
        guard yaml_parser_parse(parser, &event) == 1 else { throw parserError }
        defer { yaml_event_delete(&event) }
        let line = event.start_mark.line + 1
        switch event.type {
        case YAML_STREAM_START_EVENT, YAML_DOCUMENT_START_EVENT:
            return try readValue(depth: depth)
        case YAML_ALIAS_EVENT:
            guard let target = anchors[String(cString: event.data.alias.anchor)] else {
                throw ParseError(line: line, text: "found undefined alias")
            }
            try Self.check(depth: depth + target.height, line: line)
            return Subtree(value: target.value, line: line, height: target.height)
        case YAML_SCALAR_EVENT:
            let scalar = event.data.scalar
            let text = String(decoding: UnsafeBufferPointer(start: scalar.value, count: scalar.length), as: UTF8.self)
            return registerAnchor(
                Subtree(value: .scalar(text, isPlain: scalar.style == YAML_PLAIN_SCALAR_STYLE), line: line),
                as: scalar.anchor)
        case YAML_SEQUENCE_START_EVENT:
            let sequence = try readCollection(depth: depth + 1, line: line) { .sequence($0.map(\.value)) }
            return registerAnchor(sequence, as: event.data.sequence_start.anchor)
        case YAML_MAPPING_START_EVENT:
            let mapping = try readCollection(depth: depth + 1, line: line, Self.mapping)
            return registerAnchor(mapping, as: event.data.mapping_start.anchor)
        default:
            return nil
        }
    }

    private mutating func readCollection(
        depth: Int, line: Int, _ makeValue: ([Subtree]) throws(ParseError) -> YAMLValue
    )
        throws(ParseError) -> Subtree
    {
        try Self.check(depth: depth, line: line)
        var children: [Subtree] = []
        while let child = try readValue(depth: depth) { children.append(child) }
        return Subtree(value: try makeValue(children), line: line, height: 1 + (children.map(\.height).max() ?? 0))
    }

    /// - Parameter children: Alternating keys and values.
    private static func mapping(_ children: [Subtree]) throws(ParseError) -> YAMLValue {
        var names: Set<String> = []
        var pairs: [(key: YAMLValue, value: YAMLValue)] = []
        var rest = children[...]
        while let key = rest.popFirst(), let value = rest.popFirst() {
            if let name = key.value.text, !names.insert(name).inserted {
                throw ParseError(line: key.line, text: "'\(name)' appears twice")
            }
            pairs.append((key.value, value.value))
        }
        return .mapping(pairs)
    }

    private static func check(depth: Int, line: Int) throws(ParseError) {
        guard depth <= depthMax else {
            throw ParseError(line: line, text: "lists and mappings are nested more than \(depthMax) deep")
        }
    }

    private mutating func registerAnchor(_ subtree: Subtree, as anchor: UnsafeMutablePointer<UInt8>?) -> Subtree {
        if let anchor { anchors[String(cString: anchor)] = subtree }
        return subtree
    }

    private var parserError: ParseError {
        let state = parser.pointee
        // For a forbidden character, libyaml reports an offset instead of a line.
        let linesBefore =
            state.error == YAML_READER_ERROR
            ? input.prefix(state.problem_offset).count { $0 == UInt8(ascii: "\n") } : state.problem_mark.line
        return ParseError(line: linesBefore + 1, text: state.problem.map { String(cString: $0) } ?? "not enough memory")
    }
}
