package import ByteCodec
internal import KMS
internal import Keyring
internal import LMDB
package import RecoveryRules
package import State

/// A counter that a sender commits, and then has the receiver commit. It rises only in a delivery session, so unlike the
/// log index, it cannot catch up through clients' writes after the sender's disks were rolled back.
///
/// The sealed row is in the table `regions`, beside the region's ``ComparisonRecord``s. Since ``FeatureLevel/v0_11``.
package struct DeliveryCheckpoint: Equatable, Sendable {
    /// Raw values are stored in keys, and must differ from those of ``ComparisonPurpose``.
    package enum Direction: UInt8 {
        case sent = 128
        case received = 129
    }

    /// The sender's timeline.
    package let timeline: TimelineID
    package let number: UInt64

    package init(timeline: TimelineID, number: UInt64) {
        self.timeline = timeline
        self.number = number
    }
}

extension DeliveryCheckpoint: RegionRow {
    package static let prefix = ComparisonRecord.prefix
    package static let ownPrefixes: [[UInt8]] = []

    fileprivate static func key(_ direction: Direction, of region: String) -> RowKey<Self> {
        makeKey {
            $0.write(region)
            $0.write(direction.rawValue)
        }
    }

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(timeline: try reader.timelineID(), number: try reader.number())
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(timeline)
        bytes.write(number)
    }
}

extension ComparisonQueries {
    /// The number is 0 before the first checkpoint.
    package func checkpoint(_ direction: DeliveryCheckpoint.Direction, of region: String) throws -> DeliveryCheckpoint {
        try store.environment.read { txn in try checkpoint(direction, of: region, in: txn) }
    }

    /// Whether the region has received a checkpoint that this cluster has forgotten. A cluster on another timeline has
    /// been compared by its resume.
    package func isAhead(_ received: DeliveryCheckpoint, of region: String) throws -> Bool {
        try received.number > checkpoint(.sent, of: region).number && received.timeline == store.timeline().id
    }

    /// Returns the log index of the last checkpoint or settled delivery, or 0. A cluster that is behind writes neither,
    /// so this entry is from before its revert.
    package func lastDeliveryIndex(to region: String) throws -> UInt64 {
        let key = DeliveryCheckpoint.key(.sent, of: region).bytes
        return try store.environment.read { txn in
            guard let row = try store.tables.regions.raw.get(key.span.bytes, in: txn) else { return 0 }
            return store.keyring.recordRevision(row) ?? 0
        }
    }

    /// Whether each active region has passed this cluster's counter since the entry at `startIndex`.
    package func revertEvidence(since startIndex: UInt64) throws -> RecoveryFacts.Evidence {
        var evidence = RecoveryFacts.Evidence.nothingNewer
        for region in try store.replicas.regions().map(\.region.name)
        where try store.replicas.deliveryPermission(to: region, isAhead: false).isAllowed {
            if try hasRollbackNotice(from: region) { return .newer }
            let index = try lastDeliveryIndex(to: region)
            if index > 0, index <= startIndex { evidence = .pending }
        }
        return evidence
    }

    /// Whether the last verification has found a revert below ``FeatureLevel/v0_12``.
    package func hasRollbackNotice(from region: String) throws -> Bool {
        try firstUnrepairedDifferences(from: region).first?.effects.contains(.clusterRolledBack) == true
    }

    /// Returns the difference that stands for a revert itself. It is a loss if the region follows KMS keys of this
    /// one, since no comparison covers their policies and states.
    package func rollbackNotice(for region: String) throws -> Difference {
        var hasKeys = false
        if try store.standby.keyReport(.outgoing, of: region) != nil,
            let keys = store.tables.all.first(where: { $0.name == TableDescription.keys.name })
        {
            try store.environment.read { txn in
                try keys.raw.forEach(in: txn) { _, _ in
                    hasKeys = true
                    return .stop
                }
            }
        }
        return Difference(
            type: "region", name: store.scope.region, change: .changed,
            attributes: hasKeys ? ["possibly its KMS keys"] : nil,
            effects: [.clusterRolledBack] + (hasKeys ? [.accessMayWiden] : []))
    }

    fileprivate func checkpoint(
        _ direction: DeliveryCheckpoint.Direction, of region: String, in txn: borrowing some Transaction & ~Copyable
    ) throws -> DeliveryCheckpoint {
        try store.get(DeliveryCheckpoint.key(direction, of: region), in: txn)
            ?? DeliveryCheckpoint(timeline: .founding, number: 0)
    }
}

extension Transition {
    /// Starts a new pairing's counter at the time. A region that was removed only here still has the counter of the
    /// earlier pairing, and a lower one would look like a revert.
    mutating func startCheckpoints(to region: String, in txn: inout WriteTransaction) throws {
        guard mutation.level >= .v0_12 else { return }
        let checkpoint = DeliveryCheckpoint(
            timeline: try store.timeline(in: txn).id, number: UInt64(clamping: mutation.at.millisecondsSince1970))
        try save(checkpoint, .sent, of: region, in: &txn)
    }

    /// Rewrites the sent checkpoint, whose revision is ``ComparisonQueries/lastDeliveryIndex(to:)``.
    mutating func recordDelivery(to region: String, in txn: inout WriteTransaction) throws {
        let key = DeliveryCheckpoint.key(.sent, of: region)
        guard mutation.level >= .v0_12, let checkpoint = try store.get(key, in: txn) else { return }
        try put(checkpoint, at: key, in: &txn)
    }

    /// Ignores a late checkpoint, which would make the next session suspect a rollback, or miss one.
    mutating func save(
        _ checkpoint: DeliveryCheckpoint, _ direction: DeliveryCheckpoint.Direction, of region: String,
        in txn: inout WriteTransaction
    ) throws {
        _ = try requireRegion(region, in: txn)
        guard try checkpoint.number > store.comparisons.checkpoint(direction, of: region, in: txn).number else {
            return
        }
        try put(checkpoint, at: DeliveryCheckpoint.key(direction, of: region), in: &txn)
    }
}
