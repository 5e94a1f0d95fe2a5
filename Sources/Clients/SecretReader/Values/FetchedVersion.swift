package import AWSClient
internal import CommandLine
package import Crypto
package import HTTPClient
internal import JSON
internal import NIOCore
internal import TLS

/// One fetched version of a secret or parameter.
package struct FetchedVersion: Sendable {
    package let arn: String
    package let name: String
    package let versionID: String
    package let value: FetchedSecretValue
    /// Nil for a secret.
    var parameterType: String?

    private var displayName: String { "the \(parameterType == nil ? "secret" : "parameter") '\(name.asOneLine)'" }

    /// Returns one member of the JSON value: a string without its quotes and escapes, or any other type as JSON.
    package func member(_ memberName: String) throws(ClientFailure) -> SecretBytes {
        // The other members' names are part of the secret value, so the error does not list them.
        guard let member = try parseObject().first(where: { $0.name.hasSameBytes(as: memberName) }) else {
            throw ClientFailure("\(displayName) has no member '\(memberName.asOneLine)'")
        }
        return Self.bytes(of: member.value)
    }

    /// Returns all members in order, each formatted as by ``member(_:)``.
    package func members() throws(ClientFailure) -> [(name: String, value: SecretBytes)] {
        try parseObject().map { ($0.name, Self.bytes(of: $0.value)) }
    }

    private func parseObject() throws(ClientFailure) -> [JSONMember] {
        var limits = JSONLimits()
        // The limit on a value's size already bounds both counts.
        limits.values = max(value.bytes.count, 1)
        limits.numberBytes = max(value.bytes.count, 1)
        let errorPrefix = "\(displayName) has no members: its value is"
        let json: JSONValue
        do throws(JSONError) { json = try JSONReader.readSecret(withoutByteOrderMark.bytes, limits: limits) } catch {
            throw ClientFailure("\(errorPrefix) not JSON (\(error))")
        }
        guard case .object(let members) = json else { throw ClientFailure("\(errorPrefix) JSON, but not an object") }
        return members
    }

    /// The value without a leading byte order mark, which Windows editors add and RFC 8259 allows parsers to ignore.
    private var withoutByteOrderMark: SecretBytes {
        value.bytes.withUnsafeBytes {
            $0.starts(with: [0xEF, 0xBB, 0xBF])
                ? SecretBytes(copying: UnsafeRawBufferPointer(rebasing: $0.dropFirst(3))) : value.bytes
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

extension FetchedVersion {
    init?(parameter json: JSONValue) {
        guard let entry = ParameterEntry(json) else { return nil }
        self.init(
            arn: json["ARN"]?.text ?? entry.name, name: entry.name, versionID: String(entry.version),
            value: entry.value, parameterType: entry.type)
    }
}
