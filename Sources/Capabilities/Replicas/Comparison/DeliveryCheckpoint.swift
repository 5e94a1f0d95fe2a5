package import ByteCodec
internal import KMS
internal import LMDB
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

    /// Returns the first entry of a comparison after a rollback. It is a loss if the region follows KMS keys of this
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
