internal import CYAML
package import Crypto

/// Builds a ``YAMLValue`` from the events of libyaml's parser.
package struct YAMLReader {
    /// Bounds recursion, both while reading a value and while freeing it.
    static let depthMax = 64
    /// Bounds a file of secrets with its aliases expanded. Without a bound, each line could double the size.
    private static let expandedSizeMax = Size(values: 1_000_000, bytes: 32 << 20)

    private struct Size {
        var values = 0
        var bytes = 0
    }

    private struct ParseError: Error {
        let line: Int
        let text: String
    }

    private struct Subtree {
        let value: YAMLValue
        let line: Int
        /// The nesting depth of collections in the value. An alias adds this to the depth at which it appears.
        var height = 0
        /// What an alias of the value adds to ``YAMLReader/expandedSize``.
        var size = Size()
    }

    private let parser: UnsafeMutablePointer<yaml_parser_t>
    private let input: UnsafeRawBufferPointer
    private let holdsSecrets: Bool
    private var anchors: [String: Subtree] = [:]
    private var expandedSize = Size()

    /// - Parameter path: Names the file in errors.
    /// - Returns: The only document of `text`, or nil if it has none.
    package static func read(_ text: String, path: String) throws(CommandFailure) -> YAMLValue? {
        guard !text.isEmpty else { return nil }
        do throws(ParseError) {
            return try withReader(of: SecretBytes(utf8: text), holdsSecrets: false) { reader throws(ParseError) in
                try reader.readSingleDocument()
            }
        } catch {
            throw CommandFailure(
                description:
                    "'\(path)' is not valid YAML: line \(error.line): \(error.text)\(advice(for: error, in: text))")
        }
    }

    /// Reads all documents of a file of secrets. The caller may expand every alias, and errors quote nothing.
    package static func readSecretDocuments(_ text: SecretBytes) throws(InvalidValue) -> [YAMLValue] {
        do throws(ParseError) {
            return try withReader(of: text, holdsSecrets: true) { reader throws(ParseError) in
                var documents: [YAMLValue] = []
                while let root = try reader.readValue(depth: 0) {
                    documents.append(root.value)
                    // Consumes the end of the document.
                    _ = try reader.readValue(depth: 0)
                    reader.anchors = [:]
                }
                return documents
            }
        } catch { throw InvalidValue("cannot be read as YAML: line \(error.line): \(error.text)") }
    }

    /// Wipes libyaml's input buffers afterwards. The fragments that it frees while a scalar grows are out of reach.
    private static func withReader<Value>(
        of text: SecretBytes, holdsSecrets: Bool, _ body: (inout YAMLReader) throws(ParseError) -> Value
    ) throws(ParseError) -> Value {
        // The parser points to itself, so it must not move.
        let parser = UnsafeMutablePointer<yaml_parser_t>.allocate(capacity: 1)
        defer { parser.deallocate() }
        guard yaml_parser_initialize(parser) == 1 else { throw ParseError(line: 1, text: "not enough memory") }
        defer {
            let (raw, decoded) = (parser.pointee.raw_buffer, parser.pointee.buffer)
            wipe(UnsafeMutableRawBufferPointer(start: raw.start, count: raw.end - raw.start))
            wipe(UnsafeMutableRawBufferPointer(start: decoded.start, count: decoded.end - decoded.start))
            yaml_parser_delete(parser)
        }
        return try text.withUnsafeBytes { input in
            yaml_parser_set_input_string(parser, input.baseAddress?.assumingMemoryBound(to: UInt8.self), input.count)
            var reader = YAMLReader(parser: parser, input: input, holdsSecrets: holdsSecrets)
            return Result { () throws(ParseError) in try body(&reader) }
        }.get()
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
            try count(target.size, line: line)
            return Subtree(value: target.value, line: line, height: target.height, size: target.size)
        case YAML_SCALAR_EVENT:
            let scalar = event.data.scalar
            let bytes = UnsafeMutableRawBufferPointer(start: scalar.value, count: scalar.length)
            defer { wipe(bytes) }
            let size = Size(values: 1, bytes: bytes.count)
            try count(size, line: line)
            let value = YAMLValue.Scalar(
                bytes: SecretBytes(copying: UnsafeRawBufferPointer(bytes)),
                isPlain: scalar.style == YAML_PLAIN_SCALAR_STYLE, tag: scalar.tag.map { String(cString: $0) },
                line: line)
            return registerAnchor(Subtree(value: .scalar(value), line: line, size: size), as: scalar.anchor)
        case YAML_SEQUENCE_START_EVENT:
            try check(collectionTag: event.data.sequence_start.tag, line: line)
            let sequence = try readCollection(depth: depth + 1, line: line) { .sequence($0.map(\.value)) }
            return registerAnchor(sequence, as: event.data.sequence_start.anchor)
        case YAML_MAPPING_START_EVENT:
            try check(collectionTag: event.data.mapping_start.tag, line: line)
            let mapping = try readCollection(depth: depth + 1, line: line) {
                [holdsSecrets] children throws(ParseError) in
                try Self.mapping(children, quotesKeys: !holdsSecrets)
            }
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
        let start = expandedSize
        try count(Size(values: 1), line: line)
        var children: [Subtree] = []
        while let child = try readValue(depth: depth) { children.append(child) }
        return Subtree(
            value: try makeValue(children), line: line, height: 1 + (children.map(\.height).max() ?? 0),
            size: Size(values: expandedSize.values - start.values, bytes: expandedSize.bytes - start.bytes))
    }

    private mutating func count(_ size: Size, line: Int) throws(ParseError) {
        guard holdsSecrets else { return }
        expandedSize.values += size.values
        expandedSize.bytes += size.bytes
        let limit = Self.expandedSizeMax
        guard expandedSize.values <= limit.values, expandedSize.bytes <= limit.bytes else {
            throw ParseError(
                line: line,
                text: "more than \(limit.values) values or \(limit.bytes) bytes with aliases expanded; split the file")
        }
    }

    /// Refuses a tag such as CloudFormation's `!Join` in a file of secrets, where ignoring it would change a value.
    private func check(collectionTag tag: UnsafeMutablePointer<UInt8>?, line: Int) throws(ParseError) {
        guard holdsSecrets, let tag, !String(cString: tag).hasPrefix("tag:yaml.org,2002:") else { return }
        throw ParseError(line: line, text: "a tag (!) that only another tool can resolve; write the value itself")
    }

    /// - Parameter children: Alternating keys and values.
    private static func mapping(_ children: [Subtree], quotesKeys: Bool) throws(ParseError) -> YAMLValue {
        var names: Set<String> = []
        var pairs: [(key: YAMLValue, value: YAMLValue)] = []
        var rest = children[...]
        while let key = rest.popFirst(), let value = rest.popFirst() {
            if let name = key.value.text, !names.insert(name).inserted {
                throw ParseError(line: key.line, text: (quotesKeys ? "'\(name)'" : "a key") + " appears twice")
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
