package import AuditRecords
internal import CommandLine
internal import LMDB
internal import Node
internal import Processes
internal import State
internal import Synchronization
internal import struct Raft.NodeID

/// Has every node verify its state, and compares them.
package struct VerifyStatesRequest: AdminRequest {
    /// Allows for several comparisons, which busy nodes make every four seconds.
    private static let comparisonTimeout = Swift.Duration.seconds(15)

    package static let path = ["verify"]
    package static let impact = AdminImpact.harmless
    package static let isAnsweredBeforeServing = true
    package var timeoutSeconds: Int { 3_600 }
    package var auditFields: AuditFields? { nil }

    package func answer(on node: NodeContext) async throws -> ClusterVerify.Report {
        let startIndex = node.member.node.applier.visibleIndex
        let results = try await node.member.verifyStates()
        let passedNodes = results.filter { $0.value.result == .passed }.keys.map(\.raw)
        let deadline = ContinuousClock.now + Self.comparisonTimeout
        while true {
            let view = try await node.member.refreshView()
            let nodes = results.sorted { $0.key < $1.key }.map { id, result in
                ClusterVerify.Report.Node(
                    id.raw, result, view.allStatuses.first { $0.id == id.raw }?.integrity, among: passedNodes,
                    comparedFrom: startIndex)
            }
            if passedNodes.count < 2 || nodes.allSatisfy({ $0.result != .passed || $0.comparison != .notCompared })
                || .now >= deadline
            {
                return ClusterVerify.Report(nodes: nodes)
            }
            try await Task.sleep(for: .milliseconds(200))
        }
    }
}

/// Replaces every state that is damaged or differs from that of ``source``.
package struct RepairStatesRequest: AdminRequest {
    package let source: UInt64
    /// If false, nothing changes.
    package let isConfirmed: Bool

    enum CodingKeys: String, CodingKey { case source = "from", isConfirmed }

    package static let path = ["repairStates"]
    package static let impact = AdminImpact.needsConsent
    package static let isAnsweredBeforeServing = true
    package var auditFields: AuditFields? {
        isConfirmed ? AuditFields(.write, KernelAuditAction.repairStates, ["source": "\(source)"]) : nil
    }

    package func answer(on node: NodeContext) async throws -> ClusterVerify.RepairPlan {
        let view = try await node.member.refreshView()
        guard let sourceStatus = view.allStatuses.first(where: { $0.id == source }) else {
            throw CommandFailure("node \(source) does not answer; 'conclave cluster status' shows the nodes that do")
        }
        let integrity = sourceStatus.integrity
        guard integrity.damage == nil, sourceStatus.conflictIndex == nil else {
            throw CommandFailure("node \(source) is damaged itself, or has a log conflict; name another node")
        }
        // Also repair the nodes that serve no clients: one whose state differs from the majority's may lag too far to
        // be compared.
        let nonServingNodes = view.allStatuses.filter { $0.integrity.damage != nil || $0.integrity.isOutvoted }
            .map(\.id)
        let targets = Set(
            integrity.differsFrom + nonServingNodes.filter { $0 != source && !integrity.equalTo.contains($0) }
        )
        .sorted()
        if let unavailableNode = targets.first(where: { id in !view.allStatuses.contains { $0.id == id } }) {
            throw CommandFailure("node \(unavailableNode) differs, but is down; start or remove it")
        }
        let servingVoterCount = view.allStatuses.count {
            !targets.contains($0.id) && sourceStatus.voters.contains($0.id)
        }
        let plan = ClusterVerify.RepairPlan(
            source: source, replaced: targets, stopsService: servingVoterCount <= sourceStatus.voters.count / 2,
            isDone: isConfirmed)
        guard isConfirmed else { return plan }
        // This node goes last, since the repair restarts it.
        let orderedTargets = targets.filter { $0 != view.localStatus.id } + targets.filter { $0 == view.localStatus.id }
        for (index, target) in orderedTargets.enumerated() {
            do { try await node.member.replaceState(of: NodeID(target), from: NodeID(source)) } catch {
                let progressPrefix =
                    index == 0
                    ? ""
                    : "the repair has begun on \(ClusterFindings.describeNodes(Array(orderedTargets[..<index]))), but "
                throw CommandFailure("\(progressPrefix)node \(target) does not answer; run the command again")
            }
        }
        return plan
    }
}

/// Rewrites this node's state file without its free space.
struct CompactRequest: AdminRequest {
    static let path = ["compact"]
    static let impact = AdminImpact.harmless
    static let isAnsweredBeforeServing = true
    var timeoutSeconds: Int { 3_600 }
    var auditFields: AuditFields? { AuditFields(.write, KernelAuditAction.compactState) }

    func answer(on node: NodeContext) async throws -> Compact.Report {
        guard !node.isCompacting.exchange(true, ordering: .acquiringAndReleasing) else {
            throw CommandFailure("the node is compacting its state already; wait until it has finished")
        }
        defer { node.isCompacting.store(false, ordering: .releasing) }
        node.member.node.applier.setDefersCommits(false)
        defer { node.member.node.applier.setDefersCommits(true) }
        let environment = node.store.environment
        let reserveByteCount = node.member.node.reserveFreeByteCount
        let initialStatistics = try environment.statistics()
        let requiredByteCount = initialStatistics.usedBytes - initialStatistics.freeBytes + reserveByteCount
        if let freeByteCount = DiskSpace(path: environment.path, reserveByteCount: 0).freeByteCount,
            freeByteCount < requiredByteCount
        {
            throw CommandFailure(
                "the new file needs \(requiredByteCount >> 20) MiB, and only \(freeByteCount >> 20) MiB are free; free some space"
            )
        }
        do {
            try await runBlocking { try Compaction.run(environment) }
        } catch Compaction.Failure.busy {
            throw CommandFailure(
                "a backup or a verification is still reading the old file; nothing has changed, so try again later")
        } catch Compaction.Failure.interrupted {
            throw CommandFailure("the node has installed a snapshot meanwhile; run the command again")
        } catch {
            guard let damage = StateDamage(error) else { throw error }
            node.store.suspectDamage()
            throw CommandFailure("\(damage); nothing was compacted, see 'conclave status'")
        }
        return Compact.Report(
            bytesBefore: initialStatistics.usedBytes, bytesAfter: try environment.statistics().usedBytes)
    }
}
