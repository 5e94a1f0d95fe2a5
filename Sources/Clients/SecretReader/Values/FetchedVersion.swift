package import AWSClient
internal import CommandLine
package import Crypto
package import HTTPClient
package import JSON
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
    /// Nil unless the secret holds a database login that rotates.
    package var rotatingValue: RotatingValue?

    private var displayName: String { "the \(parameterType == nil ? "secret" : "parameter") '\(name.asOneLine)'" }

    /// Returns one member of the JSON value: a string without its quotes and escapes, or any other type as JSON.
    ///
    /// - Parameter path: A member's name, or names and array indexes joined by dots, like `replicas.0.host`.
    package func member(_ path: String) throws(ClientFailure) -> SecretBytes { try json(at: path).memberText }

    /// Whether the member is JSON's `null`, which ``member(_:)`` returns like the string "null".
    package func isNull(_ path: String) throws(ClientFailure) -> Bool { try json(at: path).isNull }

    /// Returns all top-level members in order, each formatted as by ``member(_:)``.
    package func members() throws(ClientFailure) -> [(name: String, value: SecretBytes, isNull: Bool)] {
        try parseObject().map { ($0.name, $0.value.memberText, $0.value.isNull) }
    }

    package func json(at path: String) throws(ClientFailure) -> JSONValue {
        // The other members' names are part of the secret value, so the error does not list them.
        guard let json = JSONValue.object(try parseObject()).descendant(at: path)?.value else {
            throw ClientFailure("\(displayName) has no member '\(path.asOneLine)'")
        }
        return json
    }

    package func parseObject() throws(ClientFailure) -> [JSONMember] {
        var limits = JSONLimits()
        // The limit on a value's size already bounds both counts.
        limits.values = max(value.bytes.count, 1)
        limits.numberBytes = max(value.bytes.count, 1)
        let errorPrefix = "\(displayName) has no members: its value is"
        let json: JSONValue
        do throws(JSONError) {
            json = try JSONReader.readSecret(value.bytes.withoutByteOrderMark.bytes, limits: limits)
        } catch {
            throw ClientFailure("\(errorPrefix) not JSON (\(error))")
        }
        guard case .object(let members) = json else { throw ClientFailure("\(errorPrefix) JSON, but not an object") }
        return members
    }
}

extension JSONValue {
    fileprivate var isNull: Bool { if case .null = self { true } else { false } }

    /// An object's members, or a list's elements with their indexes as names.
    package var children: [JSONMember] {
        switch self {
        case .object(let members): members
        case .array(let elements): elements.enumerated().map { JSONMember(name: String($0), value: $1) }
        default: []
        }
    }

    /// Follows a path of names and indexes. A name may itself contain dots, so longer names are tried first. Each value
    /// is visited at most once.
    ///
    /// - Returns: The value, and its position within each container on the way.
    package func descendant(at path: String) -> (value: JSONValue, positions: [Int])? {
        descendant(at: Array(path.utf8)[...])
    }

    private func descendant(at path: ArraySlice<UInt8>) -> (value: JSONValue, positions: [Int])? {
        let candidates = children.enumerated().filter { path.starts(with: $0.element.name.utf8) }
        for (position, child) in candidates.sorted(by: { $0.element.name.utf8.count > $1.element.name.utf8.count }) {
            let rest = path.dropFirst(child.name.utf8.count)
            if rest.isEmpty { return (child.value, [position]) }
            if rest.first == UInt8(ascii: "."), let found = child.value.descendant(at: rest.dropFirst()) {
                return (found.value, [position] + found.positions)
            }
        }
        return nil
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
