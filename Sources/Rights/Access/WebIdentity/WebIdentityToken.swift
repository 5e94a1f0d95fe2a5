internal import Crypto
internal import Encodings
internal import JSON

/// A JSON Web Token issued by an identity provider (RFC 7519; OpenID Connect Core, section 2).
///
/// Tokens are untrusted input. ``init(_:now:)`` runs the checks that do not depend on the provider, and
/// ``verify(by:audiences:)`` runs those that do.
package struct WebIdentityToken: Sendable {
    /// Maximum token length that AssumeRoleWithWebIdentity accepts, in characters.
    package static let characterCountMax = 20_000
    /// Allowed clock skew between provider and server, in either direction.
    package static let clockSkewSeconds: Int64 = 300

    /// The URL of the provider that the token claims to be from.
    package let issuer: String

    /// The client that the token claims to be issued to.
    package let audience: String
    private let header: JSONValue
    private let claims: JSONValue
    /// The header and claims exactly as they were sent.
    private let signedText: [UInt8]
    private let signature: [UInt8]

    /// - Parameter now: In seconds since 1970.
    /// - Throws: The first failure found; checks run in AWS's order.
    package init(_ token: String, now: Int64) throws(WebIdentityFailure) {
        var text = Array(token.utf8)
        // Shells append a newline to the token file, and clients send the file unchanged.
        while text.last == ASCII.newline || text.last == UInt8(ascii: "\r") { text.removeLast() }
        guard text.count <= Self.characterCountMax else { throw .malformedToken }
        let parts = text.span.bytes.pieces(of: 0..<text.count, at: ASCII.dot, countMax: 4)
        guard parts.count == 3, let header = Self.decodeObject(text, parts[0]),
            let claims = Self.decodeObject(text, parts[1]),
            let signature = Base64URL.decode(text.span.bytes.extracting(parts[2])), let algorithm = header["alg"]?.text,
            // `crit` lists extensions that must be understood (RFC 7515, section 4.1.11), and none is supported.
            header["crit"] == nil
        else { throw .malformedToken }
        guard algorithm.lowercased() != "none", !signature.isEmpty else { throw .unsigned }
        guard let issuer = claims["iss"]?.text else { throw .missingClaim("iss") }
        guard issuer.hasPrefix("https://") else { throw .insecureIssuer }
        for name in ["sub", "aud", "iat", "exp"] where claims[name] == nil { throw .missingClaim(name) }
        try Self.checkTimes(claims, now)
        audience = try Self.audience(claims)
        self.issuer = issuer
        self.header = header
        self.claims = claims
        signedText = Array(text[..<parts[1].upperBound])
        self.signature = signature
    }

    private static func decodeObject(_ text: [UInt8], _ part: Range<Int>) -> JSONValue? {
        var limits = JSONLimits()
        limits.depth = 8
        limits.values = 1_024
        guard let bytes = Base64URL.decode(text.span.bytes.extracting(part)),
            let value = try? JSONReader.read(bytes.span.bytes, limits: limits),
            case .object = value
        else { return nil }
        return value
    }

    /// Extracts the issuer from a token that came from a trusted source. Does not validate the token.
    package static func issuer(of token: String) -> String? {
        let text = Array(token.utf8)
        let parts = text.span.bytes.pieces(of: 0..<text.count, at: ASCII.dot, countMax: 4)
        return parts.count == 3 ? decodeObject(text, parts[1])?["iss"]?.text : nil
    }

    /// Verifies the signature and the audience, and returns the authenticated identity.
    ///
    /// - Parameter keys: The keys of the provider whose URL is ``issuer``.
    /// - Parameter audiences: The client IDs registered for the provider.
    package func verify(by keys: JSONWebKeySet, audiences: [String]) throws(WebIdentityFailure) -> WebIdentity {
        guard let algorithm = Algorithm(rawValue: header["alg"]?.text ?? "") else { throw .invalid }
        guard let key = keys.key(named: header["kid"]?.text) else { throw .unknownKey }
        guard key.kind == algorithm.kind,
            key.isValidSignature(signature, of: signedText.span.bytes, hash: algorithm.hash)
        else { throw .invalid }
        // Check the audience after the signature, so that only holders of a genuine token can learn the provider's
        // client IDs.
        guard audiences.contains(audience) else { throw .unknownAudience }
        return try WebIdentity(claims, issuer: issuer, audience: audience)
    }

    /// Whether the token may be signed with a key published after `keys`. A token without a `kid` may be whenever its
    /// signature does not verify with `keys`.
    package func mayHaveNewerKey(than keys: JSONWebKeySet) -> Bool {
        if let id = header["kid"]?.text { return keys.key(named: id) == nil }
        guard let algorithm = Algorithm(rawValue: header["alg"]?.text ?? "") else { return false }
        guard let key = keys.key(named: nil), key.kind == algorithm.kind else { return true }
        return !key.isValidSignature(signature, of: signedText.span.bytes, hash: algorithm.hash)
    }

    private static func checkTimes(_ claims: JSONValue, _ now: Int64) throws(WebIdentityFailure) {
        func seconds(_ name: String) throws(WebIdentityFailure) -> Int64? {
            guard let value = claims[name] else { return nil }
            // Some providers write numbers as text.
            var seconds = value.text.flatMap { Int64($0) }
            // RFC 7519, section 2, allows fractions.
            if case .number(let number) = value {
                seconds = number.int64 ?? Double(number.text).flatMap { Int64(exactly: $0.rounded(.down)) }
            }
            guard let seconds else { throw .malformedTime }
            return seconds
        }
        let issuedAt = try seconds("iat")
        let expiresAt = try seconds("exp")
        let validFrom = try seconds("nbf")
        if let expiresAt, expiresAt <= now - clockSkewSeconds { throw .expired(now: now, expiresAt: expiresAt) }
        if let validFrom, validFrom > now + clockSkewSeconds { throw .notYetValid(now: now, validFrom: validFrom) }
        if let issuedAt, issuedAt > now + clockSkewSeconds { throw .issuedInFuture(issuedAt) }
    }

    /// Returns `azp` if present, otherwise the single `aud`.
    private static func audience(_ claims: JSONValue) throws(WebIdentityFailure) -> String {
        guard let audiences = claims["aud"]?.texts else { throw .invalid }
        if let authorizedParty = claims["azp"] {
            guard let authorizedParty = authorizedParty.text else { throw .invalid }
            return authorizedParty
        }
        guard let audience = audiences.first else { throw .emptyAudience }
        guard audiences.count == 1 else { throw .ambiguousAudience }
        return audience
    }

    /// The signature algorithms that AWS accepts, named as in RFC 7518, section 3.1.
    private enum Algorithm: String {
        case rs256 = "RS256"
        case rs384 = "RS384"
        case rs512 = "RS512"
        case es256 = "ES256"
        case es384 = "ES384"
        case es512 = "ES512"

        var kind: VerifyingKey.Kind {
            switch self {
            case .rs256, .rs384, .rs512: .rsa
            case .es256: .ecdsa(.p256)
            case .es384: .ecdsa(.p384)
            case .es512: .ecdsa(.p521)
            }
        }

        var hash: HashAlgorithm {
            switch self {
            case .rs256, .es256: .sha256
            case .rs384, .es384: .sha384
            case .rs512, .es512: .sha512
            }
        }
    }
}
