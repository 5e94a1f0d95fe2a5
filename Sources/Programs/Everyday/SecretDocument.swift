internal import AWSClient
internal import CommandLine
internal import Crypto
internal import HTTPClient
internal import Import
internal import JSON
internal import SecretReader

/// The text of a secret that is a JSON object. Changing a member keeps every other byte.
struct SecretDocument {
    let members: [JSONMember]
    private let text: SecretBytes

    /// An object without members.
    init() {
        members = []
        text = SecretBytes(utf8: "{}")
    }

    /// Throws unless the value is a JSON object.
    init(_ version: FetchedVersion) throws(ClientFailure) {
        guard version.value.isText else { throw ClientFailure("the secret '\(version.name)' is binary") }
        members = try version.parseObject()
        text = version.value.bytes
    }

    /// Nil unless the value is a JSON object.
    init?(value: FetchedSecretValue) {
        var limits = JSONLimits()
        (limits.values, limits.numberBytes) = (ValueInput.byteCountMax, ValueInput.byteCountMax)
        guard value.isText,
            case .object(let members)? = try? JSONReader.readSecret(
                value.bytes.withoutByteOrderMark.bytes, limits: limits)
        else { return nil }
        self.members = members
        text = value.bytes
    }

    /// Follows a path as `secret get` does.
    func value(at path: String) -> JSONValue? { JSONValue.object(members).descendant(at: path)?.value }

    /// Follows exact names and indexes for as long as they exist, and returns the last value on that way.
    func follow(_ names: [String]) -> (value: JSONValue, positions: [Int]) {
        var value = JSONValue.object(members)
        var positions: [Int] = []
        for name in names {
            let children = value.children
            guard let position = children.firstIndex(where: { $0.name.hasSameBytes(as: name) }) else { break }
            value = children[position].value
            positions.append(position)
        }
        return (value, positions)
    }

    /// Returns the innermost object or list that a new member's path names, and the member's name within it. Nil if
    /// that is the root.
    func parent(ofNew path: String) -> (kind: JSONValue.Kind, positions: [Int], memberName: String)? {
        let bytes = Array(path.utf8)
        for dot in bytes.indices.reversed() where bytes[dot] == UInt8(ascii: ".") {
            guard let parent = JSONValue.object(members).descendant(at: String(decoding: bytes[..<dot], as: UTF8.self)),
                parent.value.kind == .object || parent.value.kind == .array
            else { continue }
            return (parent.value.kind, parent.positions, String(decoding: bytes[(dot + 1)...], as: UTF8.self))
        }
        return nil
    }

    /// Returns the input as a string, unless it is JSON of the type that the member has now.
    func typedValue(_ input: SecretBytes, at path: String) -> JSONValue {
        var limits = JSONLimits()
        (limits.values, limits.numberBytes) = (ValueInput.byteCountMax, ValueInput.byteCountMax)
        guard let kind = value(at: path)?.kind, kind != .secret,
            let json = try? JSONReader.readSecret(input.bytes, limits: limits), json.kind == kind
        else { return .secret(input) }
        return json
    }

    /// Replaces the value at a path. A new member goes into the innermost object that the path names.
    func setting(path: String, to value: JSONValue) throws(CommandFailure) -> SecretBytes {
        if let found = JSONValue.object(members).descendant(at: path) {
            return replacing(at: found.positions, with: value)
        }
        let parent = parent(ofNew: path)
        guard parent?.kind != .array else {
            throw CommandFailure("'\(path.asOneLine)' names no element of its list; set the whole list")
        }
        return adding(JSONMember(name: parent?.memberName ?? path, value: value), toObjectAt: parent?.positions ?? [])
    }

    func replacing(at positions: [Int], with value: JSONValue) -> SecretBytes {
        text.replacing([(range(at: positions), value.serialized)])
    }

    func adding(_ member: JSONMember, toObjectAt positions: [Int]) -> SecretBytes {
        text.replacing([appending([member], toObjectAt: range(at: positions).lowerBound)])
    }

    /// Replaces or adds top-level members.
    func setting(_ changes: [JSONMember]) -> SecretBytes {
        let ranges = Dictionary(
            uniqueKeysWithValues: zip(
                members.map { Array($0.name.utf8) }, layout.children(at: layout.rootStart).map(\.value)))
        let replacements = changes.compactMap { change in
            ranges[Array(change.name.utf8)].map { ($0, change.value.serialized) }
        }
        let additions = changes.filter { ranges[Array($0.name.utf8)] == nil }
        return text.replacing(replacements + [appending(additions, toObjectAt: layout.rootStart)])
    }

    private typealias Edit = (range: Range<Int>, text: SecretBytes)

    private var layout: JSONLayout { JSONLayout(text) }

    private func range(at positions: [Int]) -> Range<Int> {
        positions.reduce(layout.rootStart..<text.count) { layout.children(at: $0.lowerBound)[$1].value }
    }

    /// Lays the new members out like the object's last one.
    private func appending(_ additions: [JSONMember], toObjectAt start: Int) -> Edit {
        let last = layout.children(at: start).last
        let pieces = additions.enumerated().flatMap { index, member in
            [
                SecretBytes(utf8: last == nil && index == 0 ? "" : ","), text.slice(last?.indent ?? 0..<0),
                JSONValue.string(member.name).serialized,
                last.map { text.slice($0.separator) } ?? SecretBytes(utf8: ":"),
                member.value.serialized,
            ]
        }
        let end = last?.value.upperBound ?? start + 1
        return (end..<end, SecretBytes(joining: pieces))
    }
}

extension FetchedSecretValue {
    var isJSONObject: Bool { SecretDocument(value: self) != nil }
}
