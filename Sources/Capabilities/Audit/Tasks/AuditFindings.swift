internal import AuditTrail
internal import Node
internal import Operator
internal import State

/// Builds the findings about one node's audit trail. docs/run/status.md lists the codes.
struct AuditFindings {
    let node: NodeContext
    let forwarders: [Forwarder]

    private var name: String { "node \(node.member.node.id)" }

    func all() throws -> [Finding] {
        guard let trail = node.trail else { return [offOnNode] }
        return [failing(trail), damaged(trail), try off(trail)].compactMap { $0 } + forwarders.compactMap(notForwarded)
    }

    private var offOnNode: Finding {
        Finding(
            "audit-off-on-node", .warning, subject: name,
            text: "The node has the setting 'audit: false', and answers calls without a record.",
            advice: "Remove the setting 'audit' and the variable CONCLAVE_AUDIT on \(name), and restart the node.")
    }

    private func off(_ trail: Trail) throws -> Finding? {
        let position = try node.store.auditSwitch()
        guard !trail.recording.isOn, position?.isOn != true else { return nil }
        let command = "conclave audit on --data-dir DIRECTORY"
        return Finding(
            "audit-off", .warning, text: "The audit trail is off, so nobody can tell who has read or changed a secret.",
            advice: node.member.node.board.featureLevel >= .v0_9
                ? command : "Finish the upgrade to release 0.9.0 on all nodes. Then: \(command)",
            since: position?.since)
    }

    private func failing(_ trail: Trail) -> Finding? {
        guard trail.recording.isOn, let reason = trail.failure else { return nil }
        let consequence = trail.isStrict ? "It refuses all calls." : "It answers calls without a record."
        return Finding(
            "audit-failing", .critical, subject: name,
            text: "The node cannot write its audit trail: \(reason). \(consequence)",
            advice:
                "Free space on the disk of audit/ in the data directory of \(name), or fix that disk. The node then continues by itself."
        )
    }

    private func damaged(_ trail: Trail) -> Finding? {
        guard trail.damage.isKnown else { return nil }
        return Finding(
            "audit-damaged", .critical, subject: name,
            text:
                "Records of the node's audit trail were changed or removed, or cannot be read. 'conclave audit verify' names them.",
            advice: "conclave audit repair --data-dir ITS_DIRECTORY")
    }

    private func notForwarded(_ forwarder: Forwarder) -> Finding? {
        guard let reason = forwarder.stallReason else { return nil }
        let setting = forwarder.sink.setting
        return Finding(
            "audit-not-forwarded", .warning, subject: "\(forwarder.sink.name) of \(name)",
            text:
                "The node cannot forward its audit trail: \(reason). It keeps the records, which fill its disk in the end.",
            advice:
                "Fix the receiver that the setting '\(setting)' of \(name) names, or correct the setting. The node retries by itself."
        )
    }
}
