package import AWSClient
internal import Crypto
package import JSON

extension FetchedSecretValue {
    /// Whether the values have the same bytes, or are equivalent JSON objects or lists.
    package func isEquivalent(to other: FetchedSecretValue) -> Bool {
        guard self != other else { return true }
        guard let container, let other = other.container else { return false }
        return container.isEquivalent(to: other)
    }

    /// Nil for a JSON scalar too: `1234` may be a password, in which white space counts.
    private var container: JSONValue? {
        guard isText else { return nil }
        var limits = JSONLimits()
        (limits.values, limits.numberBytes) = (max(bytes.count, 1), max(bytes.count, 1))
        let json = try? JSONReader.readSecret(bytes.withoutByteOrderMark.bytes, limits: limits)
        return json?.kind == .object || json?.kind == .array ? json : nil
    }
}

extension JSONValue {
    /// Ignores the order of members. Numbers are compared as written, since programs tell `1.0` from `1`.
    package func isEquivalent(to other: JSONValue) -> Bool {
        switch (self, other) {
        case (.null, .null): return true
        case (.bool(let left), .bool(let right)): return left == right
        case (.number(let left), .number(let right)): return left == right
        case (.string(let left), .string(let right)): return left.hasSameBytes(as: right)
        case (.secret(let left), .secret(let right)):
            return FetchedSecretValue(isText: true, bytes: left) == FetchedSecretValue(isText: true, bytes: right)
        case (.array(let left), .array(let right)): return left.elementsEqual(right) { $0.isEquivalent(to: $1) }
        case (.object(let left), .object(let right)):
            let values = right.valuesByName
            return left.count == right.count
                && left.allSatisfy { values[Array($0.name.utf8)]?.isEquivalent(to: $0.value) == true }
        default: return false
        }
    }
}

extension [JSONMember] {
    /// Keyed by bytes, since `String` treats different spellings of a character as equal and JSON does not.
    package var valuesByName: [[UInt8]: JSONValue] { Dictionary(map { ([UInt8]($0.name.utf8), $0.value) }) { $1 } }
}
