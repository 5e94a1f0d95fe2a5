internal import ByteCodec
package import LMDB
internal import ParameterStore
internal import Secrets
package import State

/// Records that an item's last change was its recovery from a replica, and not a client's. Another region's replica
/// may then still replace it, if that is newer. Sealed, in the table `regions`, while any ``ResumeHold`` exists.
struct RecoveryMark {
    /// The log index of the recovery. The mark is void once the item has another change index.
    var changeIndex: UInt64
    /// The position that the replica held.
    var position: TimelinePosition
}

extension RecoveryMark: RegionRow {
    static let prefix: [UInt8] = [55]

    static func key(of resourceNumber: UInt64) -> RowKey<Self> { makeKey { $0.write(resourceNumber) } }

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(changeIndex: try reader.number(), position: try reader.timelinePosition())
    }

    func write(to bytes: inout [UInt8]) {
        bytes.write(changeIndex)
        bytes.write(position)
    }
}

extension ClusterTimeline {
    /// The last index that this timeline shares with another. One that is no ancestor is taken to be a sibling, such as
    /// a successor that was lost before it saved a backup.
    package func forkIndex(from other: TimelineID) -> UInt64 {
        (ancestors.first { $0.timeline == other } ?? parent)?.index ?? 0
    }
}

/// What a restored cluster has under the name of another region's replica.
package enum RestoredItemState: Equatable {
    case absent
    /// A primary as the backup had it, or as it was recovered from a replica at that position.
    case replaceable(recoveredAt: TimelinePosition?)
    /// An item that was changed since the restore, or whose primary is in another region.
    case protected
}

extension RecoveryQueries {
    /// - Parameter position: The replica's. A change here counts from the fork of its timeline, which may be several
    ///   restores ago.
    package func restoredState(
        of resource: ReplicatedResource, forReplicaAt position: TimelinePosition,
        in txn: borrowing some Transaction & ~Copyable
    ) throws
        -> RestoredItemState
    {
        guard let (number, changeIndex) = try lastChange(of: resource, in: txn) else { return .absent }
        guard try store.replicas.replication(of: number, in: txn)?.primaryRegion == nil else { return .protected }
        if let mark = try store.get(RecoveryMark.key(of: number), in: txn), mark.changeIndex == changeIndex {
            return .replaceable(recoveredAt: mark.position == .unknown ? nil : mark.position)
        }
        guard changeIndex <= (try lastIndex(precedingReplicaAt: position, in: txn)) else { return .protected }
        return .replaceable(recoveredAt: nil)
    }

    /// Returns the last entry here whose change a replica at that position may replace. That is the fork, or after
    /// `conclave cluster recover` also the survivor's uncommitted entries, as far as the replica has got.
    package func lastIndex(
        precedingReplicaAt position: TimelinePosition, in txn: borrowing some Transaction & ~Copyable
    ) throws -> UInt64 {
        let fork = try store.timeline(in: txn).forkIndex(from: position.timeline)
        guard let record = try store.recoveryRecord(in: txn), record.committedIndex == fork,
            let end = record.uncommittedEnd, end.timeline == position.timeline, position.index != .max
        else { return fork }
        return max(fork, min(end.index, position.index))
    }

    /// Finds the item with the resource's name, whatever its suffix.
    package func lastChange(of resource: ReplicatedResource, in txn: borrowing some Transaction & ~Copyable) throws
        -> (number: UInt64, changeIndex: UInt64)?
    {
        switch resource {
        case .secret(let key, _): try store.secrets.record(key, in: txn).map { ($0.number, $0.changeIndex) }
        case .parameter(let id, _): try store.parameters.lastChange(ofParameter: id, in: txn)
        }
    }

    /// The number of items that the unfinished resume has recovered, which shows its progress.
    package func recoveredItemCount() throws -> Int {
        try store.environment.read { try store.count(RecoveryMark.all, in: $0) }
    }
}
