internal import AuditRecords
internal import CommandLine
internal import Node
internal import Requests
package import State

internal import struct Raft.NodeID

/// Removes a node. Answered once it has left the membership, or cannot leave until more nodes respond. If it is this
/// node, answered as soon as the removal is committed.
struct RemoveNodeRequest: AdminRequest {
    let number: UInt64

    enum CodingKeys: String, CodingKey { case number = "_0" }

    static let path = ["removeNode"]
    static let impact = AdminImpact.needsConsent
    static let isAnsweredBeforeServing = true
    var auditFields: AuditFields? { AuditFields(.write, KernelAuditAction.removeNode, ["node": "\(number)"]) }

    func answer(on node: NodeContext) async throws -> RemovalReport {
        let (id, member) = (NodeID(number), node.member)
        let view = try await node.settledView(forRemovalOf: id)
        try node.requireQuorum(without: id, by: view)
        var report = RemovalReport()
        if view.peerStatuses.contains(where: { $0.id == id.raw && $0.conflictIndex != nil }) {
            report.warnings.append(
                "Node \(id) has confirmed writes that the others lack. Keep its data directory until you have restored them."
            )
        }
        if node.capabilities.isEmpty {
            // No observer can save what only that node has.
            guard !view.isRunning(id) else {
                throw CommandFailure("node \(id) is not removed, since it answers; finish the upgrade first")
            }
            report.warnings.append(
                "Keep the data directory of node \(id), if you have it: it has that node's audit trail.")
        }
        for case let observer as any RemovalObserver in node.capabilities {
            report.warnings += try await observer.prepareRemoval(of: id.raw)
        }
        // Check again: the observers may take many seconds, during which another node can fail or be removed.
        try node.requireQuorum(without: id, by: try await node.currentView())
        let outcome = try await member.proposeAndWait(.cluster(.removeNode(id)))
        guard case .done = outcome else {
            throw CommandFailure("node \(id) cannot be removed: \(outcome.failureReason)")
        }
        // This node exits as soon as it has left the membership, and could then no longer respond.
        if id == member.node.id { return report }
        for _ in 0..<300 {
            if !member.node.board.facts.membership.membership.contains(id) { return report }
            try await Task.sleep(for: .milliseconds(50))
        }
        let problem =
            "node \(id) is removed permanently, but counts as a voter until enough of the other nodes answer; "
            + "keep it running, and start or remove those that do not answer"
        throw CommandFailure(([problem] + report.warnings).joined(separator: ". "))
    }
}

extension NodeContext {
    /// Requests every node's status, once this node's registry is up to date.
    fileprivate func currentView() async throws -> ClusterView {
        try await member.catchUp()
        return try await member.refreshView()
    }

    /// Gives the running nodes that block a removal a few seconds, since they may have just started or joined.
    fileprivate func settledView(forRemovalOf id: NodeID) async throws -> ClusterView {
        let deadline = ContinuousClock.now + .seconds(5)
        while true {
            let view = try await currentView()
            guard .now < deadline, try failedNodes(blockingRemovalOf: id, by: view).contains(where: view.isRunning)
            else { return view }
            try await Task.sleep(for: .milliseconds(250))
        }
    }

    private func failedNodes(blockingRemovalOf id: NodeID, by view: ClusterView) throws -> [NodeID] {
        let activeNodes = try store.nodes().filter { $0.state == .active }.map(\.id)
        let voters = member.node.board.facts.membership.membership.allVoters
        return view.failedNodes(blockingRemovalOf: id, activeNodes: activeNodes, voters: voters)
    }

    /// Refuses a removal that would lose quorum. The Raft core checks this too, but by then the registry has already
    /// removed the node permanently.
    fileprivate func requireQuorum(without id: NodeID, by view: ClusterView) throws {
        let failedNodes = try failedNodes(blockingRemovalOf: id, by: view)
        guard !failedNodes.isEmpty else { return }
        let silent = failedNodes.filter { !view.isRunning($0) }.map(\.raw)
        let running = failedNodes.filter(view.isRunning).map(\.raw)
        var steps: [String] = []
        if !silent.isEmpty { steps.append("bring back or remove \(ClusterFindings.describeNodes(silent))") }
        if !running.isEmpty {
            steps.append("repair \(ClusterFindings.describeNodes(running)) as 'conclave status' says")
        }
        throw CommandFailure(
            "node \(id) is not removed: it answers, and the cluster would have no majority without it; first "
                + steps.joined(separator: ", and "))
    }
}

extension Outcome {
    /// Says why a change of the cluster was refused, for operators.
    package var failureReason: String {
        guard case .failed(.cluster(let failure)) = self else { return "\(self)" }
        return switch failure {
        case .nodeNotFound(let id): "there is no node \(id)"
        case .nodeRemoved(let id): "node \(id) was removed already"
        case .lastNode: "it is the only node of the cluster"
        case .tooManyJoinTokens: "too many tokens are waiting to be used; use them or let them expire"
        case .joinTokenUsed: "a node has used it meanwhile; see 'conclave cluster token list'"
        case .clusterNotFound: "this node has not caught up with the cluster yet"
        default: "\(failure)"
        }
    }
}
