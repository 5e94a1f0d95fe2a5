internal import Glibc
internal import Keyring
internal import LMDB
internal import Logging
internal import Raft
internal import State
internal import WriteAheadLog

/// Puts together what a node's log and its state hold (`spec/raft.md` §2.7).
///
/// Term, vote and entries are the log's; what was applied is the state's. The core checks that the two fit.
///
/// - Parameters:
///   - founding: In force when the log knows no membership at or before its beginning.
///   - applied: The state's position. It is durable.
func recoveredState(_ log: RecoveredLog, applied: LogIndex, founding: Membership) -> RecoveredState {
    var state = RecoveredState()
    state.hardState = log.hardState
    state.compactedThrough = log.compactedThrough
    state.termRuns = log.termRuns
    state.lastIndex = log.lastIndex
    state.memberships = log.memberships
    if log.memberships.first.map({ $0.index > log.compactedThrough.index }) ?? true {
        // What a node was founded with is in no entry.
        state.memberships.insert(MembershipRecord(index: .zero, membership: founding), at: 0)
    }
    state.commit = max(log.commit, applied)
    state.applied = applied
    state.stateDurable = applied
    state.isDamaged = log.isDamaged
    return state
}

/// The log of a node, opened, brought into line with the state, and not yet driven.
///
/// Sendable: made by one thread, and taken by the one that starts the log thread.
final class OpenedLog: @unchecked Sendable {
    let state: RecoveredState
    let wasRewritten: Bool
    private var log: WriteAheadLog<PosixLogDirectory>?

    /// - Throws: ``NodeProblem``, `LogProblem`, `FileFault`, ``StateDamage``, ``StoreError``, `LMDBError`.
    init(_ settings: NodeSettings, store: StateStore, logger: Logger) throws {
        // What this process reads now must survive the machine before the log below it may go.
        try store.environment.synchronize()
        let position = try store.committedPosition()
        var applied = EntryID(term: Term(position.term), index: LogIndex(position.index))
        let appliedState = applied == .zero ? nil : SnapshotMeta(ofStateAt: applied, membership: try Self.membership(in: store, settings))
        let (log, recovered) = try Self.open(settings, appliedState: appliedState)
        wasRewritten = recovered.wasRewritten
        if wasRewritten { logger.error("the log was damaged, and its applied entries are replaced by the state; check the disk", metadata: ["last": "\(applied)"]) }
        if let boundary = recovered.boundary, applied.index < boundary.last.index,
            case let path = SnapshotDepot.stagedPath(of: boundary.image, in: settings.snapshotDirectory), access(path, F_OK) == 0
        {
            // The log was already replaced by this image when the process ended.
            logger.notice("finishing the installation of a snapshot", metadata: ["last": "\(boundary.last)"])
            do { try store.installFromPeer(snapshot: path) } catch let error as SnapshotError {
                throw StateDamage(cause: "'\(path)', which was to replace it, cannot be installed (\(error))")
            }
            applied = boundary.last
        }
        guard recovered.reaches(stateAt: applied.index, keyring: store.keyring) else {
            let what = applied.index == .zero ? "it is missing or empty" : "it ends at entry \(applied.index)"
            throw StateDamage(cause: "\(what), and the log no longer has the entries that follow")
        }
        guard recovered.fits(stateAt: applied) else {
            throw NodeProblem(
                description: "the log in '\(settings.logDirectory)' ends at entry \(recovered.lastIndex) and lacks entry \(applied.index), which the state "
                    + "already has: part of the data directory is missing or older than the rest" + (recovered.damage.map { "; \($0)" } ?? "")
                    + "; restore the log, or remove the node from the cluster and let it join again with an empty data directory")
        }
        if recovered.wasTorn { logger.notice("a crash cut the last write to the log short; it had not been confirmed to anybody and is removed") }
        if recovered.isDamaged { logger.error("the log is damaged; this node fetches the entries from the others and does not vote until it has them") }
        state = recoveredState(recovered, applied: applied.index, founding: settings.founding)
        if let newest = state.memberships.last, newest.membership.featureLevel > settings.raft.featureLevelMax {
            throw NodeProblem(description: Self.newerLevel)
        }
        self.log = log
    }

    static let newerLevel =
        "the cluster was upgraded to a newer release than this program, and cannot be rolled back; start the release that the other nodes run"

    private static func membership(in store: StateStore, _ settings: NodeSettings) throws -> MembershipRecord {
        guard let row = try store.committedMembership() else { return MembershipRecord(index: .zero, membership: settings.founding) }
        guard let membership = Membership(encoded: row.encoded) else { throw StateDamage(cause: "its membership cannot be read") }
        return MembershipRecord(index: LogIndex(row.index), membership: membership)
    }

    /// - Parameter appliedState: May replace damaged entries. Without it, the log ends at the first damage.
    static func open(_ settings: NodeSettings, appliedState: SnapshotMeta? = nil) throws -> (log: WriteAheadLog<PosixLogDirectory>, recovered: RecoveredLog) {
        var logSettings = LogSettings()
        logSettings.segmentByteCount = settings.segmentByteCount
        return try WriteAheadLog.open(
            try directory(settings.logDirectory), identity: LogIdentity(cluster: settings.clusterTag, node: settings.id.raw),
            settings: logSettings, appliedState: appliedState, nonces: { UInt64.random(in: .min ... .max) })
    }

    private static func directory(_ path: String) throws(NodeProblem) -> PosixLogDirectory {
        do throws(FileFault) {
            return try PosixLogDirectory(path: path)
        } catch {
            throw NodeProblem(description: "the log in '\(path)' cannot be opened (\(error)); restore the directory, then start the node again")
        }
    }

    /// Hands the log over, once.
    func take() -> WriteAheadLog<PosixLogDirectory> {
        guard let log else { preconditionFailure("the log is handed over once") }
        self.log = nil
        return log
    }
}

extension RecoveredLog {
    /// Whether the entries behind a state's last one can be applied. After a key rotation the first entries may still be there, but not their keys.
    func reaches(stateAt applied: LogIndex, keyring: Keyring) -> Bool {
        applied >= compactedThrough.index && (applied > .zero || lastIndex == .zero || keyring.terms.lowerBound == 1)
    }
}
