import ByteCodec
internal import Crypto
internal import State

/// Defines which pods may join: those with a token of one service account, signed by a Kubernetes cluster's key set.
struct PodTrust: Codable, Equatable, Sendable {
    /// The URL that the tokens name as their issuer.
    var issuer: String
    var audience: String
    /// `system:serviceaccount:NAMESPACE:NAME`.
    var subject: String
    /// The issuer's public keys, as JSON (RFC 7517). Empty if nodes fetch them.
    var keySet: String

    var usesFetchedKeys: Bool { keySet.isEmpty }

    /// A hash that identifies this trust configuration.
    var digest: Digest { SHA256.hash(encoded.span.bytes) }

    /// Whether the value survives encoding and decoding. A value with overlong fields does not, and must stay out of
    /// the log.
    var isDecodable: Bool { (try? PodTrust(decoding: encoded.span.bytes)) == self }
}

/// Without this row, no pod may join.
extension PodTrust: SingleRow {
    static let table = TableDescription.cluster
    static let prefix = Array("pods".utf8)

    /// The limit for each of the issuer, the audience and the subject.
    static let claimBytesMax = 2_048
    /// STS has the same limit for a key set.
    static let keySetBytesMax = 128 << 10
    static let encodedBytesMax = 4 * claimBytesMax + keySetBytesMax
    private static let format: UInt8 = 1

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        func claim() throws(DecodingFailure) -> String { try reader.text(max: Self.claimBytesMax) }
        try reader.expect(Self.format)
        self.init(
            issuer: try claim(), audience: try claim(), subject: try claim(),
            keySet: try reader.text(max: Self.keySetBytesMax))
    }

    func write(to bytes: inout [UInt8]) {
        bytes.write(Self.format)
        for text in [issuer, audience, subject, keySet] { bytes.write(text) }
    }
}
