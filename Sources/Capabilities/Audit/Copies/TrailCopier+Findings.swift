internal import API
internal import AuditRecords
internal import AuditTrail
internal import Node
internal import Operator
internal import Raft
internal import Synchronization
internal import Telemetry

extension TrailCopier {
    private static let lagMax = Swift.Duration.seconds(15)

    /// The number of other nodes that must hold a record for it to survive the loss of any minority.
    private var requiredCopyCount: Int {
        min(peers.count, max(1, (member.node.board.facts.membership.membership.voters.count - 1) / 2))
    }

    /// The number of this node's records that too few other nodes have confirmed.
    var uncopiedCount: UInt64 {
        guard let count = trail?.head.count else { return 0 }
        return count - min(count, copiedCount)
    }

    private var copiedCount: UInt64 {
        let peers = peers
        let needed = requiredCopyCount
        guard needed > 0 else { return .max }
        return state.withLock { state in peers.map { state.confirmed[$0] ?? 0 } }.sorted(by: >).dropFirst(needed - 1)
            .first ?? 0
    }

    private var problem: String? {
        if copyDisk.isHung { return "their disk does not answer" }
        return state.withLock { $0.problems.min { $0.key < $1.key }?.value ?? $0.housekeepingProblem }
    }

    func findings() -> [Finding] {
        let count = trail?.head.count ?? 0
        let copied = isSupported ? copiedCount : .max
        let lag = state.withLock { state in
            if copied >= state.waiting.count { state.waiting = (count, .now) }
            return .now - state.waiting.since
        }
        let unsafe = Finding(
            "audit-not-copied", .warning, subject: "node \(ownNodeID)",
            text:
                "Too few other nodes have a copy of the newest audit records of node \(ownNodeID). They would be lost with it.",
            advice:
                "Start the nodes that are down and fix each finding audit-copy-failing: conclave status --data-dir DIRECTORY"
        )
        let failing = problem.map { problem in
            Finding(
                "audit-copy-failing", .warning, subject: "node \(ownNodeID)",
                text:
                    "Node \(ownNodeID) cannot keep its copies of the other nodes' audit trails: \(problem). Calls are answered all the same.",
                advice:
                    "Free some space, lower audit-copy-keep-bytes, or repair the disk. On that node: df -h ITS_DIRECTORY/audit-copies",
                grace: .seconds(3))
        }
        let folders = state.withLock { $0.damaged }.filter { copies[$0] != nil }.map { "audit-copies/\($0.folder)" }
            .sorted()
        let damaged = Finding(
            "audit-copy-damaged", .warning, subject: "node \(ownNodeID)",
            text: "Node \(ownNodeID) has damaged copies of audit trails: \(folders.joined(separator: ", ")).",
            advice: "On that node: conclave audit repair --data-dir ITS_DIRECTORY")
        return [lag > Self.lagMax ? unsafe : nil, failing, folders.isEmpty ? nil : damaged].compactMap { $0 }
    }

    func addMetrics(to page: inout MetricsPage) {
        page.add(
            "conclave_audit_uncopied_records", .gauge, "Records of this node that too few other nodes have a copy of.",
            uncopiedCount)
        page.add(
            "conclave_audit_copy_failing", .gauge, "1 while this node cannot store copies of other nodes' trails.",
            problem == nil ? 0 : 1)
        page.add(
            "conclave_audit_copy_bytes", .gauge,
            "Size of the copies' compressed files, which audit-copy-keep-bytes limits.",
            state.withLock { $0.byteCount })
    }
}
