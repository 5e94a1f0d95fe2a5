internal import ByteCodec
internal import Crypto
package import LMDB
internal import State

/// Keeps a second primary from bringing back a deleted resource (regions.md R21). Since ``FeatureLevel/v0_11``.
///
/// A tombstone holds the rank of the primary under which a replicated resource was removed here. Its key is
/// `period | hash of the resource`, and it counts until the next period ends.
extension Transition {
    private static let periodMilliseconds: Int64 = 90 * 86_400_000
    /// More than each removal adds, so that expired tombstones dwindle.
    private static let prunedCountMax = 2

    private var currentPeriod: Int64 { mutation.at.millisecondsSince1970 / Self.periodMilliseconds }

    /// Call this before the resource's replication row is deleted.
    mutating func saveTombstone(of resource: LocalResource, in txn: inout WriteTransaction) throws {
        guard mutation.level >= .v0_11, let replication = try store.replication(of: resource.number, in: txn),
            !replication.isDetached, replication.primaryRegion == nil || replication.promotionEpoch > 0
        else { return }
        let region = replication.primaryRegion ?? store.scope.region
        try saveRecoveryRow(Self.tombstoneKey(currentPeriod, resource.id), in: &txn) {
            $0.write(replication.promotionEpoch)
            $0.write(region)
        }
        try pruneTombstones(in: &txn)
    }

    mutating func deleteTombstones(of resource: ReplicatedResource, in txn: inout WriteTransaction) throws {
        for key in tombstoneKeys(of: resource) { try deleteRegionRows(key, in: &txn) }
    }

    /// Called before a delivery creates a replica.
    ///
    /// - Returns: The delivery's result, or nil if the replica may be created.
    package mutating func refuseIfDeleted(
        _ resource: ReplicatedResource, claim: PrimaryClaim, in txn: inout WriteTransaction
    ) throws -> DeliveryResult? {
        guard mutation.level >= .v0_11, claim.isEstablished, let rank = try tombstone(of: resource, in: txn),
            rank.region != claim.origin.region, max(rank.promotionEpoch, claim.origin.promotionEpoch) > 0
        else { return nil }
        let wasPrimary = rank.region == store.scope.region
        if claim.origin.rank < rank { return wasPrimary ? .takenOver : .nameTaken }
        guard wasPrimary else { return nil }
        try holdUntilRejoin(resource, claim: claim, in: &txn)
        return .superseded
    }

    private func tombstone(of resource: ReplicatedResource, in txn: borrowing WriteTransaction) throws -> PromotionRank?
    {
        for key in tombstoneKeys(of: resource) {
            let ranks = try store.recoveryRows(key, in: txn) { reader throws(DecodingFailure) in
                PromotionRank(promotionEpoch: try reader.number(), region: try reader.regionName())
            }
            if let rank = ranks.first { return rank }
        }
        return nil
    }

    private mutating func pruneTombstones(in txn: inout WriteTransaction) throws {
        let prefix = RecoveryRow.tombstone.key()
        let firstLiveKey = Self.tombstoneKey(currentPeriod - 1, nil).array
        var expiredKeys: [[UInt8]] = []
        try tables.regions.raw.forEach(prefix: prefix.span.bytes, in: txn) { key, _ in
            guard key.array.lexicographicallyPrecedes(firstLiveKey) else { return .stop }
            expiredKeys.append(key.array)
            return expiredKeys.count < Self.prunedCountMax ? .continue : .stop
        }
        for key in expiredKeys { try delete(tables.regions, key: key.span.bytes, in: &txn) }
    }

    /// Newest first. Includes the next period, since the clocks of proposers differ.
    private func tombstoneKeys(of resource: ReplicatedResource) -> [ShortBytes] {
        [1, 0, -1].map { Self.tombstoneKey(currentPeriod + $0, resource) }
    }

    private static func tombstoneKey(_ period: Int64, _ resource: ReplicatedResource?) -> ShortBytes {
        var key = RecoveryRow.tombstone.key()
        key.write(UInt32(clamping: period))
        guard let resource else { return key }
        var identity = [resource.kind.rawValue]
        identity.write(resource)
        key.write(SHA256.hash(identity.span.bytes))
        return key
    }
}
