package import ByteCodec
package import Crypto
import Keyring
import LMDB
package import Replicas
import Secrets
import State

/// A hash of a secret copy, with which a region checks whether its replica matches the primary. Values never change, so
/// a version's ID and creation time are hashed instead of its value.
package struct CopyDigest: Equatable, Sendable {
    var account: AccountID
    var secret: SecretReference
    var digest: Digest
}

extension CopyDigest {
    /// Returns nil unless the delivery contains a complete secret.
    package init?(_ delivery: PendingDelivery) {
        guard delivery.isFinalPart, !delivery.isAccountUnshared, case .stored(let content) = delivery.copy.change else {
            return nil
        }
        self.init(delivery.copy.account, delivery.copy.secret, content)
    }

    fileprivate init(_ account: AccountID, _ secret: SecretReference, _ content: SecretCopy<EncryptedValue>.Content) {
        var metadata = content
        // Sort the versions, since each region stores them in the order in which it received them.
        metadata.versions.sort { $0.id.rawValue.utf8.lexicographicallyPrecedes($1.id.rawValue.utf8) }
        for index in metadata.versions.indices { metadata.versions[index].value = nil }
        var bytes = [UInt8](capacity: 512)
        bytes.write(SecretCopy(account: account, secret: secret, change: .stored(metadata))) { _, _ in }
        self.init(account: account, secret: secret, digest: SHA256.hash(bytes.span.bytes))
    }

    package static func encode(_ digests: [CopyDigest]) -> SecretBytes {
        var bytes: [UInt8] = []
        bytes.write(list: digests) {
            $0.write($1.account)
            $0.write($1.secret)
            $0.write($1.digest)
        }
        return bytes.withUnsafeBytes { SecretBytes(copying: $0) }
    }

    package static func decode(_ bytes: RawSpan) throws(DecodingFailure) -> [CopyDigest] {
        try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            try reader.list(max: StateLimits.deliveriesPerBatchMax) { reader throws(DecodingFailure) in
                CopyDigest(account: try reader.account(), secret: try reader.reference(), digest: try reader.digest())
            }
        }
    }
}

extension ReplicaQueries {
    /// - Returns: ``DeliveryResult/done`` if a replica from `region` matches the digest; otherwise
    ///   ``DeliveryResult/incomplete``.
    package func compare(_ remoteDigest: CopyDigest, from region: String) throws -> DeliveryResult {
        try store.environment.read { txn in
            guard
                let record = try store.secrets.record(
                    SecretKey(account: remoteDigest.account, name: remoteDigest.secret.name), in: txn),
                case .replica(let origin)? = try replication(of: record.number, in: txn),
                origin.region == region,
                !origin.isOrphaned, !record.areValuesWithheld,
                // Only a copy gives a replica its position.
                try origin.position.index != .max || timeline(ofRegion: region, in: txn) == nil,
                case .usable(let key) = try replicaKey(of: record, in: txn)
            else { return .incomplete }
            var content = try copyContent(of: record, in: txn) { _ in false }
            for version in content.versions
            where try matchingVersion(of: record, sameAs: version, under: key, in: txn) == nil {
                return .incomplete
            }
            content.requestIndex = origin.requestIndex
            content.promotionEpoch = origin.promotionEpoch
            content.otherReplicas = origin.otherReplicas
            content.isRuleReplica = origin.isRuleReplica
            return CopyDigest(record.account, record.reference, content) == remoteDigest ? .done : .incomplete
        }
    }
}
