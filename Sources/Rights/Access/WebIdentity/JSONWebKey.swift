internal import Crypto
internal import Encodings
internal import JSON

/// One public key of a ``JSONWebKeySet`` (RFC 7517; RFC 7518, section 6).
struct JSONWebKey {
    /// Why no token can be checked with a key.
    struct Unusable: Error {
        let reason: String
    }

    /// Stands in for a missing `kid`.
    static let unnamed = "(unnamed)"
    private static let curves: [String: VerifyingKey.Curve] = ["P-256": .p256, "P-384": .p384, "P-521": .p521]

    let id: String
    let verifying: VerifyingKey
    /// What a signature is checked with, spelled as the standard says: nodes of release 0.8.0 read no other spelling.
    let text: String

    /// - Parameter isAlone: Whether its set has no other key. Then it needs no `kid` (OpenID Connect Core, section 10.1).
    init(_ value: JSONValue, isAlone: Bool) throws(Unusable) {
        guard let id = Self.id(of: value) ?? (isAlone && value["kid"] == nil ? Self.unnamed : nil) else {
            throw Unusable(reason: "it has no 'kid', or one with a quote, backslash or control character")
        }
        try Self.checkIsForSignatures(value)
        let verifying: VerifyingKey
        let members: [(name: String, text: String)]
        switch value["kty"]?.text {
        case "RSA":
            let (modulus, exponent) = (try Self.number("n", of: value), try Self.number("e", of: value))
            guard let key = VerifyingKey(modulus: modulus, exponent: exponent) else {
                throw Unusable(reason: "'n' and 'e' are not an RSA key of 2048 to 8192 bits")
            }
            verifying = key
            members = [("kty", "RSA"), ("n", Base64URL.encode(modulus)), ("e", Base64URL.encode(exponent))]
        case "EC":
            guard let name = value["crv"]?.text, let curve = Self.curves[name] else {
                throw Unusable(reason: "its 'crv' is not P-256, P-384 or P-521")
            }
            let (x, y) = (try Self.number("x", of: value), try Self.number("y", of: value))
            guard let key = VerifyingKey(curve: curve, x: x, y: y) else { throw Unusable(reason: "'x' and 'y' are not a point on \(name)") }
            verifying = key
            members = [("kty", "EC"), ("crv", name), ("x", Base64URL.encode(x)), ("y", Base64URL.encode(y))]
        case "OKP": throw Unusable(reason: "Ed25519 and other 'OKP' keys are not supported, only RSA and ECDSA")
        default: throw Unusable(reason: "its 'kty' is neither RSA nor EC")
        }
        (self.id, self.verifying) = (id, verifying)
        // None of them needs an escape.
        text = "{\"kid\":\"\(id)\"" + members.map { ",\"\($0.name)\":\"\($0.text)\"" }.joined() + "}"
    }

    /// Nil unless the `kid` can be shown, and written as JSON, as it is.
    static func id(of value: JSONValue) -> String? {
        guard let id = value["kid"]?.text else { return nil }
        return id.unicodeScalars.allSatisfy { $0.value >= 0x20 && $0.value != 0x7F && $0 != "\"" && $0 != "\\" } ? id : nil
    }

    /// `use` and `key_ops` are optional. Some providers write null or an empty value for one that they leave out.
    private static func checkIsForSignatures(_ value: JSONValue) throws(Unusable) {
        switch value["use"] {
        case nil, .null?: break
        case .string(let use)? where use.isEmpty || use.lowercased() == "sig": break
        default: throw Unusable(reason: "its 'use' is not 'sig'")
        }
        switch value["key_ops"] {
        case nil, .null?: break
        case .array(let operations)? where operations.isEmpty || operations.contains(where: { $0.text?.lowercased() == "verify" }): break
        default: throw Unusable(reason: "its 'key_ops' do not include 'verify'")
        }
    }

    /// The standard asks for Base64url without padding. Plain Base64, padding and line breaks are taken too: they leave no doubt about the number.
    private static func number(_ name: String, of value: JSONValue) throws(Unusable) -> [UInt8] {
        guard let text = value[name]?.text else { throw Unusable(reason: "it has no string '\(name)'") }
        var digits: [UInt8] = text.utf8.filter { $0 > ASCII.blank }.map { byte in
            byte == UInt8(ascii: "+") ? UInt8(ascii: "-") : byte == ASCII.slash ? UInt8(ascii: "_") : byte
        }
        while digits.last == UInt8(ascii: "=") { digits.removeLast() }
        guard let bytes = Base64URL.decode(digits.span.bytes) else { throw Unusable(reason: "its '\(name)' is not Base64") }
        return bytes
    }
}
