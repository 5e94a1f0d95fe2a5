package import LMDB
package import State

/// The sender of a copy, as the receiver's `apply` sees it.
package struct CopySource {
    package let region: String
    let header: CopyHeader?
    /// The position that the replica has once it has stored the copy.
    let position: TimelinePosition
    /// Whether the local replica follows the sender's region, and holds changes from which the sender may not descend.
    /// What it holds must then stay recoverable (regions.md R11, R20).
    package fileprivate(set) var hasDiverged = false

    /// Whether the sender is known to have had all that the local resource holds.
    package func descends(from replication: SecretReplication?) -> Bool {
        guard header != nil, let replication, replication.isReplica(of: region) else { return false }
        return !hasDiverged && !replication.hasJustRejoined && replication.retainedUpToValueNumber == nil
    }
}

extension TimelinePosition {
    /// The position of a replica that has never stored one. No restored cluster descends from it.
    package static let unknown = TimelinePosition(timeline: .founding, index: .max)
}

/// Decides whether a primary descends from what its replica holds.
extension Transition {
    /// - Parameter replication: That of the local instance of the copy's resource, if there is one.
    package func copySource(
        in region: String, header: CopyHeader?, over replication: SecretReplication?, _ txn: borrowing WriteTransaction
    ) throws -> CopySource {
        guard mutation.level >= .v0_11 else { return CopySource(region: region, header: nil, position: .unknown) }
        var source = CopySource(region: region, header: header, position: try position(of: region, header, in: txn))
        guard let origin = replication?.origin, origin.region == region else { return source }
        let held = origin.position
        if held.timeline == source.position.timeline {
            source.hasDiverged = held.index != .max && held.index > source.position.index
        } else {
            source.hasDiverged =
                try header == nil || store.replicas.timeline(ofRegion: region, in: txn)?.includes(held) != true
        }
        return source
    }

    /// A copy without a header names no timeline. But a restore removes all nodes of the original, so the region's
    /// last removal of a node serves as the timeline's ID.
    private func position(of region: String, _ header: CopyHeader?, in txn: borrowing WriteTransaction) throws
        -> TimelinePosition
    {
        if let header { return header.position }
        let removal = try requireRegion(region, in: txn).members.lastRemovalAt.millisecondsSince1970
        return TimelinePosition(timeline: TimelineID(rawValue: UInt64(bitPattern: removal)), index: .max)
    }

    /// Stores the position of a copy that may change only part of the replica, such as its policy. A replica that has
    /// diverged keeps its position until a complete copy arrives.
    package mutating func advancePosition(
        of resource: LocalResource, _ replication: inout SecretReplication?, to source: CopySource,
        in txn: inout WriteTransaction
    ) throws {
        guard var origin = replication?.origin, origin.region == source.region, !source.hasDiverged,
            origin.position != source.position
        else { return }
        origin.position = source.position
        replication = .replica(origin)
        try save(.replica(origin), of: resource, in: &txn)
    }
}
