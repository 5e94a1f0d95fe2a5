import ByteCodec
internal import Crypto
internal import LMDB
internal import State

/// Defines which pods may join: those with a token of one service account, signed by a Kubernetes cluster's key set.
struct PodTrust: Codable, Equatable, Sendable {
    /// The URL that the tokens name as their issuer.
    var issuer: String
    var audience: String
    /// `system:serviceaccount:NAMESPACE:NAME`.
    var subject: String
    /// The issuer's public keys, as JSON (RFC 7517). Empty if nodes fetch them, which needs level `v0_9`.
    var keySet: String

    init(issuer: String, audience: String, subject: String, keySet: String) {
        self.issuer = issuer
        self.audience = audience
        self.subject = subject
        self.keySet = keySet
    }

    var usesFetchedKeys: Bool { keySet.isEmpty }

    /// A hash that identifies this trust configuration.
    var digest: Digest { SHA256.hash(encode().span.bytes) }

    /// Whether the value survives encoding and decoding. A value with overlong fields does not, and must stay out of
    /// the log.
    var isDecodable: Bool { (try? PodTrust(decoding: encode().span.bytes)) == self }
}

extension PodTrust {
    /// The limit for each of the issuer, the audience and the subject.
    static let claimBytesMax = 2_048
    /// STS has the same limit for a key set.
    static let keySetBytesMax = 128 << 10
    static let encodedBytesMax = 4 * claimBytesMax + keySetBytesMax
    /// The key of the row in the `cluster` table.
    static let rowKey = ShortBytes { $0.write(raw: "pods".utf8.span.bytes) }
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
        func claim() throws(DecodingFailure) -> String { try text(max: PodTrust.claimBytesMax) }
        return PodTrust(
            issuer: try claim(), audience: try claim(), subject: try claim(),
            keySet: try text(max: PodTrust.keySetBytesMax))
    }
}

extension StateStore {
    /// Returns which pods may join by their tokens; nil if none may.
    func podTrust() throws -> PodTrust? { try environment.read { txn in try podTrust(in: txn) } }

    func podTrust(in txn: borrowing some Transaction & ~Copyable) throws -> PodTrust? {
        let key = PodTrust.rowKey
        guard let plaintext = try open(tables.cluster, key: key.span.bytes, in: txn) else { return nil }
        return try decode(tables.cluster) { try PodTrust(decoding: plaintext.span.bytes) }
    }
}
