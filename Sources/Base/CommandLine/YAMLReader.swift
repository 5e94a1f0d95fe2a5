internal import CYAML
package import Crypto

/// Builds a ``YAMLValue`` from the events of libyaml's parser.
package struct YAMLReader {
    /// Bounds recursion, both while reading a value and while freeing it.
    static let depthMax = 64
    /// Bounds a file of secrets with its aliases expanded. Without a bound, each line could double the size.
    private static let expandedSizeMax = Size(values: 1_000_000, bytes: 32 << 20)
    /// Bounds the keys that `<<` copies in other files, whose aliases are shared instead of expanded.
    private static let mergedSizeMax = Size(values: 200_000, bytes: 32 << 20)
    /// Bounds the `%TAG` directives of a document, since libyaml compares each with all earlier ones.
    private static let tagDirectivesMax = 100
    /// Bounds all tags together, since each gets its own copy of a `%TAG` prefix.
    private static let tagBytesMax = 32 << 20
    /// Bounds all keys together, since each is hashed, and an alias can repeat a long one.
    private static let keyBytesMax = 8 << 20
    private static let noBreakSpaceAdvice = "a no-break space, which YAML reads as text; replace it with a space"

    private typealias Pair = (key: YAMLValue, value: YAMLValue)

    private struct Size {
        var values = 0
        var bytes = 0
    }

    private struct ParseError: Error {
        let line: Int
        let text: String
    }

    private struct Subtree {
        var value: YAMLValue
        let line: Int
        /// The nesting depth of collections in the value. An alias adds this to the depth at which it appears.
        var height = 0
        /// What an alias of the value adds to ``YAMLReader/expandedSize``.
        var size = Size()
    }

    private let parser: UnsafeMutablePointer<yaml_parser_t>
    private let input: UnsafeRawBufferPointer
    private let holdsSecrets: Bool
    private var cursor: YAMLCursor
    private var tagBytes = 0
    private var keyBytes = 0
    private var firstMisplacedSpaceLine: Int?
    private var anchors: [String: Subtree] = [:]
    private var expandedSize = Size()
    private var mergedSize = Size()

    private init(parser: UnsafeMutablePointer<yaml_parser_t>, input: UnsafeRawBufferPointer, holdsSecrets: Bool) {
        self.parser = parser
        self.input = input
        self.holdsSecrets = holdsSecrets
        cursor = YAMLCursor(input)
    }

    /// Refuses a text that YAML reads otherwise than a person does, because of an invisible character.
    ///
    /// - Parameter path: Names the file in errors.
    /// - Returns: The only document of `text`, or nil if it has none.
    package static func read(_ text: String, path: String) throws(CommandFailure) -> YAMLValue? {
        guard !text.isEmpty else { return nil }
        var hiddenText: YAMLCommentTracker.HiddenText?
        var misplacedSpaceLine: Int?
        let root: YAMLValue?
        do throws(ParseError) {
            root = try withReader(of: SecretBytes(utf8: text), holdsSecrets: false) { reader throws(ParseError) in
                let root = try reader.readSingleDocument()
                misplacedSpaceLine = reader.firstMisplacedSpaceLine
                reader.cursor.advance(toLine: .max, column: 0)
                hiddenText = reader.cursor.comments.firstHiddenText
                return root
            }
        } catch {
            throw CommandFailure(
                "'\(path)' is not valid YAML: line \(error.line): \(error.text)\(advice(for: error, in: text))")
        }
        if let hiddenText { throw CommandFailure("line \(hiddenText.line) of '\(path)' \(hiddenText.description)") }
        if let line = misplacedSpaceLine {
            throw CommandFailure("line \(line) of '\(path)' has \(noBreakSpaceAdvice), or put the text in quotes")
        }
        return root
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
        if let line = text.withUnsafeBytes({ YAMLCursor.line(exceedingTagDirectives: tagDirectivesMax, in: $0) }) {
            throw ParseError(line: line, text: "more than \(tagDirectivesMax) %TAG directives; remove them")
        }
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

    /// Explains common mistakes: `*:8443` is an alias, `[::1]:8443` begins a list, and `{{secret:a}}/b` a mapping.
    private static func advice(for error: ParseError, in text: String) -> String {
        let line = text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline).dropFirst(error.line - 1)
            .first
        if line?.contains(": {{") == true { return "; put a value that begins with {{ into quotes" }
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
            return registerAnchor(try readScalar(event, line: line), as: event.data.scalar.anchor)
        case YAML_SEQUENCE_START_EVENT:
            try check(collectionTag: event.data.sequence_start.tag, line: line)
            let sequence = try readCollection(depth: depth + 1, line: line) { .sequence($0.map(\.value)) }
            return registerAnchor(sequence, as: event.data.sequence_start.anchor)
        case YAML_MAPPING_START_EVENT:
            try check(collectionTag: event.data.mapping_start.tag, line: line)
            var mapping = try readCollection(depth: depth + 1, line: line, hasKeys: true) {
                [holdsSecrets] children throws(ParseError) in
                try Self.mapping(children, quotesKeys: !holdsSecrets)
            }
            mapping.value = .mapping(try applyMergeKey(in: mapping.value.pairs ?? [], line: line))
            return registerAnchor(mapping, as: event.data.mapping_start.anchor)
        default:
            return nil
        }
    }

    private mutating func readScalar(_ event: yaml_event_t, line: Int) throws(ParseError) -> Subtree {
        let scalar = event.data.scalar
        let bytes = UnsafeMutableRawBufferPointer(start: scalar.value, count: scalar.length)
        defer { wipe(bytes) }
        let size = Size(values: 1, bytes: bytes.count)
        try count(size, line: line)
        let style: YAMLValue.Style =
            switch scalar.style {
            case YAML_PLAIN_SCALAR_STYLE: .plain
            case YAML_LITERAL_SCALAR_STYLE, YAML_FOLDED_SCALAR_STYLE: .block
            default: .quoted
            }
        cursor.advance(toLine: event.start_mark.line, column: event.start_mark.column)
        let hasMisplacedSpace = style == .plain && cursor.isAtMisplacedSpace
        if hasMisplacedSpace {
            // An indented scalar may be prose, in which a no-break space beside a colon is intended.
            guard event.start_mark.column > 0 else { throw ParseError(line: line, text: Self.noBreakSpaceAdvice) }
            firstMisplacedSpaceLine = firstMisplacedSpaceLine ?? line
        }
        // A comment can follow an anchor, a tag or the header of a block, all of which the event's marks include.
        let hasProperties = scalar.anchor != nil || scalar.tag != nil
        let textLine = hasProperties ? Int.max : event.start_mark.line + (style == .block ? 1 : 0)
        cursor.advance(toLine: event.end_mark.line, column: event.end_mark.column, scalarFrom: textLine)
        let value = YAMLValue.Scalar(
            bytes: SecretBytes(copying: UnsafeRawBufferPointer(bytes)), style: style,
            tag: try readTag(scalar.tag, line: line), line: line, hasAnchor: scalar.anchor != nil,
            trailer: style == .plain ? cursor.trailer : nil, hasMisplacedSpace: hasMisplacedSpace)
        return Subtree(value: .scalar(value), line: line, size: size)
    }

    private mutating func readTag(_ pointer: UnsafeMutablePointer<UInt8>?, line: Int) throws(ParseError) -> String? {
        guard let pointer else { return nil }
        let tag = String(cString: pointer)
        tagBytes += tag.utf8.count
        guard tagBytes <= Self.tagBytesMax else {
            throw ParseError(line: line, text: "more than \(Self.tagBytesMax) bytes of tags; shorten the %TAG prefix")
        }
        return tag
    }

    private mutating func readCollection(
        depth: Int, line: Int, hasKeys: Bool = false, _ makeValue: ([Subtree]) throws(ParseError) -> YAMLValue
    )
        throws(ParseError) -> Subtree
    {
        try Self.check(depth: depth, line: line)
        let start = expandedSize
        try count(Size(values: 1), line: line)
        var children: [Subtree] = []
        while let child = try readValue(depth: depth) {
            if hasKeys, children.count.isMultiple(of: 2) { try count(key: child) }
            children.append(child)
        }
        return Subtree(
            value: try makeValue(children), line: line, height: 1 + (children.map(\.height).max() ?? 0),
            size: Size(values: expandedSize.values - start.values, bytes: expandedSize.bytes - start.bytes))
    }

    /// In a file of secrets, ``expandedSizeMax`` bounds the keys.
    private mutating func count(key: Subtree) throws(ParseError) {
        guard !holdsSecrets, case .scalar(let scalar) = key.value else { return }
        keyBytes += scalar.bytes.count
        guard keyBytes <= Self.keyBytesMax else {
            throw ParseError(
                line: key.line, text: "more than \(Self.keyBytesMax) bytes of keys; do not use a long alias as a key")
        }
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
    private mutating func check(collectionTag tag: UnsafeMutablePointer<UInt8>?, line: Int) throws(ParseError) {
        guard let tag = try readTag(tag, line: line), holdsSecrets, !tag.hasPrefix("tag:yaml.org,2002:") else { return }
        throw ParseError(line: line, text: "a tag (!) that only another tool can resolve; write the value itself")
    }

    /// - Parameter children: Alternating keys and values.
    private static func mapping(_ children: [Subtree], quotesKeys: Bool) throws(ParseError) -> YAMLValue {
        var names: Set<String> = []
        var pairs: [Pair] = []
        var rest = children[...]
        while let key = rest.popFirst(), let value = rest.popFirst() {
            if let name = key.value.text, !names.insert(name).inserted {
                throw ParseError(line: key.line, text: (quotesKeys ? "'\(name)'" : "a key") + " appears twice")
            }
            pairs.append((key.value, value.value))
        }
        return .mapping(pairs)
    }

    /// Expands `<<` (yaml.org/type/merge): a mapping's own keys win, then those of the earlier merged mapping.
    private mutating func applyMergeKey(in pairs: [Pair], line: Int) throws(ParseError) -> [Pair] {
        guard let index = pairs.firstIndex(where: { $0.key.text == "<<" }), case .scalar(let key) = pairs[index].key,
            key.isPlain
        else { return pairs }
        var own = pairs
        let sources = own.remove(at: index).value
        var names = Set(own.compactMap(\.key.text))
        var merged: [Pair] = []
        for source in sources.items ?? [sources] {
            guard let sourcePairs = source.pairs else {
                throw ParseError(
                    line: line, text: "'<<' merges something other than a mapping in line \(key.line); write <<: *NAME")
            }
            // An empty mapping counts too, since an alias can repeat a long list of them.
            try countMerged(bytes: 0, line: key.line)
            for pair in sourcePairs {
                guard case .scalar(var name) = pair.key else {
                    throw ParseError(line: key.line, text: "'<<' merges a list or mapping as a key; write a name there")
                }
                try countMerged(bytes: name.bytes.count, line: key.line)
                name.isMerged = true
                if names.insert(name.bytes.unwipedString).inserted { merged.append((.scalar(name), pair.value)) }
            }
        }
        return merged + own
    }

    private mutating func countMerged(bytes: Int, line: Int) throws(ParseError) {
        guard !holdsSecrets else { return }
        mergedSize.values += 1
        mergedSize.bytes += bytes
        let limit = Self.mergedSizeMax
        guard mergedSize.values <= limit.values, mergedSize.bytes <= limit.bytes else {
            throw ParseError(
                line: line, text: "'<<' merges more than \(limit.values) keys or \(limit.bytes) bytes; split the file")
        }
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
        var text = state.problem.map { String(cString: $0) } ?? "not enough memory"
        // An unclosed bracket or quote is noticed only in a later line.
        if let context = state.context, state.context_mark.line < linesBefore {
            text += " \(String(cString: context)) from line \(state.context_mark.line + 1)"
        }
        var problem = YAMLCursor(input)
        problem.advance(toLine: linesBefore, column: state.problem_mark.column)
        if problem.isAt("\t") { text += "; use spaces, not tabs" }
        if problem.isAt("```") { text += "; remove the ``` lines of Markdown" }
        if state.error != YAML_READER_ERROR,
            let line = YAMLCursor.lineWithNoBreakSpace(in: input, upTo: linesBefore + 1)
        {
            text += "; line \(line) has \(Self.noBreakSpaceAdvice)"
        }
        return ParseError(line: linesBefore + 1, text: text)
    }
}
