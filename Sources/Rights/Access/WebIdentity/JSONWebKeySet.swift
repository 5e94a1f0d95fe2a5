internal import Crypto
internal import JSON

/// The public keys of an identity provider, as it publishes them (RFC 7517).
///
/// Immutable and cheap to copy: read once, used for every token.
package struct JSONWebKeySet: Sendable {
    /// Longest text that is read, in bytes. Large providers publish some 30,000, and twice as much fits into an entry of the log.
    package static let byteCountMax = 128 * 1024
    /// Most keys: AWS takes 100 for RSA and 100 for ECDSA.
    package static let keyCountMax = 200

    private let keys: [String: VerifyingKey]
    /// The set without what no signature is checked with, such as certificates and private halves that were left in.
    package let text: String
    /// Names of the keys, sorted.
    package var keyIDs: [String] { keys.keys.sorted() }
    /// For each key that was left out, which one and why.
    package let omissions: [String]

    /// Takes the keys that tokens can be signed with, and leaves out all others, as the standard wants it. Where two have one name, the later
    /// one has it.
    ///
    /// - Throws: ``JSONWebKeySetError``, also for a set without a key that is of use.
    package init(_ text: String) throws(JSONWebKeySetError) {
        guard text.utf8.count <= Self.byteCountMax else { throw .tooLong }
        let json: JSONValue
        do throws(JSONError) { json = try JSONReader.read(text.utf8.span.bytes) } catch {
            throw .notJSON(line: 1 + text.utf8.prefix(error.position).count { $0 == ASCII.newline }, reason: error.reason.rawValue)
        }
        guard case .array(let list)? = json["keys"] else { throw .malformed }
        guard list.count <= Self.keyCountMax else { throw .tooManyKeys }
        var taken: [String: (number: Int, key: JSONWebKey)] = [:]
        var omissions: [String] = []
        for (number, value) in zip(1..., list) {
            do throws(JSONWebKey.Unusable) {
                let key = try JSONWebKey(value, isAlone: list.count == 1)
                guard let earlier = taken.updateValue((number, key), forKey: key.id), earlier.key.text != key.text else { continue }
                omissions.append("key \(earlier.number) ('\(key.id)') is left out: key \(number) has the same 'kid'")
            } catch {
                omissions.append("key \(number)\(JSONWebKey.id(of: value).map { " ('\($0)')" } ?? "") is left out: \(error.reason)")
            }
        }
        guard !taken.isEmpty else { throw .noKey(omissions: omissions) }
        keys = taken.mapValues { $0.key.verifying }
        self.omissions = omissions
        self.text = "{\"keys\":[\(taken.sorted { $0.key < $1.key }.map { $0.value.key.text }.joined(separator: ","))]}"
    }

    /// The key of that name; for a token that names none, the only one.
    func key(named id: String?) -> VerifyingKey? {
        if let id { keys[id] } else { keys.count == 1 ? keys.first?.value : nil }
    }
}

/// Why a text is no set of keys that tokens can be checked with.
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
        case .malformed: "the key set is no JSON object with a list 'keys'"
        case .tooManyKeys: "the key set has more than \(JSONWebKeySet.keyCountMax) keys"
        case .noKey(let omissions): (["the key set has no key that tokens can be checked with"] + omissions).joined(separator: "; ")
        }
    }
}
