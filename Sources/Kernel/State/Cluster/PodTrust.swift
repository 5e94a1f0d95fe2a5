import ByteCodec
package import Crypto

/// Defines which pods may join: those with a token of one service account, signed by a Kubernetes cluster's key set.
package struct PodTrust: Codable, Equatable, Sendable {
    /// The URL that the tokens name as their issuer.
    package var issuer: String
    package var audience: String
    /// `system:serviceaccount:NAMESPACE:NAME`.
    package var subject: String
    /// The issuer's public keys, as JSON (RFC 7517). Empty if nodes fetch them, which needs level `v0_9`.
    package var keySet: String

    package init(issuer: String, audience: String, subject: String, keySet: String) {
        self.issuer = issuer
        self.audience = audience
        self.subject = subject
        self.keySet = keySet
    }

    package var usesFetchedKeys: Bool { keySet.isEmpty }

    /// A hash that identifies this trust configuration.
    package var digest: Digest { SHA256.hash(encode().span.bytes) }

    /// Whether the value survives encoding and decoding. A value with overlong fields does not, and must stay out of
    /// the log.
    package var isDecodable: Bool { (try? PodTrust(decoding: encode().span.bytes)) == self }
}

extension PodTrust {
    private static let format: UInt8 = 1

    func encode() -> [UInt8] {
        var writer = [UInt8](capacity: 2_048)
        writer.write(Self.format)
        for text in [issuer, audience, subject, keySet] { writer.write(text) }
        return writer
    }

    init(decoding bytes: RawSpan) throws(DecodingFailure) {
        self = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            try reader.expect(Self.format)
            return try reader.podTrust()
        }
    }
}

extension ByteReader {
    fileprivate mutating func podTrust() throws(DecodingFailure) -> PodTrust {
        func claim() throws(DecodingFailure) -> String { try text(max: StateLimits.podClaimBytesMax) }
        return PodTrust(
            issuer: try claim(), audience: try claim(), subject: try claim(),
            keySet: try text(max: StateLimits.podKeySetBytesMax))
    }
}
