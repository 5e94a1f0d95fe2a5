internal import AuditTrail
internal import ClusterIdentity
internal import Crypto
internal import Encodings
internal import Logging
internal import NIOCore
internal import PeerLinks
internal import Raft
internal import State
internal import Synchronization

/// Once a second each node tells every other how it stands, and with it that it alone speaks for itself, and where it is.
extension PeerDesk {
    /// How long a process waits for its predecessor to be forgotten.
    private static let refusalsMax = TimeAmount.seconds(8)
    private static let statusAgeMax = TimeAmount.seconds(5)

    func status() -> NodeStatus {
        var status = NodeStatus(
            node.board.facts, id: node.id, diskFreeByteCount: node.freeByteCount, isDiskLow: node.isDiskLow,
            certificateNotAfter: (extendedCertificate ?? certificate)?.notAfter ?? 0, version: configuration.version,
            stateHashes: hashes.all)
        status.commit = node.commitIndex
        status.isDiskHanging = latest.isDiskHanging.load(ordering: .relaxed) ? true : nil
        status.conflictIndex = conflict?.index
        status.integrity = integrity
        status.visible = node.applier.clientVisibleIndex
        status.backup = node.board.backupProgress
        status.levelMax = configuration.node.raft.featureLevelMax
        status.steadyClock = store.steadyClock.report
        status.upgradeHold = hold.latest
        status.rekeyedThrough = completedRekeyPhaseIndex
        status.authorityThrough = authority.completedPhaseIndex
        status.heard = freshStatuses().map(\.id)
        status.hasPassedProbe = node.passesBarrier
        status.apiCertificate = configuration.apiCertificate()
        let trail = configuration.node.trail
        // In this order: the index says that the rest follows already.
        status.auditSwitchIndex = trail.flatMap { $0.recording.isForcedOn ? nil : $0.recording.appliedSwitchIndex }
        status.audit = trail?.recording.isOn != true ? .off : trail?.isFailing == true ? .failing : .on
        return status
    }

    func view() -> ClusterView {
        ClusterView(
            localStatus: status(), peerStatuses: freshStatuses(), links: transport.statistics().filter { linked[$0.key] != nil },
            waitingReadCount: node.waitingReadCount, clocks: node.clock.reports,
            callers: claims.claimants(at: .now()).filter { linked[$0] != nil })
    }

    /// What the peers said of themselves within the last seconds.
    func freshStatuses() -> [NodeStatus] {
        let now = NIODeadline.now()
        return statuses.values.filter { now - $0.at < Self.statusAgeMax }.map(\.status).sorted { $0.id < $1.id }
    }

    /// Asks all peers. Completes when each has answered or failed to.
    @discardableResult
    func askStatuses() -> EventLoopFuture<Void> {
        EventLoopFuture.andAllComplete(linked.keys.sorted().map(askStatus), on: node.eventLoop)
    }

    func exchangeStatuses() {
        askStatuses()
        updateOutvoted()
        let view = view()
        node.setClusterDiskLow(view.peerStatuses.contains { $0.isDiskLow })
        latest.withLock { $0 = view }
    }

    // MARK: Asking

    /// Claims this node's identity from the peer and says where this node is; the peer answers with its status.
    @discardableResult
    private func askStatus(of peer: NodeID) -> EventLoopFuture<Void> {
        let reach = IdentityClaims.Reach(found: node.foundIndex, kept: node.keptIndex)
        let question = StatusQuestion(claim: claim, reach: reach, address: peerAddress)
        let askedAt = BootClock.now
        let answer = transport.request(to: peer, kind: PeerRequestKind.status.rawValue, body: question.encode(), timeout: Self.requestTimeout)
        let bound = NIOLoopBound(self, eventLoop: node.eventLoop)
        return answer.map { bound.value.heard($0, from: peer, askedAt: askedAt) }
    }

    private func heard(_ reply: PeerReply, from peer: NodeID, askedAt: Instant) {
        if let refusal = IdentityClaims.Refusal(rawValue: reply.status) { return isRefused(refusal, by: peer) }
        guard reply.status == 0 else { return }
        confirmation?.accepted(by: peer)
        guard let status = NodeStatus(decoding: Array(reply.body.readableBytesView)), status.id == peer.raw else { return }
        statuses[peer] = (status, NIODeadline.now())
        mergeUpgradeHold(status.upgradeHold)
        recordPeerClock(from: status, of: peer, requestedAt: askedAt)
        compareState(with: status)
    }

    /// A peer may not have noticed yet that an earlier process of this node is gone: until it has, this one stays aside.
    private func isRefused(_ refusal: IdentityClaims.Refusal, by peer: NodeID) {
        guard refusal == .otherProcess, NIODeadline.now() - startedAt < Self.refusalsMax else { return fatal(refusal.sentence) }
        confirmation?.refused(by: peer)
        let bound = NIOLoopBound(self, eventLoop: node.eventLoop)
        node.eventLoop.scheduleTask(in: .milliseconds(Self.beatMilliseconds)) { bound.value.askStatus(of: peer) }
    }

    func connectionChanged(_ peer: NodeID, isUp: Bool) {
        confirmation?.connectionChanged(to: peer, isUp: isUp, at: .now())
        if isUp {
            askStatus(of: peer)
        } else {
            statuses[peer] = nil
            node.clock.recordPeerTime(nil, of: peer)
            claims.release(peer)
            discardRepairSnapshot(for: peer)
        }
        node.connectionChanged(to: peer, isUp: isUp)
    }

    // MARK: Answering

    func answerStatus(_ body: ByteBuffer, from peer: NodeID) -> PeerReply {
        guard let question = StatusQuestion(decoding: body) else { return PeerReply(status: PeerReply.noAnswer, body: ByteBuffer()) }
        do throws(IdentityClaims.Refusal) {
            try claims.note(question.claim, question.reach, of: peer, at: .now())
        } catch {
            logger.error("a process that claims to be another node is refused", metadata: ["node": "\(peer)", "reason": "\(error)"])
            return PeerReply(status: error.rawValue, body: ByteBuffer())
        }
        if let address = question.address { moves.note(address, of: peer, nodes.first { $0.id == peer }) }
        return PeerReply(status: 0, body: ByteBuffer(bytes: status().encode()))
    }
}

/// The question that every node asks every other once a second: `incarnation | nonce | found | kept | address`, the last as text up to the end, or
/// nothing; the others in 8 bytes each.
struct StatusQuestion: Equatable {
    var claim: IdentityClaims.Claim
    var reach: IdentityClaims.Reach
    /// Where the asking node listens for others.
    var address: NodeAddress?

    func encode() -> ByteBuffer {
        var body = ByteBuffer()
        body.writeInteger(claim.incarnation)
        body.writeInteger(claim.nonce)
        body.writeInteger(reach.found)
        body.writeInteger(reach.kept)
        if let address { body.writeString(address.description) }
        return body
    }

    init(claim: IdentityClaims.Claim, reach: IdentityClaims.Reach, address: NodeAddress?) {
        self.claim = claim
        self.reach = reach
        self.address = address
    }

    /// - Returns: Nil for bytes that are no question.
    init?(decoding body: ByteBuffer) {
        var body = body
        guard let incarnation = body.readInteger(as: UInt64.self), let nonce = body.readInteger(as: UInt64.self),
            let found = body.readInteger(as: UInt64.self), let kept = body.readInteger(as: UInt64.self)
        else { return nil }
        claim = IdentityClaims.Claim(incarnation: incarnation, nonce: nonce)
        reach = IdentityClaims.Reach(found: found, kept: kept)
        address = NodeAddress(String(buffer: body))
    }
}
