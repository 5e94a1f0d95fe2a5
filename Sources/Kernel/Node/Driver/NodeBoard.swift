package import Raft
package import State
internal import Synchronization

/// What a node is at the moment, for threads other than the driver's: a copy, a moment old.
///
/// Safe from any thread.
package final class NodeBoard: Sendable {
    package struct Facts: Sendable {
        package var role: Role = .follower
        package var term = Term.zero
        package var leader: NodeID?
        package var membership = MembershipRecord(index: .zero, membership: .none)
        package var commit = LogIndex.zero
        package var applied = LogIndex.zero
        package var lastIndex = LogIndex.zero
    }

    package let commitTimes = CommitTimeRecorder()
    let barrierProbe = BarrierProbe()

    private let state = Mutex(Facts())
    private let shipping = Mutex<BackupProgress?>(nil)
    private let readable = Atomic<Bool>(false)
    private let currentAsOfNanoseconds = Atomic<UInt64>(0)
    private let level = Atomic<UInt16>(FeatureLevel.v0_1.rawValue)

    /// See `RaftCore.isReadable`.
    package internal(set) var isReadableNow: Bool {
        get { readable.load(ordering: .acquiring) }
        set { readable.store(newValue, ordering: .releasing) }
    }
    /// Everything acknowledged before this moment of ``BootClock`` has been applied here. Nil when that is not known of any.
    var currentAsOf: Instant? {
        get {
            let nanoseconds = currentAsOfNanoseconds.load(ordering: .relaxed)
            return nanoseconds == 0 ? nil : Instant(nanoseconds: nanoseconds)
        }
        set { currentAsOfNanoseconds.store(newValue?.nanoseconds ?? 0, ordering: .relaxed) }
    }
    /// What every member knows, as far as it is committed here. It never falls.
    package var featureLevel: FeatureLevel { FeatureLevel(rawValue: level.load(ordering: .relaxed)) }
    /// Set while this node ships the log to a backup. Peers get it with the node's status.
    package var backupProgress: BackupProgress? {
        get { shipping.withLock { $0 } }
        set { shipping.withLock { $0 = newValue } }
    }

    package var facts: Facts { state.withLock { $0 } }

    func update(from core: RaftCore) {
        level.store(core.committedMembership.membership.featureLevel, ordering: .relaxed)
        state.withLock {
            $0.role = core.role
            $0.term = core.term
            $0.leader = core.leader
            $0.membership = core.committedMembership
            $0.commit = core.commit
            $0.lastIndex = core.lastEntry.index
        }
    }

    func applied(_ applied: LogIndex, commit: LogIndex) {
        state.withLock {
            $0.applied = applied
            $0.commit = commit
        }
    }
}
