internal import Access
internal import ClusterIdentity
internal import CommandLine
internal import Crypto
internal import Encodings
internal import Keyring
internal import Node
internal import Requests
package import State

internal import struct Raft.NodeID

/// Handles a running node's ``ClusterRequest``s. Thread-safe.
struct ClusterHandler: Sendable {
    typealias Response = AdminHandler.Response

    let node: NodeContext
    let removalObservers: [any RemovalObserver]

    var member: ClusterMember { node.member }

    func answer(_ request: ClusterRequest) async throws -> Response {
        switch request {
        case .status: Response(json: try await node.status())
        case .findings: Response(json: try await node.statusReport(refreshing: true))
        case .caAdditions: try await caAdditions()
        case .createToken(let seconds): try await createToken(validSeconds: seconds)
        case .listTokens: try await listTokens()
        case .revokeToken(let id): try await revokeToken(id: id)
        case .rotateKeys: try await rotateKeys(endsSessions: false)
        case .rotateKeysAndEndSessions: try await rotateKeys(endsSessions: true)
        case .rotateAuthority(let finishing): try await rotateAuthority(finishing: finishing)
        case .removeNode(let id): try await removeNode(NodeID(id))
        case .transferLeadership(let id): Response(error: try await member.transferLeadership(to: id.map(NodeID.init)))
        case .holdUpgrade(let isHeld): Response(error: try await member.holdUpgrade(isHeld))
        case .verify: Response(json: try await VerificationHandler(node: node).verify())
        case .repairStates(let source, let isConfirmed):
            Response(json: try await VerificationHandler(node: node).repair(from: source, isConfirmed: isConfirmed))
        case .compact: Response(json: try await VerificationHandler(node: node).compact())
        case .snapshot(let isLocal): try await streamSnapshot(isLocal: isLocal)
        }
    }

    private func streamSnapshot(isLocal: Bool) async throws -> Response {
        do {
            if !isLocal { try await member.catchUp() }
        } catch ProposalFailure.unavailable {
            return Response(error: "\(ProposalFailure.unavailable), or save what this node has with --local")
        }
        return Response(stream: { [member] stream in
            try member.sendSnapshot(isCancelled: { stream.isEnded }, to: { stream.send($0) })
        })
    }

    /// The response body is a ``RotateKeys/Response``. Before release 0.9 the session key is not replaced, and a
    /// request to end sessions is refused.
    private func rotateKeys(endsSessions: Bool) async throws -> Response {
        let replacesSessionKey = endsSessions || member.node.board.featureLevel >= .v0_9
        let outcome = try await member.proposeAndWait(
            .rekey(replacesSessionKey ? .requestWithSessionKey(endsSessions: endsSessions) : .requestRotation))
        guard outcome == .done else { return Response(error: "the key rotation cannot begin: \(outcome)") }
        return Response(json: RotateKeys.Response(replacesSessionKey: replacesSessionKey))
    }

    // MARK: Nodes

    /// Removes a node. Returns once it has left the membership, or cannot leave until more nodes respond. If it is this
    /// node, returns as soon as the removal is committed.
    private func removeNode(_ id: NodeID) async throws -> Response {
        let view = try await settledView(forRemovalOf: id)
        if let refusal = try refusal(toRemove: id, by: view) { return Response(error: refusal) }
        var report = RemovalReport()
        if view.peerStatuses.contains(where: { $0.id == id.raw && $0.conflictIndex != nil }) {
            report.warnings.append(
                "Node \(id) has confirmed writes that the others lack. Keep its data directory until you have restored them."
            )
        }
        for observer in removalObservers { report.warnings += try await observer.prepareRemoval(of: id.raw) }
        // Check again: the observers may take many seconds, during which another node can fail or be removed.
        if let refusal = try refusal(toRemove: id, by: try await currentView()) { return Response(error: refusal) }
        let outcome = try await member.proposeAndWait(.cluster(.removeNode(id)))
        guard case .done = outcome else {
            return Response(error: "node \(id) cannot be removed: \(outcome.failureReason)")
        }
        // This node exits as soon as it has left the membership, and could then no longer respond.
        if id == member.node.id { return Response(json: report) }
        for _ in 0..<300 {
            if !member.node.board.facts.membership.membership.contains(id) { return Response(json: report) }
            try await Task.sleep(for: .milliseconds(50))
        }
        let problem =
            "node \(id) is removed permanently, but counts as a voter until enough of the other nodes answer; "
            + "keep it running, and start or remove those that do not answer"
        return Response(error: ([problem] + report.warnings).joined(separator: ". "))
    }

    /// Requests every node's status, once this node's registry is up to date.
    private func currentView() async throws -> ClusterView {
        try await member.catchUp()
        return try await member.refreshView()
    }

    /// Gives the running nodes that block a removal a few seconds, since they may have just started or joined.
    private func settledView(forRemovalOf id: NodeID) async throws -> ClusterView {
        let deadline = ContinuousClock.now + .seconds(5)
        while true {
            let view = try await currentView()
            guard .now < deadline, try failedNodes(blockingRemovalOf: id, by: view).contains(where: view.isRunning)
            else { return view }
            try await Task.sleep(for: .milliseconds(250))
        }
    }

    private func failedNodes(blockingRemovalOf id: NodeID, by view: ClusterView) throws -> [NodeID] {
        let activeNodes = try node.store.nodes().filter { $0.state == .active }.map(\.id)
        let voters = member.node.board.facts.membership.membership.allVoters
        return view.failedNodes(blockingRemovalOf: id, activeNodes: activeNodes, voters: voters)
    }

    /// Returns a refusal if the removal would lose quorum; otherwise nil. The Raft core checks this too, but by then
    /// the registry has already removed the node permanently.
    private func refusal(toRemove id: NodeID, by view: ClusterView) throws -> String? {
        let failedNodes = try failedNodes(blockingRemovalOf: id, by: view)
        guard !failedNodes.isEmpty else { return nil }
        let silent = failedNodes.filter { !view.isRunning($0) }.map(\.raw)
        let running = failedNodes.filter(view.isRunning).map(\.raw)
        var steps: [String] = []
        if !silent.isEmpty { steps.append("bring back or remove \(ClusterFindings.describeNodes(silent))") }
        if !running.isEmpty {
            steps.append("repair \(ClusterFindings.describeNodes(running)) as 'conclave status' says")
        }
        return "node \(id) is not removed: it answers, and the cluster would have no majority without it; first "
            + steps.joined(separator: ", and ")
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
