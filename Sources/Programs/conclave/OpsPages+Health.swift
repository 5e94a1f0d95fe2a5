internal import API
internal import AuditTrail
internal import Node
internal import Operator
internal import Raft
internal import State
internal import Telemetry

/// The node's health check and clock metrics.
extension OpsPages {
    /// A node is healthy on evidence that it serves (`spec/raft.md` C15). A known fault overrides that evidence, which
    /// may be five seconds old.
    var nodeHealth: NodeHealth {
        guard node.store.isTrusted, !member.isDiskHanging else { return .stalled }
        guard member.node.passesBarrier else { return .withoutLeader }
        guard canApply, member.node.clock.isPlausible, node.trail?.refusesCalls != true else { return .stalled }
        let isVoter = [.leader, .follower, .preCandidate, .candidate].contains(member.node.board.facts.role)
        // A read of the state blocks the caller if the disk has just begun to hang, so the usual case needs none.
        let mayServe =
            node.store.servingCache.isKnownToServe || (try? node.store.permissions().serve)?.isAllowed == true
        return mayServe && isVoter && api.isListening && certificate.isValid(at: WallClock.now) ? .healthy : .unfit
    }

    private var canApply: Bool { node.store.isTrusted && !member.isDiskHanging && !member.node.applier.isInstalling }

    /// The answer to `/health`: ``nodeHealth``, with the faults behind it.
    var health: OpsResponder.Health {
        let facts = member.node.board.facts
        let canServe = nodeHealth == .healthy
        let permission = canApply && !node.store.servingCache.isKnownToServe ? try? node.store.permissions().serve : nil
        let verdict = member.node.clock.verdict
        let faults: KeyValuePairs<String, String?> = [
            "audit": node.trail.map { $0.isFailing && $0.recording.isOn } == true ? "failing" : nil,
            "clock": verdict.isContradicted ? verdict.rawValue : nil,
            "disk": member.isDiskHanging ? "hangs" : nil,
            "state": node.store.isTrusted ? nil : "untrusted",
            "reads": member.node.passesBarrier ? nil : "failing",
            "certificate": api.isListening && !certificate.isValid(at: WallClock.now) ? "invalid" : nil,
            "upgrade": member.node.board.featureLevel < .oldestServed && facts.commit > .zero ? "unfinished" : nil,
            "hold": permission?.hold?.description,
        ]
        let faultFields = faults.compactMap { name, value in value.map { #","\#(name)":"\#($0)""# } }.joined()
        let status = canServe ? "ok" : "unavailable"
        let leader = facts.leader.map(\.description) ?? "null"
        let line = #"{"status":"\#(status)","role":"\#(facts.role)","leader":\#(leader)\#(faultFields)}"#
        return OpsResponder.Health(canServe: canServe, line: line)
    }

    /// The health as `systemctl status` shows it.
    var statusLine: String { nodeHealth == .healthy ? "serving" : "unavailable; run 'conclave status'" }

    func addClockMetrics(to page: inout MetricsPage) {
        page.add(
            "conclave_clock_wrong", .gauge,
            "1 while this node's clock is more than five minutes from a voter's, and no majority confirms it.",
            member.node.clock.verdict.isContradicted ? 1 : 0)
        let peers = (member.lastView?.clocks ?? [:]).filter { $0.key != member.node.id }.sorted { $0.key < $1.key }
        page.add(
            "conclave_peer_clock_ahead_seconds", .gauge, "How far a peer's clock is ahead of this node's.",
            peers.map { (labels: [("peer", "\($0.key)")], value: Double($0.value.millisecondsAhead) / 1e3) })
    }
}
