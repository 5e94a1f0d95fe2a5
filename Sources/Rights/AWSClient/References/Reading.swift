internal import CommandLine
package import Crypto
internal import JSON
internal import NIOCore
internal import TLS

/// One version of a secret or a parameter, as it was fetched.
package struct Reading: Sendable {
    package let arn: String
    package let name: String
    package let versionID: String
    package let value: SecretValue
    /// Nil for a secret.
    var parameterType: String?

    private var subject: String { "the \(parameterType == nil ? "secret" : "parameter") '\(name.asOneLine)'" }

    /// A string without its quotes and escapes; any other member as its JSON.
    package func member(_ wanted: String) throws(ClientFailure) -> SecretBytes {
        // The names of the other members are part of the value, so the error lists none.
        guard let member = try object().first(where: { $0.name.hasSameBytes(as: wanted) }) else {
            throw ClientFailure("\(subject) has no member '\(wanted.asOneLine)'")
        }
        return Self.bytes(of: member.value)
    }

    /// All members in their order, each as ``member(_:)`` gives it.
    package func members() throws(ClientFailure) -> [(name: String, value: SecretBytes)] { try object().map { ($0.name, Self.bytes(of: $0.value)) } }

    private func object() throws(ClientFailure) -> [JSONMember] {
        var limits = JSONLimits()
        // The size of a value is limit enough.
        (limits.values, limits.numberBytes) = (max(value.bytes.count, 1), max(value.bytes.count, 1))
        let failure = "\(subject) has no members: its value is"
        let json: JSONValue
        do throws(JSONError) { json = try JSONReader.readSecret(withoutByteOrderMark.bytes, limits: limits) } catch {
            throw ClientFailure("\(failure) not JSON (\(error))")
        }
        guard case .object(let members) = json else { throw ClientFailure("\(failure) JSON, but not an object") }
        return members
    }

    /// Editors of Windows put one before a file, and RFC 8259 lets a reader ignore it.
    private var withoutByteOrderMark: SecretBytes {
        value.bytes.withUnsafeBytes {
            $0.starts(with: [0xEF, 0xBB, 0xBF]) ? SecretBytes(copying: UnsafeRawBufferPointer(rebasing: $0.dropFirst(3))) : value.bytes
        }
    }

    private static func bytes(of value: JSONValue) -> SecretBytes {
        if case .secret(let text) = value { return text }
        var writer = JSONWriter()
        value.write(to: &writer)
        let buffer = writer.finish()
        defer { buffer.wipe() }
        return SecretBytes(copying: buffer.readableBytesSpan)
    }
}
