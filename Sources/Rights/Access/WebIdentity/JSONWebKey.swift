internal import Crypto
internal import Encodings
internal import JSON

/// One public key of a ``JSONWebKeySet`` (RFC 7517; RFC 7518, section 6).
struct JSONWebKey {
    /// The reason why a key cannot be used to verify tokens.
    struct UnusableKeyError: Error {
        let reason: String
    }

    /// The placeholder ID of a key without a `kid`.
    static let placeholderID = "(unnamed)"
    private static let curves: [String: VerifyingKey.Curve] = ["P-256": .p256, "P-384": .p384, "P-521": .p521]

    let id: String
    let verifyingKey: VerifyingKey
    /// The members needed to verify signatures, as JSON in the standard's exact encoding.
    let json: String

    /// - Parameter isOnlyKey: Whether the set has no other key, in which case `kid` is optional (OpenID Connect Core,
    ///   section 10.1).
    init(_ value: JSONValue, isOnlyKey: Bool) throws(UnusableKeyError) {
        guard let id = Self.id(of: value) ?? (isOnlyKey && value["kid"] == nil ? Self.placeholderID : nil) else {
            throw UnusableKeyError(reason: "it has no 'kid', or one with a quote, backslash or control character")
        }
        try Self.checkIsForSignatures(value)
        let parsedKey: VerifyingKey
        let members: [(name: String, text: String)]
        switch value["kty"]?.text {
        case "RSA":
            let modulus = try Self.decodeInteger("n", of: value)
            let exponent = try Self.decodeInteger("e", of: value)
            guard let key = VerifyingKey(modulus: modulus, exponent: exponent) else {
                throw UnusableKeyError(reason: "'n' and 'e' are not an RSA key of 2048 to 8192 bits")
            }
            parsedKey = key
            members = [("kty", "RSA"), ("n", Base64URL.encode(modulus)), ("e", Base64URL.encode(exponent))]
        case "EC":
            guard let name = value["crv"]?.text, let curve = Self.curves[name] else {
                throw UnusableKeyError(reason: "its 'crv' is not P-256, P-384 or P-521")
            }
            let x = try Self.decodeInteger("x", of: value)
            let y = try Self.decodeInteger("y", of: value)
            guard let key = VerifyingKey(curve: curve, x: x, y: y) else {
                throw UnusableKeyError(reason: "'x' and 'y' are not a point on \(name)")
            }
            parsedKey = key
            members = [("kty", "EC"), ("crv", name), ("x", Base64URL.encode(x)), ("y", Base64URL.encode(y))]
        case "OKP": throw UnusableKeyError(reason: "Ed25519 and other 'OKP' keys are not supported, only RSA and ECDSA")
        default: throw UnusableKeyError(reason: "its 'kty' is neither RSA nor EC")
        }
        self.id = id
        self.verifyingKey = parsedKey
        // None of these values needs JSON escaping.
        json = "{\"kid\":\"\(id)\"" + members.map { ",\"\($0.name)\":\"\($0.text)\"" }.joined() + "}"
    }

    /// Returns the `kid`, provided it can be displayed and written as JSON without escaping.
    static func id(of value: JSONValue) -> String? {
        guard let id = value["kid"]?.text else { return nil }
        return id.unicodeScalars.allSatisfy { $0.value >= 0x20 && $0.value != 0x7F && $0 != "\"" && $0 != "\\" }
            ? id : nil
    }

    /// `use` and `key_ops` are optional. Some providers write null or an empty value instead of omitting them.
    private static func checkIsForSignatures(_ value: JSONValue) throws(UnusableKeyError) {
        switch value["use"] {
        case nil, .null?: break
        case .string(let use)? where use.isEmpty || use.lowercased() == "sig": break
        default: throw UnusableKeyError(reason: "its 'use' is not 'sig'")
        }
        switch value["key_ops"] {
        case nil, .null?: break
        case .array(let operations)?
        where operations.isEmpty || operations.contains(where: { $0.text?.lowercased() == "verify" }): break
        default: throw UnusableKeyError(reason: "its 'key_ops' do not include 'verify'")
        }
    }

    /// The standard requires unpadded Base64url. Plain Base64, padding and line breaks are also accepted, since they
    /// are unambiguous.
    private static func decodeInteger(_ name: String, of value: JSONValue) throws(UnusableKeyError) -> [UInt8] {
        guard let text = value[name]?.text else { throw UnusableKeyError(reason: "it has no string '\(name)'") }
        var digits: [UInt8] = text.utf8.filter { $0 > ASCII.blank }.map { byte in
            byte == UInt8(ascii: "+") ? UInt8(ascii: "-") : byte == ASCII.slash ? UInt8(ascii: "_") : byte
        }
        while digits.last == UInt8(ascii: "=") { digits.removeLast() }
        guard let bytes = Base64URL.decode(digits.span.bytes) else {
            throw UnusableKeyError(reason: "its '\(name)' is not Base64")
        }
        return bytes
    }
}
