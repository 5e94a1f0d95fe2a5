internal import AuditRecords
internal import BufferPool
internal import Crypto
internal import JSON
internal import NIOCore

/// The allowlist of request members that are recorded in the audit trail. A listed member is recorded if the operation
/// accepts it and the whole input is well-formed. A new member is omitted until it is listed. Secret values, tokens,
/// code and payloads are never listed.
///
/// Each service has its own list. A node applies the union of all lists at every nesting depth, so the keys of a tag
/// map pass through the same filter.
package struct RecordedParameters: Sendable {
    /// The size limit per member. It fits 50 maximum-length tags with every character escaped, and any policy without
    /// its padding.
    private static let byteCountMax = 120 << 10
    /// A policy longer than this is recorded without its whitespace, which does not count toward IAM's limits.
    private static let verbatimPolicyByteCountMax = 16 << 10

    /// Maps each member name to its CloudTrail spelling.
    private let spellings: [String: String]
    private let policies: Set<String>
    private let maps: Set<String>

    /// - Parameters:
    ///   - names: The member names as spelled in requests, separated by whitespace.
    ///   - policies: The names whose values are policy documents.
    ///   - maps: The names whose values are maps with caller-chosen keys. These maps are recorded unfiltered.
    package init(_ names: String, policies: [String] = [], maps: [String] = []) {
        let pairs = names.split(whereSeparator: \.isWhitespace).map {
            (String($0), MemberPath.lowerCamelCase(String($0)))
        }
        spellings = Dictionary(pairs) { first, _ in first }
        self.policies = Set(policies)
        self.maps = Set(maps)
    }

    init(joining lists: [RecordedParameters]) {
        self.init(
            lists.flatMap(\.spellings.keys).joined(separator: " "), policies: lists.flatMap(\.policies),
            maps: lists.flatMap(\.maps))
    }

    func add(_ members: [JSONMember], to fields: inout AuditFields) {
        guard !members.isEmpty else { return }
        var json = JSONWriter()
        write(.object(members), to: &json)
        let text = json.finish()
        fields.add(.parameters, utf8: text.readableBytesSpan)
        JSONWriter.wipe(text)
        text.recycle()
    }

    private func write(_ value: JSONValue, isTag: Bool = false, to json: inout JSONWriter) {
        switch value {
        case .null, .secret: json.null()
        case .bool(let flag): json.bool(flag)
        case .number(let number): json.number(number)
        case .string(let text): json.string(text)
        case .array(let values):
            json.beginArray()
            for value in values { write(value, isTag: isTag, to: &json) }
            json.endArray()
        case .object(let members):
            json.beginObject()
            for member in members {
                guard let name = spellings[member.name], isTag || name != "value" else { continue }
                json.name(name)
                if case .object(let pairs) = member.value, maps.contains(member.name) {
                    write(map: pairs, to: &json)
                    continue
                }
                var value = member.value
                if case .string(let text) = value, text.utf8.count > Self.verbatimPolicyByteCountMax,
                    policies.contains(member.name)
                {
                    value = .string(withoutPadding(text))
                }
                if fits(value) { write(value, isTag: name == "tags", to: &json) } else { json.string("TOO_LONG") }
            }
            json.endObject()
        }
    }

    /// Removes the whitespace between JSON tokens, and shortens runs of whitespace within strings to eight characters.
    private func withoutPadding(_ document: String) -> String {
        var output = [UInt8]()
        var isInString = false
        var isEscaped = false
        var whitespaceRunLength = 0
        for byte in document.utf8 {
            whitespaceRunLength = byte <= UInt8(ascii: " ") ? whitespaceRunLength + 1 : 0
            if whitespaceRunLength <= (isInString ? 8 : 0) { output.append(byte) }
            if byte == UInt8(ascii: "\""), !isEscaped { isInString.toggle() }
            isEscaped = !isEscaped && byte == UInt8(ascii: "\\")
        }
        return String(decoding: output, as: UTF8.self)
    }

    private func write(map members: [JSONMember], to json: inout JSONWriter) {
        // The parser marks a value as secret if its key happens to match the name of a secret member.
        let pairs = members.map { member -> (name: String, value: JSONValue) in
            guard case .secret(let bytes) = member.value else { return (member.name, member.value) }
            return (member.name, .string(bytes.withUnsafeBytes { String(decoding: $0, as: UTF8.self) }))
        }
        guard pairs.reduce(0, { $0 + byteCount(.string($1.name)) + byteCount($1.value) }) <= Self.byteCountMax else {
            return json.string("TOO_LONG")
        }
        json.object { json in
            for pair in pairs {
                json.name(pair.name)
                write(pair.value, to: &json)
            }
        }
    }

    private func fits(_ value: JSONValue) -> Bool {
        // Fast path: the string fits even if every byte needs the longest escape sequence.
        if case .string(let text) = value, 3 + 6 * text.utf8.count <= Self.byteCountMax { return true }
        return byteCount(value) <= Self.byteCountMax
    }

    /// Estimates the encoded size of `value`.
    private func byteCount(_ value: JSONValue) -> Int {
        switch value {
        case .null, .secret, .bool: 6
        case .number(let number): number.text.utf8.count + 1
        case .string(let text): text.utf8.reduce(3) { $0 + ($1 < 0x20 ? 6 : $1 == 0x22 || $1 == 0x5C ? 2 : 1) }
        case .array(let values): values.reduce(3) { $0 + byteCount($1) }
        case .object(let members):
            members.reduce(3) { spellings[$1.name] == nil ? $0 : $0 + $1.name.utf8.count + 3 + byteCount($1.value) }
        }
    }
}
