internal import ByteCodec
internal import Crypto
package import LMDB
internal import State

/// Records that a replicated resource was removed here. Since ``FeatureLevel/v0_11``.
///
/// Its key is `period | hash of the resource`. Later removals prune it once the next period has ended.
struct Tombstone {
    /// The rank of the primary under which the resource was removed.
    var rank: PromotionRank
    var resourceNumber: UInt64
}

extension Tombstone: RegionRow {
    static let prefix: [UInt8] = [59, 11]
    private static let format: UInt8 = 1

    fileprivate static func all(inPeriod period: Int64) -> RowKey<Self> {
        makeKey { $0.write(UInt32(clamping: period)) }
    }

    fileprivate static func key(of resource: ReplicatedResource, in period: RowKey<Self>) -> RowKey<Self> {
        RowKey(stored: period.bytes + resource.digest.encoded)
    }

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(Self.format)
        rank = PromotionRank(promotionEpoch: try reader.number(), region: try reader.regionName())
        resourceNumber = try reader.number()
    }

    func write(to bytes: inout [UInt8]) {
        bytes.write(Self.format)
        bytes.write(rank.promotionEpoch)
        bytes.write(rank.region)
        bytes.write(resourceNumber)
    }
}

extension ReplicaQueries {
    func tombstone(of resource: ReplicatedResource, in txn: borrowing some Transaction & ~Copyable) throws -> Tombstone?
    {
        for key in try tombstoneKeys(of: resource, in: txn).reversed() {
            if let tombstone = try store.get(key, in: txn) { return tombstone }
        }
        return nil
    }

    /// Returns the resource's key in each period that has tombstones, oldest first.
    fileprivate func tombstoneKeys(of resource: ReplicatedResource, in txn: borrowing some Transaction & ~Copyable)
        throws -> [RowKey<Tombstone>]
    {
        var keys: [RowKey<Tombstone>] = []
        var start = Start<[UInt8]>.edge
        while let first = try store.keys(Tombstone.all, from: start, limit: 1, in: txn).first {
            let period = Array(first.bytes.dropLast(Digest.byteCount))
            keys.append(Tombstone.key(of: resource, in: RowKey(stored: period)))
            start = .after(period + [UInt8](repeating: .max, count: Digest.byteCount))
        }
        return keys
    }
}

/// Keeps a second primary from bringing back a deleted resource (regions.md R21).
extension Transition {
    private static let periodMilliseconds: Int64 = 90 * 86_400_000
    /// More than each removal adds, so that expired tombstones dwindle.
    private static let prunedCountMax = 2

    private var currentPeriod: Int64 { mutation.latestTime.millisecondsSince1970 / Self.periodMilliseconds }

    /// Call this before the resource's replication row is deleted.
    mutating func saveTombstone(of resource: LocalResource, in txn: inout WriteTransaction) throws {
        guard mutation.level >= .v0_11, let replication = try store.replicas.replication(of: resource.number, in: txn),
            !replication.isDetached, replication.primaryRegion == nil || replication.promotionEpoch > 0
        else { return }
        let region = replication.primaryRegion ?? store.scope.region
        let rank = PromotionRank(promotionEpoch: replication.promotionEpoch, region: region)
        let key = Tombstone.key(of: resource.id, in: Tombstone.all(inPeriod: currentPeriod))
        try put(Tombstone(rank: rank, resourceNumber: resource.number), at: key, in: &txn)
        if mutation.steadyTime == nil { try pruneTombstones(in: &txn) }
    }

    /// Whether the resource was once removed here under a primary with at least that epoch.
    package func wasRemoved(
        _ resource: ReplicatedResource, sinceEpoch epoch: UInt32, in txn: borrowing WriteTransaction
    )
        throws -> Bool
    {
        try store.replicas.tombstone(of: resource, in: txn).map { $0.rank.promotionEpoch >= epoch } ?? false
    }

    mutating func deleteTombstones(of resource: ReplicatedResource, in txn: inout WriteTransaction) throws {
        for key in try store.replicas.tombstoneKeys(of: resource, in: txn) { try delete(key, in: &txn) }
    }

    /// Called before a delivery creates a replica.
    ///
    /// - Returns: The delivery's result, or nil if the replica may be created.
    package mutating func refuseIfDeleted(
        _ resource: ReplicatedResource, claim: PrimaryClaim, in txn: inout WriteTransaction
    ) throws -> DeliveryResult? {
        guard mutation.level >= .v0_11, let tombstone = try store.replicas.tombstone(of: resource, in: txn),
            case let rank = tombstone.rank, rank.region != claim.origin.region,
            max(rank.promotionEpoch, claim.origin.promotionEpoch) > 0
        else { return nil }
        // A new request may come from an independent resource, unless its region has yet to learn of the takeover.
        if !claim.isEstablished {
            guard
                case .primaryDeleted? = try store.replicas.deliveryRow(
                    to: claim.origin.region, tombstone.resourceNumber, in: txn)?.kind
            else { return nil }
        }
        let wasPrimary = rank.region == store.scope.region
        if claim.origin.rank < rank { return wasPrimary ? .takenOver : .nameTaken }
        guard wasPrimary else { return nil }
        try holdUntilRejoin(resource, claim: claim, in: &txn)
        return .superseded
    }

    private mutating func pruneTombstones(in txn: inout WriteTransaction) throws {
        let firstLiveKey = Tombstone.all(inPeriod: currentPeriod - 1).bytes
        let oldestKeys = try store.keys(Tombstone.all, limit: Self.prunedCountMax, in: txn)
        for key in oldestKeys where key.bytes.lexicographicallyPrecedes(firstLiveKey) { try delete(key, in: &txn) }
    }
}
