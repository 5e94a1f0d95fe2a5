internal import ByteCodec
internal import ClusterIdentity
internal import Crypto
internal import Logging
internal import NIOCore
internal import PeerLinks
internal import Raft
internal import RecoveryRules
internal import State

/// What a ``PeerDesk`` knows of the recoveries that have split its cluster (regions.md R34).
struct RecoveryState {
    var file: RecoveryFile
    /// The next two are copies of the state, at most a beat old, so that a handshake reads no disk.
    var row: FormerMembersRow
    var timeline: ClusterTimeline
    var dismissal = DismissalState()
    /// The reports of former members that the log lacks.
    var reports: [NodeID: ReturnedMember] = [:]
    /// When each former member last dialled this node.
    var dialledAt: [NodeID: NIODeadline] = [:]
    var isProposing = false
    var isCalling = false

    /// Raises the fence at once, since the node must not answer a client before its first beat.
    init(_ settings: NodeSettings, _ store: StateStore) throws {
        file = try RecoveryFile.read(for: settings)
        row = try store.formerMembers()
        if let stored = file.dismissal, stored.notice.claimsPlace {
            store.servingCache.isFenced =
                !stored.isOverruled && !row.steppedDownFor.contains(stored.notice.recovery.time)
            store.recoveryContact.update { $0.claimedAt = .now }
        }
        timeline = try store.timeline()
    }
}

/// The parts of a recovery that its two sides share. `PeerDesk+Dismissal` is the side of the former members, and
/// `PeerDesk+ReturnedMembers` that of the recovered cluster.
extension PeerDesk {
    /// The note of this node's hellos.
    var recoveryNote: RecoveryNote {
        let timelines = recovery.timeline.ancestors.map(\.timeline) + [recovery.timeline.id]
        return RecoveryNote(
            timelines: admission.generation > 0 ? timelines.suffix(RecoveryNote.timelinesMax) : [],
            condition: conditionToReport)
    }

    /// Returns the note with which to refuse a caller from the other side of a recovery; nil for any other caller.
    func refusalNote(for peer: NodeID, _ certificate: Certificate, note bytes: [UInt8]) -> [UInt8]? {
        let note = RecoveryNote(received: bytes)
        guard let note, note.isCall else { return notice(forCaller: peer, certificate, note)?.encoded }
        // The caller gains nothing by this, since a member could send any log entry.
        if let notice = note.notice, standing(of: peer, certificate) == .member { receive(notice, from: peer) }
        var answer = recoveryNote
        if recovery.file.dismissal == nil {
            let isSuperseded = recovery.timeline.role == .superseded
            answer.condition = isSuperseded ? .superseded : node.passesBarrier ? .serving : .alone
        }
        return answer.encoded
    }

    /// Called with each beat.
    func followRecoveries() {
        do {
            (recovery.row, recovery.timeline) = (try store.formerMembers(), try store.timeline())
        } catch {
            return logger.error("the record of recoveries cannot be read", metadata: ["error": "\(error)"])
        }
        followRemoval()
        followDismissal()
        recordReturnedMembers()
    }

    /// Does nothing while the log cannot take the command, or another one is open. The next beat asks again.
    func proposeIfPossible(_ command: ReturnedMembersCommand) {
        guard !recovery.isProposing, node.board.featureLevel >= command.level, node.passesBarrier else { return }
        recovery.isProposing = true
        let task = PeriodicTask("record the effects of a recovery", store, logger)
        node.eventLoop.makeFutureWithTask { [node] in
            await task.runOnce { try await node.handle.proposeAndWait(Command(command)).throwIfRefused() }
        }.assumeIsolated().whenComplete { [self] _ in recovery.isProposing = false }
    }

    /// Goes on without the file if that cannot be written, since the recovered cluster repeats its notice.
    func updateRecoveryFile(_ change: (inout RecoveryFile) -> Void) {
        let before = recovery.file
        change(&recovery.file)
        guard recovery.file != before else { return }
        do { try recovery.file.write(for: configuration.node) } catch {
            logger.error("the notice of a recovery cannot be stored", metadata: ["error": "\(error)"])
        }
    }
}
