internal import ByteCodec
internal import Crypto
internal import Logging
internal import NIOCore
internal import Raft
internal import RecoveryRules
internal import State

/// A node of a recovered cluster: tells the former members of the recovery, and records what they report.
extension PeerDesk {
    /// How long after a recovery its former members are called. Their addresses may be given to others.
    private static let callDays = 30

    /// Leaves out a recovery that was interrupted after its file was written.
    var recoveries: [MajorityRecovery] {
        let unrecorded = recovery.file.recoveries.filter {
            !recovery.row.recoveries.contains($0) && nodes.contains(where: $0.gaveUp)
        }
        return recovery.row.recoveries + unrecorded
    }

    /// Notes the report of a former member that has dialled this node.
    ///
    /// - Returns: Its notice; nil if the caller is no former member.
    func notice(forCaller peer: NodeID, _ certificate: Certificate, _ note: RecoveryNote?) -> RecoveryNote? {
        guard let made = recovery(thatGaveUp: peer, certificate, timelines: note?.timelines ?? []) else { return nil }
        recovery.dialledAt[peer] = .now()
        noteReport(note, of: peer, made)
        return notice(of: made)
    }

    private func notice(of made: MajorityRecovery) -> RecoveryNote {
        let claimsPlace = recovery.timeline.role != .superseded && recovery.timeline.rejectedBy == nil
        return RecoveryNote(notice: .init(recovery: made, claimsPlace: claimsPlace))
    }

    private func recovery(thatGaveUp peer: NodeID, _ certificate: Certificate, timelines: [TimelineID])
        -> MajorityRecovery?
    {
        let recoveries = recoveries
        if let record = nodes.first(where: { $0.publicKeys.contains(certificate.publicKeySHA256) }) {
            return record.id == peer ? recoveries.last { $0.gaveUp(record) } : nil
        }
        // A survivor that lagged has missed nodes that joined, and keys that were renewed. Such a caller is still on
        // the timeline that the survivor has left.
        guard !timelines.contains(recovery.timeline.id),
            let made = recoveries.last(where: { timelines.contains($0.timeline) })
        else { return nil }
        let wasRemovedBefore = nodes.contains { $0.id == peer && $0.addedAt < made.time && !made.gaveUp($0) }
        return wasRemovedBefore ? nil : made
    }

    private func noteReport(_ note: RecoveryNote?, of peer: NodeID, _ made: MajorityRecovery) {
        guard let condition = note.map(\.condition) ?? .unknown else { return }
        recovery.reports[peer] = ReturnedMember(node: peer, recoveredAt: made.time, condition: condition)
    }

    /// Moves this node's recoveries and the reports into the log, one command at a time.
    func recordReturnedMembers() {
        let row = recovery.row
        updateRecoveryFile { $0.recoveries.removeAll(where: row.recoveries.contains) }
        recovery.reports = recovery.reports.filter { row.nextStep(after: $0.value) != .ignore }
        let reports = recovery.reports.values.sorted { $0.node < $1.node }
        let open = reports.filter { row.nextStep(after: $0) == .report }
        store.recoveryContact.update {
            let noticedAt = $0.unrecorded?.noticedAt ?? node.clock.now
            $0.unrecorded = open.isEmpty ? nil : ReturnedMembers(members: open, noticedAt: noticedAt)
        }
        if let made = recoveries.first(where: { !row.recoveries.contains($0) }) {
            proposeIfPossible(.recordRecovery(made))
        } else if let report = reports.first {
            proposeIfPossible(.recordReturn(report))
        }
    }

    /// Asks the former members for their condition every few seconds, since they may not dial this cluster: the survivor
    /// may have moved, or either side may have removed it.
    func callFormerMembers() {
        let active = nodes.filter { $0.state == .active }
        guard node.board.facts.role == .leader, !recovery.isCalling, let made = recoveries.last,
            recovery.timeline.role != .superseded, node.clock.now < made.time.adding(days: Self.callDays)
        else { return }
        var call = notice(of: made)
        // Only the node at the survivor's old address binds a majority while the survivor is a member, so that a
        // rehearsal on a clone of it supersedes nobody.
        call.notice?.isProvisional = active.contains { $0.id == made.survivor }
        call.isCall = true
        let called = nodes.filter { record in
            made.gaveUp(record) && !isDialling(record.id) && !active.contains { $0.peerAddress == record.peerAddress }
        }
        var quietLogger = logger
        quietLogger.logLevel = .error
        recovery.isCalling = true
        node.eventLoop.makeFutureWithTask {
            [note = call.encoded, identity = shownIdentity, version = configuration.version, quietLogger] in
            try await PeerProbe.exchange(note, with: called, identity: identity, version: version, logger: quietLogger)
        }.assumeIsolated().whenComplete { [self] result in
            recovery.isCalling = false
            // Error ignored: the next round calls again.
            for (peer, note) in (try? result.get()) ?? [:] where !isDialling(peer) {
                noteReport(RecoveryNote(received: note), of: peer, made)
            }
        }
    }

    /// The hellos of such a node are newer than its answer to a call.
    private func isDialling(_ peer: NodeID) -> Bool {
        recovery.dialledAt[peer].map { .now() - $0 < .seconds(5) } == true
    }
}
