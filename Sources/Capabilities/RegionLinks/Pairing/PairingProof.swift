internal import ByteCodec
internal import Crypto

/// Computes the HMAC proofs by which both sides of a pairing show that they know the token, which is never sent.
///
/// The client's proof is bound to the listener's certificate. A removed node still has a certificate but does not know
/// tokens created later, and this binding stops it from relaying the request to a current member. The listener's proof
/// is bound to the request.
struct PairingProof {
    private static let tokenIDLabel = Array("conclave-pair-name-1".utf8)
    private static let requestLabel = Array("conclave-pair-question-1".utf8)
    private static let responseLabel = Array("conclave-pair-answer-1".utf8)

    /// The key derived from the token (`RegionToken.key`).
    let tokenKey: Digest

    /// Identifies the token to anyone who knows it. Reveals nothing to others, since the token has 256 random bits.
    var tokenID: Digest { authenticate(Self.tokenIDLabel, []) }

    /// - Parameter listenerKey: SHA-256 of the public key in the listener's certificate.
    func requestProof(of request: [UInt8], to listenerKey: Digest) -> Digest {
        authenticate(Self.requestLabel + listenerKey.bytes, request)
    }

    func responseProof(of answer: [UInt8], forRequestProof requestProof: Digest) -> Digest {
        authenticate(Self.responseLabel + requestProof.bytes, answer)
    }

    private func authenticate(_ label: [UInt8], _ content: [UInt8]) -> Digest {
        let key = tokenKey.bytes
        return HMACKey(key.span.bytes).authenticate(label.span.bytes, content.span.bytes)
    }
}
