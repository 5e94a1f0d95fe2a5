internal import NIOCore
internal import PeerLinks
internal import Raft
internal import State
internal import Synchronization

/// Transfers the leadership: at an operator's request, and away from a node whose clock is wrong, whose disk hangs or
/// whose state is not trusted.
extension PeerDesk {
    /// The nodes that should not lead, each with a reason to show to the operator.
    private var unfitNodes: [NodeID: String] {
        var reasons: [NodeID: String] = [:]
        for status in freshStatuses() where status.isDiskHanging == true {
            reasons[NodeID(status.id)] = "the disk of node \(status.id) hangs; repair it first"
        }
        for status in freshStatuses() where status.integrity.isOutvoted {
            reasons[NodeID(status.id)] =
                "the state of node \(status.id) differs from the majority's; see 'conclave status'"
        }
        for (id, report) in node.clock.reports where report.verdict == .wrong {
            reasons[id] = "the clock of node \(id) is wrong; set it first"
        }
        return reasons
    }

    /// The voter with the highest applied index, among the other voters that have a confirmed clock and a working disk.
    private var bestSuccessor: NodeID? {
        let clocks = node.clock.reports
        let voters = node.board.facts.membership.membership.voters
        let candidates = freshStatuses().filter { status in
            let id = NodeID(status.id)
            return voters.contains(id) && clocks[id]?.verdict == .confirmed && status.isWorking
                && !status.integrity.isOutvoted
        }
        return candidates.max { $0.applied < $1.applied }.map { NodeID($0.id) }
    }

    /// Transfers the leadership away if this node's clock, disk or state is faulty. Called on every tick. A node whose
    /// state hangs may still campaign and then hand over, because its log may be the only one that can win an election.
    func handOverIfUnfit() {
        guard node.board.facts.role == .leader, !isHandingOver else { return }
        let isUnfit = node.clock.verdict == .wrong || latest.isDiskHanging.load(ordering: .relaxed) || !store.isTrusted
        guard isUnfit, let successor = bestSuccessor else { return }
        isHandingOver = true
        node.transferLeadership(to: successor).assumeIsolated().whenComplete { [self] _ in isHandingOver = false }
    }

    func transferLeadership(to target: NodeID?) -> EventLoopFuture<String?> {
        guard let leader = node.board.facts.leader else {
            return node.eventLoop.makeSucceededFuture("the cluster has no leader at the moment")
        }
        if leader == node.id { return handOver(to: target) }
        var body = ByteBuffer()
        if let target { body.writeInteger(target.raw) }
        return sendRequest(leader, .transferLeadership, body).map { $0.readableBytes == 0 ? nil : String(buffer: $0) }
            .flatMapErrorThrowing { error in "the leader, node \(leader), does not answer: \(error)" }
    }

    func handOver(to target: NodeID?) -> EventLoopFuture<String?> {
        let unfitReasons = unfitNodes
        if let target, let reason = unfitReasons[target] { return node.eventLoop.makeSucceededFuture(reason) }
        return node.transferLeadership(to: target ?? (unfitReasons.isEmpty ? nil : bestSuccessor)).map { outcome in
            switch outcome {
            case .done: nil
            case .notLeader: "the leader has just changed; try again"
            case .transferRefused(.alreadyLeader): nil
            case .transferRefused(.notVoter(let id)): "node \(id) has no vote"
            case .transferRefused(.notCaughtUp(let id)): "node \(id) has not caught up; try again later"
            case .transferRefused(.noTarget): "there is no other voter that has caught up"
            case .transferRefused(.replaced), .transferRefused(.targetRemoved), .unknown, .membershipRefused:
                "another change of the cluster came first; look at the status and try again"
            case .transferTimedOut: "the target did not take over in time; the old leader stays"
            }
        }
    }
}
