internal import Crypto
internal import Encodings
internal import JSON

/// A verified `DPoP` header, with which a client proves that it holds a key (RFC 9449).
///
/// Nodes do not track `jti` values. Replaying a proof also requires the refresh token, and both travel in the same TLS
/// request.
struct DPoPProof {
    /// The allowed clock skew between client and node, in either direction. Request signatures have the same limit.
    static let clockSkewSecondsMax: Int64 = 300

    /// The thumbprint of the public key (RFC 7638).
    let thumbprint: String

    /// - Parameters:
    ///   - urls: The accepted spellings of the request's URL, in lower case.
    ///   - now: The current time in seconds since 1970.
    init(_ text: String?, urls: [String], now: Int64) throws(FlowRefusal) {
        func refusal(_ problem: String, _ advice: String = "Sign in again, with AWS CLI 2.32 or later.") -> FlowRefusal
        {
            FlowRefusal(.invalidProof, "The DPoP proof \(problem). \(advice)")
        }
        let parts = (text ?? "").split(separator: ".", maxSplits: 3, omittingEmptySubsequences: false).map(String.init)
        guard parts.count == 3, let header = Self.decodeJSON(parts[0]), let claims = Self.decodeJSON(parts[1]),
            let signature = Self.decodeBase64URL(parts[2])
        else {
            throw refusal("is missing, or is not a JWT")
        }
        guard header["typ"]?.text == "dpop+jwt", header["alg"]?.text == "ES256", header["crit"] == nil,
            let jwk = header["jwk"],
            jwk["kty"]?.text == "EC", jwk["crv"]?.text == "P-256", jwk["d"] == nil,
            let x = Self.coordinate(jwk["x"]?.text),
            let y = Self.coordinate(jwk["y"]?.text), let key = VerifyingKey(curve: .p256, x: x, y: y)
        else { throw refusal("must have the type dpop+jwt, the algorithm ES256 and a public key on P-256") }
        let signingInput = "\(parts[0]).\(parts[1])"
        guard key.isValidSignature(signature, of: signingInput.utf8.span.bytes, hash: .sha256) else {
            throw refusal("has a wrong signature")
        }
        guard claims["htm"]?.text == "POST", let url = claims["htu"]?.text, urls.contains(url.lowercased()) else {
            throw refusal("is for another request", "Use the endpoint that 'conclave sign-in profile' prints.")
        }
        guard claims["jti"]?.text?.isEmpty == false, case .number(let number)? = claims["iat"],
            let issuedAt = number.int64
        else {
            throw refusal("lacks jti or iat")
        }
        guard (now - Self.clockSkewSecondsMax...now + Self.clockSkewSecondsMax).contains(issuedAt) else {
            throw refusal(
                "is more than \(Self.clockSkewSecondsMax / 60) minutes from the node's time",
                "Set this computer's clock.")
        }
        let canonicalJWK = #"{"crv":"P-256","kty":"EC","x":"\#(Base64URL.encode(x))","y":"\#(Base64URL.encode(y))"}"#
        thumbprint = Base64URL.encode(canonicalJWK.sha256.bytes)
    }

    /// Decodes a key coordinate and left-pads it. Some libraries omit leading zeros, which affects one key in 128.
    static func coordinate(_ text: String?) -> [UInt8]? {
        let count = VerifyingKey.Curve.p256.coordinateByteCount
        return decodeBase64URL(text).flatMap {
            $0.count <= count ? [UInt8](repeating: 0, count: count - $0.count) + $0 : nil
        }
    }

    private static func decodeBase64URL(_ text: String?) -> [UInt8]? {
        text.flatMap { Base64URL.decode($0.utf8.span.bytes) }
    }
    private static func decodeJSON(_ text: String) -> JSONValue? {
        decodeBase64URL(text).flatMap { try? JSONReader.read($0.span.bytes) }
    }
}
