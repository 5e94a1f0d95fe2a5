internal import Keyring
internal import Node
internal import Seals
internal import State
internal import Synchronization

/// What the leader's ``LogShipper`` and ``SnapshotTask`` know of each other's work. Thread-safe.
///
/// None of it is replicated, since a record of shipping would itself be a change to ship. A new leader reads it from
/// the store.
final class ShippingStatus: Sendable {
    private struct Facts {
        var schedule: SnapshotName?
        var newestBase: BaseName?
        var chainStart: UInt64?
    }

    private let facts = Mutex(Facts())

    /// - Parameter base: A verified snapshot.
    func recordBase(_ base: BaseName, of schedule: SnapshotName) {
        update(schedule) {
            if $0.newestBase.map({ ($0.index, $0.time) < (base.index, base.time) }) ?? true { $0.newestBase = base }
        }
    }

    /// - Parameter index: The shipped segments continue every snapshot from this log index on.
    func recordChainStart(_ index: UInt64, of schedule: SnapshotName) { update(schedule) { $0.chainStart = index } }

    /// Forgets everything, until the store has been read again.
    func reset() { facts.withLock { $0 = Facts() } }

    func newestBase(of schedule: SnapshotName) -> BaseName? {
        facts.withLock { $0.schedule == schedule ? $0.newestBase : nil }
    }

    /// Whether a snapshot is due ahead of the schedule. False while the state of the store is unknown.
    func needsSnapshot(_ backups: BackupRecord, keys: KeyringVersion) -> Bool {
        let facts = facts.withLock { $0 }
        guard let chainStart = facts.chainStart else { return false }
        guard let base = facts.newestBase, base.index >= chainStart else { return true }
        // A key rotation counts when it ends, so that the snapshot has none of the old keys.
        return base.keys.terms.lowerBound != keys.terms.lowerBound || base.keys.seals != keys.seals
            || backups.drillProgress.failure.map { $0.at > base.time } == true
    }

    private func update(_ schedule: SnapshotName, _ change: (inout Facts) -> Void) {
        facts.withLock { facts in
            if facts.schedule != schedule { facts = Facts(schedule: schedule) }
            change(&facts)
        }
    }
}

extension StateStore {
    /// Whether the leader ships changes. That needs a level at which a recovery starts a new timeline.
    func isShipping(_ backups: BackupRecord) throws -> Bool {
        try backups.schedule?.isContinuous == true && level() >= .v0_10
    }

    /// Returns the seals of all nodes. The replicated record decides, since a node's file follows a removal later.
    func backupSeals(on node: ClusterMember) throws -> [Seal] {
        let record = try seals()
        let isReported = record.ownSealsByNode[node.node.id] != nil
        return record.allSeals + (isReported ? [] : keyring.seals.filter { !$0.label.isShared })
    }
}
