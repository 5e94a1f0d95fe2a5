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
    private func requiredCopyCount(peerCount: Int) -> Int {
        min(peerCount, max(1, (clusterMember.node.board.facts.membership.membership.voters.count - 1) / 2))
    }

    /// The number of this node's records that too few other nodes have confirmed.
    var uncopiedCount: UInt64 {
        guard let count = trail?.head.count else { return 0 }
        return count - min(count, copiedCount)
    }

    private var copiedCount: UInt64 {
        // Error ignored: no record then counts as copied.
        guard let peers = try? peers() else { return 0 }
        let requiredCount = requiredCopyCount(peerCount: peers.count)
        guard requiredCount > 0 else { return .max }
        return state.withLock { state in peers.map { state.confirmedCountByNode[$0] ?? 0 } }.sorted(by: >).dropFirst(
            requiredCount - 1
        )
        .first ?? 0
    }

    private var copyProblem: String? {
        if copyWriteLimiter.isHung { return "their disk does not answer" }
        return state.withLock { $0.copyProblems.min { $0.key < $1.key }?.value ?? $0.housekeepingProblem }
    }

    func findings() -> [Finding] {
        [notCopiedFinding(lag: updateCopyLag()), failingFinding, damagedFinding].compactMap { $0 }
    }

    /// Returns how long the awaited records have lacked copies. Once they have enough, starts timing the current head.
    private func updateCopyLag() -> Swift.Duration {
        let count = trail?.head.count ?? 0
        let copiedRecordCount = copiedCount
        return state.withLock { state in
            if copiedRecordCount >= state.awaitingConfirmation.count { state.awaitingConfirmation = (count, .now) }
            return .now - state.awaitingConfirmation.since
        }
    }

    private func notCopiedFinding(lag: Swift.Duration) -> Finding? {
        guard lag > Self.lagMax else { return nil }
        return Finding(
            AuditFindingCode.auditNotCopied, subject: "node \(localNodeID)",
            text:
                "Too few other nodes have a copy of the newest audit records of node \(localNodeID). They would be lost with it.",
            advice:
                "Start the nodes that are down, remove any 'audit-copy-keep-bytes: 0' from the other nodes and restart those, and fix each finding audit-copy-failing: conclave status --data-dir DIRECTORY"
        )
    }

    private var failingFinding: Finding? {
        copyProblem.map { problem in
            Finding(
                AuditFindingCode.auditCopyFailing, subject: "node \(localNodeID)",
                text:
                    "Node \(localNodeID) cannot keep its copies of the other nodes' audit trails: \(problem). Calls are answered all the same.",
                advice:
                    "Free some space, lower audit-copy-keep-bytes, or repair the disk. On that node, run: df -h ITS_DIRECTORY/audit-copies",
                gracePeriod: .seconds(3))
        }
    }

    private var damagedFinding: Finding? {
        let damagedFolders = state.withLock { $0.damagedCopies }.filter { copies[$0] != nil }.map {
            "audit-copies/\($0.directoryName)"
        }
        .sorted()
        guard !damagedFolders.isEmpty else { return nil }
        return Finding(
            AuditFindingCode.auditCopyDamaged, subject: "node \(localNodeID)",
            text: "Node \(localNodeID) has damaged copies of audit trails: \(damagedFolders.joined(separator: ", ")).",
            advice: "On that node: conclave audit repair --data-dir ITS_DIRECTORY")
    }

    func addMetrics(to page: inout MetricsPage) {
        page.add(
            "conclave_audit_uncopied_records", .gauge, "Records of this node that too few other nodes have a copy of.",
            uncopiedCount)
        page.add(
            "conclave_audit_copy_failing", .gauge, "1 while this node cannot store copies of other nodes' trails.",
            copyProblem == nil ? 0 : 1)
        page.add(
            "conclave_audit_copy_bytes", .gauge,
            "Size of the copies' compressed files, which audit-copy-keep-bytes limits.",
            state.withLock { $0.copyByteCount })
    }
}
