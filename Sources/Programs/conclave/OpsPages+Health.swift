internal import API
internal import AuditTrail
internal import Node
internal import Operator
internal import Raft
internal import State

/// The node's health check and clock metrics.
extension OpsPages {
    /// A node can serve if it is the leader or follows a known leader, its API is listening, its clock is plausible, it
    /// can apply entries, and its audit trail is not refusing calls. Without a quorum no node can serve.
    var health: OpsResponder.Health {
        let nodeStatus = member.node.board.facts
        let role = "\(nodeStatus.role)"
        let hasLeader = nodeStatus.leader != nil && (nodeStatus.role == .leader || nodeStatus.role == .follower)
        let isDiskHanging = member.isDiskHanging
        let isTrusted = node.store.isTrusted
        let canApply = isTrusted && !isDiskHanging && !member.node.applier.isInstalling
        let canServe =
            hasLeader && canApply && api.isListening && member.node.clock.isPlausible
            && node.trail?.refusesCalls != true
        let verdict = member.node.clock.verdict
        let clockField = verdict.isContradicted ? #","clock":"\#(verdict.rawValue)""# : ""
        let auditField = node.trail.map { $0.isFailing && $0.recording.isOn } == true ? #","audit":"failing""# : ""
        let diskField = isDiskHanging ? #","disk":"hangs""# : ""
        let stateField = isTrusted ? "" : #","state":"untrusted""#
        let status = canServe ? "ok" : "unavailable"
        let leader = nodeStatus.leader.map(\.description) ?? "null"
        let line =
            #"{"status":"\#(status)","role":"\#(role)","leader":\#(leader)\#(auditField)\#(clockField)\#(diskField)\#(stateField)}"#
        return OpsResponder.Health(canServe: canServe, line: line)
    }

    /// The health as `systemctl status` shows it.
    var statusLine: String { health.canServe ? "serving" : "unavailable; run 'conclave status'" }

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
