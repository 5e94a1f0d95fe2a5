internal import Logging
internal import NIOCore
internal import PeerLinks
internal import Raft
internal import RecoveryRules
internal import State

/// What this process has found out since a peer told it that it is no member.
struct DismissalState {
    /// A peer's word that this node was removed, which its own state does not confirm.
    struct Removal {
        let peer: NodeID
        let heardAt = NIODeadline.now()
        var isChecking = false
        var hasMajority = false
    }

    var removal: Removal?
    /// When this process first heard the stored notice. A node never exits on the file alone.
    var heardAt: NIODeadline?
    /// The latest comparison with the survivor's log, and this node's last entry at that time.
    var comparison: (last: EntryID, changes: OwnChanges)?
    var isComparing = false
    var isConfirming = false
}

/// A node that a recovery gave up: gathers the `FormerMemberFacts`, and carries out their step.
extension PeerDesk {
    /// How long a node with nothing to rescue waits for the other former members.
    private static let dismissalWait = TimeAmount.seconds(10)
    /// How long a removed node looks for a majority, and how long if it is linked with one that may yet elect a leader.
    private static let removalWait = (alone: TimeAmount.seconds(5), linked: TimeAmount.seconds(20))

    /// Handles the refusal of a peer that this node has dialled, and knows as a member.
    func refused(by peer: NodeID, _ end: LinkEnd, note: [UInt8]) {
        if end == .givenUp, let notice = RecoveryNote(received: note)?.notice { return receive(notice, from: peer) }
        guard end == .removed else { return }
        // The survivor repeats this word if an earlier release made the recovery. Any
        // other peer's word is about a later removal.
        if peer == recovery.file.dismissal?.notice.recovery.survivor {
            return store.recoveryContact.update { $0.claimedAt = .now }
        }
        if recovery.dismissal.removal == nil { recovery.dismissal.removal = .init(peer: peer) }
        followRemoval()
    }

    func receive(_ notice: RecoveryNote.Notice, from peer: NodeID) {
        guard !nodes.contains(where: { $0.id == peer && $0.state != .active }) else { return }
        // A node that knows of the removals is on the recovered side.
        guard !nodes.contains(where: notice.recovery.gaveUp), !isOfClone(notice.recovery) else { return }
        if notice.claimsPlace { store.recoveryContact.update { $0.claimedAt = .now } }
        if notice.isProvisional {
            guard notice.claimsPlace, recovery.file.dismissal?.notice.claimsPlace != true, !node.passesBarrier else {
                return
            }
            updateRecoveryFile { $0.dismissal = .init(notice: notice, informant: peer) }
            recovery.dismissal.comparison = nil
            return followDismissal()
        }
        if recovery.file.dismissal?.notice.recovery.time == notice.recovery.time {
            updateRecoveryFile { $0.dismissal?.notice = notice }
        } else {
            guard replacesStoredNotice(notice) else { return }
            updateRecoveryFile { $0.dismissal = .init(notice: notice, informant: peer) }
            (recovery.dismissal.heardAt, recovery.dismissal.comparison) = (nil, nil)
        }
        if recovery.dismissal.heardAt == nil {
            recovery.dismissal.heardAt = .now()
            logger.warning(
                "a recovery gave this node up; keep its data, and run 'conclave status'",
                metadata: ["survivor": "\(notice.recovery.survivor)"])
        }
        followDismissal()
    }

    /// A survivor that is still linked was cloned, or its link has not timed out yet. If it answers, the recovery is
    /// rejected for good, so that it does not count while the real node restarts.
    private func isOfClone(_ made: MajorityRecovery) -> Bool {
        if recovery.file.clonedRecoveries.contains(made.time) { return true }
        guard transport.statistics()[made.survivor]?.isUp == true else { return false }
        sendRequest(made.survivor, .findings, ByteBuffer()).assumeIsolated().whenSuccess { [self] _ in
            guard !recovery.file.clonedRecoveries.contains(made.time) else { return }
            logger.warning("a recovery of a clone is ignored", metadata: ["node": "\(made.survivor)"])
            updateRecoveryFile {
                $0.clonedRecoveries = ($0.clonedRecoveries + [made.time]).suffix(FormerMembersRow.countMax)
            }
        }
        return true
    }

    /// Of two recoveries, the node follows the one that can still supersede its cluster.
    private func replacesStoredNotice(_ notice: RecoveryNote.Notice) -> Bool {
        guard let facts = dismissalFacts else { return true }
        return notice.claimsPlace && !recovery.row.steppedDownFor.contains(notice.recovery.time)
            && (facts.notice == .givenUpByInactiveCluster || facts.progress == .overruled
                || recovery.file.dismissal?.notice.isProvisional == true && facts.quorum != .proven)
    }

    // MARK: After a recovery

    private var dismissalFacts: FormerMemberFacts? {
        guard let stored = recovery.file.dismissal else { return nil }
        let hasFollowed = stored.isOverruled || recovery.row.steppedDownFor.contains(stored.notice.recovery.time)
        let hasMajority = stored.notice.claimsPlace && !hasFollowed ? stored.hasMajority : node.passesBarrier
        let comparison = recovery.dismissal.comparison
        return FormerMemberFacts(
            notice: stored.notice.claimsPlace ? .givenUp : .givenUpByInactiveCluster,
            progress: !hasFollowed ? .none : recovery.timeline.role == .superseded ? .steppedDown : .overruled,
            quorum: hasMajority ? .proven : isLinkedWithMajority ? .linked : .none,
            mayHaveOwnChanges: stored.firstOwnChangeAt != nil || comparison?.changes != OwnChanges.none,
            hasWaited: comparison?.last == node.lastEntry
                && recovery.dismissal.heardAt.map { .now() - $0 >= Self.dismissalWait } == true)
    }

    /// A node reports that it is alone only once it has compared its log, and not while it confirms a majority.
    var conditionToReport: FormerMemberCondition? {
        let condition = dismissalFacts?.condition
        // A node that was recovered for its rescue is a majority of one, but may lack what other former members have.
        if condition == .superseded,
            let survivor = nodes.first(where: { $0.id == recovery.file.dismissal?.notice.recovery.survivor }),
            recoveries.contains(where: { $0.gaveUp(survivor) })
        {
            return .alone
        }
        let isCompared = recovery.dismissal.comparison != nil || recovery.file.dismissal?.firstOwnChangeAt != nil
        return condition == .alone && (!isCompared || node.passesBarrier) ? nil : condition
    }

    func followDismissal() {
        guard let survivor = recovery.file.dismissal?.notice.recovery.survivor else { return }
        if store.recoveryContact.facts.isOverruleRequested || dismissalFacts?.progress == .overruled {
            updateRecoveryFile { $0.dismissal?.isOverruled = true }
        }
        guard let facts = dismissalFacts, let stored = recovery.file.dismissal else { return }
        let step = facts.nextStep
        store.recoveryContact.update {
            $0.survivor = step != .carryOn || facts.progress == .steppedDown && !stored.isOverruled ? survivor : nil
            $0.departedNode = survivor
            $0.hasMajority = facts.condition == .superseded
            $0.firstOwnChangeAt = stored.firstOwnChangeAt
        }
        store.servingCache.isFenced = step != .carryOn
        if stored.isOverruled { store.recoveryContact.update { $0.isOverruleRequested = false } }
        if facts.progress != .overruled { compareLog(with: stored) }
        switch step {
        case .carryOn: break
        case .wait: confirmMajority(for: stored)
        case .stepDown: proposeIfPossible(.stepDown(recoveredAt: stored.notice.recovery.time))
        case .exit:
            ended(
                "node \(node.id) was removed from the cluster by a recovery, whose survivor, node \(survivor), had all "
                    + "its changes; to come back, join again with an empty data directory")
        }
    }

    /// Catches up first, since a node that lags may have been told by one that was removed meanwhile, and then stolen.
    private func confirmMajority(for stored: RecoveryFile.Dismissal) {
        guard node.passesBarrier, !recovery.dismissal.isConfirming else { return }
        recovery.dismissal.isConfirming = true
        node.eventLoop.makeFutureWithTask { [node, store] in
            try await node.handle.catchUp()
            return try store.node(stored.informant)?.state ?? .active == .active
        }.assumeIsolated().whenComplete { [self] result in
            recovery.dismissal.isConfirming = false
            // Error ignored: the next beat tries again.
            guard let isTrusted = try? result.get(), recovery.file.dismissal?.notice == stored.notice else { return }
            if isTrusted, !stored.notice.isProvisional {
                return updateRecoveryFile { $0.dismissal?.hasMajority = true }
            }
            // The informant's next notice may come before the next beat.
            refreshRegistryIfRunning()
            recovery.dismissal.heardAt = nil
            updateRecoveryFile { $0.dismissal = nil }
            store.recoveryContact.update { ($0.survivor, $0.departedNode, $0.claimedAt) = (nil, nil, nil) }
            store.servingCache.isFenced = false
            logger.warning(
                "a notice of a recovery is ignored, since its sender was removed, or may be a clone",
                metadata: ["node": "\(stored.informant)"])
        }
    }

    /// Repeats the comparison when the log has changed, until it finds a change, or can no longer tell.
    private func compareLog(with stored: RecoveryFile.Dismissal) {
        let (last, previous) = (node.lastEntry, recovery.dismissal.comparison)
        guard stored.firstOwnChangeAt == nil, !recovery.dismissal.isComparing, previous?.last != last,
            previous == nil || node.board.facts.leader == nil || store.servingCache.isFenced
        else { return }
        recovery.dismissal.isComparing = true
        let made = stored.notice.recovery
        node.eventLoop.makeFutureWithTask { [node, store] in
            await node.ownChanges(after: made, through: last.index, in: store)
        }.assumeIsolated().whenSuccess { [self] changes in
            recovery.dismissal.isComparing = false
            guard recovery.file.dismissal?.notice.recovery == made else { return }
            recovery.dismissal.comparison = (last, changes)
            if case .since(let time) = changes { updateRecoveryFile { $0.dismissal?.firstOwnChangeAt = time } }
        }
    }

    private var isLinkedWithMajority: Bool {
        let voters = node.board.facts.membership.membership.allVoters
        let links = transport.statistics()
        return voters.count { $0 == node.id || links[$0]?.isUp == true } > voters.count / 2
    }

    // MARK: After a peer's word of a removal

    /// A peer that was recovered by a release before 0.13.0 cannot tell a recovery from a removal.
    func followRemoval() {
        guard let removal = recovery.dismissal.removal else { return }
        let rejoin = "to come back, join again with an empty data directory"
        if let own = try? store.node(node.id), own.state != .active {
            return ended("node \(node.id) was removed from the cluster; its data may be deleted: \(rejoin)")
        }
        let isLinked = isLinkedWithMajority
        let facts = FormerMemberFacts(
            notice: .removed, progress: .none, quorum: removal.hasMajority ? .proven : isLinked ? .linked : .none,
            mayHaveOwnChanges: true,
            hasWaited: .now() - removal.heardAt >= (isLinked ? Self.removalWait.linked : Self.removalWait.alone))
        switch facts.nextStep {
        case .carryOn, .wait: lookForMajority()
        case .stepDown:
            recovery.dismissal.removal = nil
            // The time of the recovery is unknown, so the survivor's join time is its ID.
            let time = nodes.first { $0.id == removal.peer }?.addedAt ?? Timestamp(millisecondsSince1970: 0)
            let unknown = MajorityRecovery(
                time: time, survivor: removal.peer, timeline: recovery.timeline.id,
                lastEntry: EntryID(term: .zero, index: .zero), commit: .zero)
            receive(.init(recovery: unknown, claimsPlace: true), from: removal.peer)
        case .exit:
            ended(
                "node \(node.id) was removed from the cluster, as node \(removal.peer) says; if that was by 'conclave "
                    + "cluster recover', keep its data, which may have the only copy of some writes; \(rejoin)")
        }
    }

    private func lookForMajority() {
        guard recovery.dismissal.removal?.isChecking == false else { return }
        recovery.dismissal.removal?.isChecking = true
        node.eventLoop.makeFutureWithTask { [node] in try await node.handle.catchUp() }.assumeIsolated().whenComplete {
            [self] result in
            recovery.dismissal.removal?.isChecking = false
            if case .success = result { recovery.dismissal.removal?.hasMajority = true }
        }
    }
}
