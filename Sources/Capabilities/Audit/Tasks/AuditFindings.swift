internal import AuditTrail
internal import Encodings
internal import Node
internal import Operator
internal import State
internal import Synchronization
internal import Telemetry

/// Builds the findings about one node's audit trail.
struct AuditFindings {
    let node: NodeContext
    /// Nil on a node without a trail.
    let audit: NodeAudit?
    let copier: TrailCopier

    private var nodeName: String { "node \(node.member.node.id)" }

    func allFindings() throws -> [Finding] {
        guard let trail = node.trail, let audit else { return [try offOnNodeFinding()] }
        return [failingFinding(trail), damagedFinding(trail), try offFinding(trail), shortHistoryFinding(audit)]
            .compactMap { $0 } + audit.forwarders.compactMap(notForwardedFinding)
            + audit.copyForwarders.flatMap(copiesNotForwardedFindings)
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
        return Finding(
            AuditFindingCode.auditOff,
            text: "The audit trail is off, so nobody can tell who has read or changed a secret.",
            advice: "conclave audit enable --data-dir DIRECTORY",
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

    private func shortHistoryFinding(_ audit: NodeAudit) -> Finding? {
        guard let history = audit.history.withLock({ $0 }),
            let byteCount = history.neededByteCount(for: copier.retention, at: WallClock.milliseconds)
        else { return nil }
        let start = UTCTime(millisecondsSince1970: history.oldestTime).text
        return Finding(
            AuditFindingCode.auditHistoryShort, subject: nodeName,
            text: "The node's audit trail reaches back only to \(start), because its size limit is too small for "
                + "\(copier.retention.days) days. Searches and offboarding cannot see earlier calls.",
            advice: "Set 'audit-keep-bytes: \(byteCount)' on every node, and restart them one by one. Each disk needs "
                + "that space once for each node. If a shorter history is enough, lower audit-keep-days instead.")
    }

    private func copiesNotForwardedFindings(_ forwarder: Forwarder) -> [Finding] {
        let sink = forwarder.sink
        // Error ignored: `audit-copy-failing` reports it, and it must not hide the other findings.
        let allBacklogs = (try? copier.copyBacklogs(for: sink.name)) ?? []
        return Dictionary(grouping: allBacklogs, by: \.chain.node).map { node, backlogs in
            let count = backlogs.reduce(0) { $0 + $1.records.count }
            return Finding(
                AuditFindingCode.auditNotForwarded, subject: "\(sink.name) of node \(node)",
                text: "Node \(node) cannot forward \(count) of its audit records, so the other nodes send their copy"
                    + (forwarder.stallReason.map { ", which fails: \($0)" } ?? "")
                    + ". Until it has arrived, they delete no copies.",
                advice: "If this lasts, fix the receiver that the setting '\(sink.settingName)' names, or correct the "
                    + "setting. The nodes retry by themselves.")
        }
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
