internal import Gateway
internal import JSON
internal import NIOCore
internal import OpenSSL

/// A JSON object whose strings are all secret. Members keep their order, and numbers their digits.
struct SecretObject: Sendable {
    private var members: [JSONMember] = []

    init() {}

    init?(_ text: SecretBytes) {
        var limits = JSONLimits()
        limits.values = max(text.count, 1)
        guard case .object(let members)? = try? JSONReader.readSecret(text.bytes, limits: limits) else { return nil }
        self.members = members
    }

    var json: JSONValue { .object(members) }

    var text: SecretBytes {
        var writer = JSONWriter()
        json.write(to: &writer)
        let buffer = writer.finish()
        defer { buffer.wipe() }
        return SecretBytes(copying: buffer.readableBytesSpan)
    }

    func secret(_ name: String) -> SecretBytes? { if case .secret(let bytes)? = json[name] { bytes } else { nil } }

    /// For a member that is no password: nobody wipes a `String`.
    func string(_ name: String) -> String? { secret(name)?.revealed }

    mutating func set(_ name: String, _ value: JSONValue) {
        let member = JSONMember(name: name, value: value)
        if let index = members.firstIndex(where: { $0.name.hasSameBytes(as: name) }) { members[index] = member } else { members.append(member) }
    }
}

extension SecretBytes {
    convenience init(utf8 text: String) { self.init(count: text.utf8.count) { $0.copyBytes(from: text.utf8) } }

    /// A copy that nobody wipes.
    var revealed: String { withUnsafeBytes { String(decoding: $0, as: UTF8.self) } }
}

extension JSONValue {
    func integer(in range: ClosedRange<Int>) -> Int? {
        guard case .number(let number) = self, let value = Int(number.text), range.contains(value) else { return nil }
        return value
    }
}

extension JSONWriter {
    mutating func member(_ name: StaticString, value: JSONValue) {
        self.name(name)
        value.write(to: &self)
    }
}
