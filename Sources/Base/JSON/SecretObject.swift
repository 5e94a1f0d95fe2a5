package import Crypto
internal import NIOCore

/// A JSON object whose string values are all secret. Preserves member order and the exact digits of numbers.
package struct SecretObject: Sendable {
    private var members: [JSONMember] = []

    package init() {}

    package init?(_ text: SecretBytes) {
        var limits = JSONLimits()
        limits.values = max(text.count, 1)
        guard case .object(let members)? = try? JSONReader.readSecret(text.bytes, limits: limits)
        else { return nil }
        self.members = members
    }

    package var json: JSONValue { .object(members) }

    package var text: SecretBytes { json.serialized }

    package func secret(_ name: String) -> SecretBytes? {
        if case .secret(let bytes)? = json[name] { bytes } else { nil }
    }

    /// Use only for non-sensitive members, since a `String` is never wiped.
    package func string(_ name: String) -> String? { secret(name)?.unwipedString }

    package mutating func set(_ name: String, _ value: JSONValue) {
        let member = JSONMember(name: name, value: value)
        if let index = members.firstIndex(where: { $0.name.hasSameBytes(as: name) }) {
            members[index] = member
        } else {
            members.append(member)
        }
    }
}

extension JSONValue {
    /// The value as compact JSON text.
    package var serialized: SecretBytes {
        var writer = JSONWriter()
        write(to: &writer)
        let buffer = writer.finish()
        defer { JSONWriter.wipe(buffer) }
        return SecretBytes(copying: buffer.readableBytesSpan)
    }

    /// A secret string without its quotes and escapes, or any other type as JSON.
    package var memberText: SecretBytes { if case .secret(let text) = self { text } else { serialized } }
}
