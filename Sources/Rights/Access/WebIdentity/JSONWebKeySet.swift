internal import Crypto
internal import JSON

/// The public keys that an identity provider publishes (RFC 7517).
///
/// Immutable and cheap to copy, so it is parsed once and used for every token.
package struct JSONWebKeySet: Sendable {
    /// Maximum input size. Large providers publish about 30,000 bytes, and twice this limit fits into a log entry.
    package static let byteCountMax = 128 * 1024
    /// Maximum number of keys. AWS allows 100 for RSA and 100 for ECDSA.
    package static let keyCountMax = 200

    private let keys: [String: VerifyingKey]
    /// The set as JSON, stripped of everything that verification does not need, such as certificates and private key
    /// parts left in by mistake.
    package let json: String
    /// The key IDs, sorted.
    package var keyIDs: [String] { keys.keys.sorted() }
    /// One message for each skipped key, naming the key and the reason.
    package let skippedKeyMessages: [String]

    /// Parses the set, keeping the keys that can sign tokens and ignoring the rest, as the standard requires. If two
    /// keys share an ID, the later one wins.
    ///
    /// - Throws: ``JSONWebKeySetError``, including when the set has no usable key.
    package init(_ text: String) throws(JSONWebKeySetError) {
        guard text.utf8.count <= Self.byteCountMax else { throw .tooLong }
        let json: JSONValue
        do throws(JSONError) { json = try JSONReader.read(text.utf8.span.bytes) } catch {
            throw .notJSON(
                line: 1 + text.utf8.prefix(error.position).count { $0 == ASCII.newline }, reason: error.reason.rawValue)
        }
        guard case .array(let list)? = json["keys"] else { throw .malformed }
        guard list.count <= Self.keyCountMax else { throw .tooManyKeys }
        var usableKeys: [String: (number: Int, key: JSONWebKey)] = [:]
        var omissions: [String] = []
        for (number, value) in zip(1..., list) {
            do throws(JSONWebKey.UnusableKeyError) {
                let key = try JSONWebKey(value, isOnlyKey: list.count == 1)
                guard let replacedEntry = usableKeys.updateValue((number, key), forKey: key.id),
                    replacedEntry.key.json != key.json
                else { continue }
                omissions.append(
                    "key \(replacedEntry.number) ('\(key.id)') is left out: key \(number) has the same 'kid'")
            } catch {
                omissions.append(
                    "key \(number)\(JSONWebKey.id(of: value).map { " ('\($0)')" } ?? "") is left out: \(error.reason)")
            }
        }
        guard !usableKeys.isEmpty else { throw .noKey(omissions: omissions) }
        keys = usableKeys.mapValues { $0.key.verifyingKey }
        self.skippedKeyMessages = omissions
        self.json =
            "{\"keys\":[\(usableKeys.sorted { $0.key < $1.key }.map { $0.value.key.json }.joined(separator: ","))]}"
    }

    /// Returns the key with that ID. If the token names no key, returns the set's only key, if it has just one.
    func key(named id: String?) -> VerifyingKey? {
        if let id { keys[id] } else { keys.count == 1 ? keys.first?.value : nil }
    }
}

/// The reason why a text is not a usable key set.
package enum JSONWebKeySetError: Error, Hashable, Sendable, CustomStringConvertible {
    case tooLong
    case notJSON(line: Int, reason: String)
    case malformed
    case tooManyKeys
    case noKey(omissions: [String])

    package var description: String {
        switch self {
        case .tooLong: "the key set has more than \(JSONWebKeySet.byteCountMax) bytes"
        case .notJSON(let line, let reason): "the key set is not valid JSON, in line \(line): \(reason)"
        case .malformed: "the key set is not a JSON object with a list 'keys'"
        case .tooManyKeys: "the key set has more than \(JSONWebKeySet.keyCountMax) keys"
        case .noKey(let omissions):
            (["the key set has no key that tokens can be checked with"] + omissions).joined(separator: "; ")
        }
    }
}
