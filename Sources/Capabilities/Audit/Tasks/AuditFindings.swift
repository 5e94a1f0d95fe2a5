internal import AuditTrail
internal import Node
internal import Operator
internal import State

/// Builds the findings about one node's audit trail.
struct AuditFindings {
    let node: NodeContext
    let forwarders: [Forwarder]

    private var nodeName: String { "node \(node.member.node.id)" }

    func allFindings() throws -> [Finding] {
        guard let trail = node.trail else { return [try offOnNodeFinding()] }
        return [failingFinding(trail), damagedFinding(trail), try offFinding(trail)].compactMap { $0 }
            + forwarders.compactMap(notForwardedFinding)
    }

    private func offOnNodeFinding() throws -> Finding {
        let hasPendingRecords = try !node.store.pendingAuditRecords(of: node.member.node.id, limit: 1).isEmpty
        return Finding(
            AuditFindingCode.auditOffOnNode, subject: nodeName,
            text: "The node has the setting 'audit: false', and answers calls without a record."
                + (hasPendingRecords ? " Its trail may also lack its last writes from before that setting." : ""),
            advice: "Remove the setting 'audit' and the variable CONCLAVE_AUDIT on \(nodeName), and restart the node.")
    }

    private func offFinding(_ trail: Trail) throws -> Finding? {
        let auditSwitch = try node.store.auditSwitch()
        guard !trail.recording.isOn, auditSwitch?.isOn != true else { return nil }
        let command = "conclave audit enable --data-dir DIRECTORY"
        return Finding(
            AuditFindingCode.auditOff,
            text: "The audit trail is off, so nobody can tell who has read or changed a secret.",
            advice: node.member.node.board.featureLevel >= .v0_9
                ? command : "Finish the upgrade to release 0.9.0 on all nodes. Then: \(command)",
            since: auditSwitch?.changedAt)
    }

    private func failingFinding(_ trail: Trail) -> Finding? {
        guard trail.recording.isOn, let reason = trail.failure else { return nil }
        let consequence = trail.isStrict ? "It refuses all calls." : "It answers calls without a record."
        return Finding(
            AuditFindingCode.auditFailing, subject: nodeName,
            text: "The node cannot write its audit trail: \(reason). \(consequence)",
            advice:
                "Free space on the disk of audit/ in the data directory of \(nodeName), or fix that disk. The node then continues by itself."
        )
    }

    private func damagedFinding(_ trail: Trail) -> Finding? {
        guard trail.damage.isKnown else { return nil }
        return Finding(
            AuditFindingCode.auditDamaged, subject: nodeName,
            text:
                "Records of the node's audit trail were changed or removed, or cannot be read. 'conclave audit verify' names them.",
            advice: "conclave audit repair --data-dir ITS_DIRECTORY")
    }

    private func notForwardedFinding(_ forwarder: Forwarder) -> Finding? {
        guard let reason = forwarder.stallReason else { return nil }
        let setting = forwarder.sink.settingName
        return Finding(
            AuditFindingCode.auditNotForwarded, subject: "\(forwarder.sink.name) of \(nodeName)",
            text:
                "The node cannot forward its audit trail: \(reason). It keeps the records, which fill its disk in the end.",
            advice:
                "Fix the receiver that the setting '\(setting)' of \(nodeName) names, or correct the setting. The node retries by itself."
        )
    }
}
