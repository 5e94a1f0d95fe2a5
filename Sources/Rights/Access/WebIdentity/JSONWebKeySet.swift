internal import JSON
internal import OpenSSL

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

    /// Takes the keys that tokens can be signed with, and passes over all others, as the standard wants it. Where two have one name, the later
    /// one has it.
    ///
    /// - Throws: ``JSONWebKeySetError``, also for a set without a key that is of use.
    package init(_ text: String) throws(JSONWebKeySetError) {
        guard text.utf8.count <= Self.byteCountMax else { throw .tooLong }
        guard case .array(let list)? = (try? JSONReader.read(text.utf8.span.bytes))?["keys"] else { throw .malformed }
        guard list.count <= Self.keyCountMax else { throw .tooManyKeys }
        var keys: [String: VerifyingKey] = [:]
        var texts: [String: String] = [:]
        for value in list {
            guard case .string(let id)? = value["kid"], Self.isName(id), Self.isForSignatures(value), let key = Self.key(value) else { continue }
            keys[id] = key
            // None of them needs an escape: beside the name of the key they are names of its sort, or Base64.
            let members = (["kid", "kty"] + (key.kind == .rsa ? ["n", "e"] : ["crv", "x", "y"])).map { "\"\($0)\":\"\(value[$0]?.text ?? "")\"" }
            texts[id] = "{\(members.joined(separator: ","))}"
        }
        guard !keys.isEmpty else { throw .noKey }
        self.keys = keys
        self.text = "{\"keys\":[\(texts.sorted { $0.key < $1.key }.map(\.value).joined(separator: ","))]}"
    }

    /// Whether a text can be shown, and written as JSON, as it is.
    private static func isName(_ text: String) -> Bool {
        text.unicodeScalars.allSatisfy { $0.value >= 0x20 && $0.value != 0x7F && $0 != "\"" && $0 != "\\" }
    }

    /// The key of that name; for a token that names none, the only one.
    func key(named id: String?) -> VerifyingKey? {
        if let id { keys[id] } else { keys.count == 1 ? keys.first?.value : nil }
    }

    /// `use` and `key_ops` are optional.
    private static func isForSignatures(_ value: JSONValue) -> Bool {
        if let use = value["use"], use.text != "sig" { return false }
        guard let operations = value["key_ops"] else { return true }
        guard case .array(let operations) = operations else { return false }
        return operations.contains { $0.text == "verify" }
    }

    private static func key(_ value: JSONValue) -> VerifyingKey? {
        func bytes(_ name: String) -> [UInt8]? { value[name]?.text.flatMap { Base64URL.decode($0.utf8.span.bytes) } }
        switch value["kty"]?.text {
        case "RSA":
            guard let modulus = bytes("n"), let exponent = bytes("e") else { return nil }
            return VerifyingKey(modulus: modulus, exponent: exponent)
        case "EC":
            guard let curve = curves[value["crv"]?.text ?? ""], let x = bytes("x"), let y = bytes("y") else { return nil }
            return VerifyingKey(curve: curve, x: x, y: y)
        default: return nil
        }
    }

    private static let curves: [String: VerifyingKey.Curve] = ["P-256": .p256, "P-384": .p384, "P-521": .p521]
}

/// Why a text is no set of keys that tokens can be checked with.
package enum JSONWebKeySetError: Error, Hashable, Sendable, CustomStringConvertible {
    case tooLong
    case malformed
    case tooManyKeys
    case noKey

    package var description: String {
        switch self {
        case .tooLong: "the key set has more than \(JSONWebKeySet.byteCountMax) bytes"
        case .malformed: "the key set is no JSON object with a list 'keys'"
        case .tooManyKeys: "the key set has more than \(JSONWebKeySet.keyCountMax) keys"
        case .noKey: "the key set has no key with a 'kid' for RSA (of 2048 bits or more) or for ECDSA on P-256, P-384 or P-521"
        }
    }
}

extension JSONValue {
    /// The value, if it is a string.
    var text: String? {
        if case .string(let text) = self { text } else { nil }
    }
}
