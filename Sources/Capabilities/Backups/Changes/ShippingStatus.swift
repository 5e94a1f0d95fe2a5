internal import Keyring
internal import Node
internal import Seals
internal import State
internal import Synchronization

/// What the leader's ``LogShipper``, ``LagMonitor`` and ``SnapshotTask`` know of each other's work. Thread-safe.
///
/// None of it is replicated, since a record of shipping would itself be a change to ship. A new leader reads it from
/// the store.
final class ShippingStatus: Sendable {
    struct State {
        /// Nil while no changes are to be shipped.
        var schedule: SnapshotName?
        /// The newest verified snapshot.
        var newestBase: BaseName?
        /// The stored segments continue every state in this range of log indexes up to its end. Nil while the content
        /// of the store is unknown.
        var chain: ClosedRange<UInt64>?
        /// The base of a saved snapshot, with its content, until the store has accepted it.
        var pendingBase: (name: BaseName, content: [UInt8])?
        /// The newest keyring in the store.
        var lastKeyring: KeyringVersion?
        var failure: String?
        /// Set when the store may have lost a file, so that the shipper lists it again.
        var isStoreChanged = false

        /// Whether a listing that is newer than this state lacks a file that a restore of the present needs.
        func hasLostFiles(in series: BackupSeries, listing: [(name: String, byteCount: Int)]) -> Bool {
            guard let chain, let base = newestBase, base.index >= chain.lowerBound else { return false }
            let snapshot = listing.filter { $0.name == series.schedule.fileName(at: base.savedAt) }
            return snapshot.isEmpty || !series.damagedSnapshots(in: snapshot).isEmpty
                || !series.bases.contains(base)
                || series.chain(after: base.index).last?.lastIndex ?? base.index < chain.upperBound
                || lastKeyring != nil && !series.keyrings.contains { $0.keys == lastKeyring }
        }

        mutating func recordBase(_ base: BaseName) {
            if newestBase.map({ ($0.index, $0.time) < (base.index, base.time) }) ?? true { newestBase = base }
            if pendingBase?.name == base { pendingBase = nil }
        }
    }

    private let state = Mutex(State())
    /// The last report of any leader, from which this node continues if it becomes the leader.
    let lastReportedProgress = Mutex<BackupProgress?>(nil)

    var current: State { state.withLock { $0 } }

    /// Changes the state of a schedule, and forgets that of any other.
    func update(_ schedule: SnapshotName, _ change: (inout State) -> Void) {
        state.withLock { state in
            if state.schedule != schedule { state = State(schedule: schedule) }
            change(&state)
        }
    }

    func storeDidChange() { state.withLock { $0.isStoreChanged = $0.schedule != nil } }

    func reset() { state.withLock { $0 = State() } }

    /// Whether a snapshot is due ahead of the schedule.
    func needsSnapshot(_ backups: BackupRecord, keys: KeyringVersion) -> Bool {
        let state = current
        guard let chain = state.chain, state.pendingBase == nil, state.failure == nil else { return false }
        guard let base = state.newestBase, base.index >= chain.lowerBound else { return true }
        guard base.savedAt >= backups.saveProgress.lastSuccessAt ?? base.savedAt else { return true }
        // Release 0.10.0 stored bases without the size by which a listing shows that a snapshot is cut.
        if base.snapshotByteCount == nil { return true }
        // A key rotation counts when it ends, so that the snapshot has none of the old keys.
        return base.keys.terms.lowerBound != keys.terms.lowerBound || base.keys.seals != keys.seals
            || backups.drillProgress.failure.map { $0.at > base.time } == true
    }
}

extension BackupRecord {
    /// Whether the leader ships changes.
    var isShipping: Bool { schedule?.isContinuous == true }
}

extension BackupQueries {
    /// Returns the seals of all nodes. The replicated record decides, since a node's file follows a removal later.
    func seals(on node: ClusterMember) throws -> [Seal] {
        let record = try SealRecord.current(in: store)
        let isReported = record.ownSealsByNode[node.node.id] != nil
        return record.allSeals + (isReported ? [] : store.keyring.seals.filter { !$0.label.isShared })
    }
}
