internal import Access
internal import ClusterIdentity
internal import CommandLine
internal import Crypto
internal import Encodings
internal import Keyring
internal import Node
internal import Requests
internal import State

internal import struct Raft.NodeID

/// Handles a running node's ``ClusterRequest``s. Thread-safe.
struct ClusterHandler: Sendable {
    typealias Answer = AdminHandler.Answer

    let node: NodeContext
    let observers: [any RemovalObserver]

    var member: ClusterMember { node.member }

    func answer(_ request: ClusterRequest) async throws -> Answer {
        switch request {
        case .status: Answer(json: try await node.status())
        case .findings: Answer(json: try await node.statusReport())
        case .createToken(let seconds): try await createToken(validSeconds: seconds)
        case .pods(let request): try await answer(request)
        case .rotateKeys: try await rotateKeys(endsSessions: false)
        case .rotateKeysAndEndSessions: try await rotateKeys(endsSessions: true)
        case .rotateAuthority(let finishing): try await rotateAuthority(finishing: finishing)
        case .removeNode(let id): try await remove(NodeID(id))
        case .transferLeadership(let id): Answer(error: try await member.transferLeadership(to: id.map(NodeID.init)))
        case .holdUpgrade(let isHeld): Answer(error: try await member.holdUpgrade(isHeld))
        case .verify: Answer(json: try await VerificationHandler(node: node).verify())
        case .repairStates(let source, let isConfirmed):
            Answer(json: try await VerificationHandler(node: node).repair(from: source, isConfirmed: isConfirmed))
        case .compact: Answer(json: try await VerificationHandler(node: node).compact())
        case .snapshot(let isLocal): try await snapshot(isLocal: isLocal)
        }
    }

    private func snapshot(isLocal: Bool) async throws -> Answer {
        do {
            if !isLocal { try await member.catchUp() }
        } catch ProposalFailure.unavailable {
            return Answer(error: "\(ProposalFailure.unavailable), or save what this node has with --local")
        }
        return Answer(stream: { [member] stream in
            try member.sendSnapshot(isCancelled: { stream.isEnded }, to: { stream.send($0) })
        })
    }

    /// The response body is a ``RotateKeys/Accepted``. Before release 0.9 the session key is not replaced, and a
    /// request to end sessions is refused.
    private func rotateKeys(endsSessions: Bool) async throws -> Answer {
        let replacesSessionKey = endsSessions || member.node.board.featureLevel >= .v0_9
        let outcome = try await member.change(
            .rekey(replacesSessionKey ? .requestWithSessionKey(endsSessions: endsSessions) : .request))
        guard outcome == .done else { return Answer(error: "the key rotation cannot begin: \(outcome)") }
        return Answer(json: RotateKeys.Accepted(replacesSessionKey: replacesSessionKey))
    }

    // MARK: Tokens

    private func createToken(validSeconds: Int64) async throws -> Answer {
        let expiresAt = try AdminHandler.tokenExpiry(validSeconds: validSeconds)
        guard let record = try member.registry()?.cluster else {
            return Answer(error: "this node has not caught up with the cluster yet; try again")
        }
        let token = JoinToken.make(authority: try Certificate(pem: record.authorityPEM))
        let outcome = try await member.change(.cluster(.createJoinToken(hash: token.secretHash, expiresAt: expiresAt)))
        guard case .done = outcome else { return Answer(error: "the token cannot be made: \(Self.reason(outcome))") }
        return Answer(token: token.text(), expiresAt: expiresAt)
    }

    private func answer(_ request: PodsRequest) async throws -> Answer {
        let outcome: Outcome
        switch request {
        case .show:
            try await member.catchUp()
            return Answer(json: TrustedPods(try member.podTrust()))
        case .trust(let trust):
            guard trust.isDecodable else {
                return Answer(
                    error:
                        "issuer, audience and service account of the token may have 2,048 bytes each, and the key set 128 KiB"
                )
            }
            outcome = try await member.change(.pods(.trust(trust)))
        case .trustByFetchedKeys(_, let text, let file):
            try await member.catchUp()
            let token = try PodTrust.parseToken(text, of: file)
            let keys: JSONWebKeySet
            do { keys = try await member.keyFetcher.keys(for: token) } catch { return Answer(error: "\(error)") }
            var trust = try PodTrust(like: token, of: file, by: keys)
            trust.keySet = ""
            let result = try await answer(.trust(trust))
            return result.error == nil ? Answer(json: TrustedPods(trust)) : result
        case .distrust: outcome = try await member.change(.pods(.trust(nil)))
        }
        return Answer(error: outcome == .done ? nil : Self.reason(outcome))
    }

    // MARK: Nodes

    /// Removes a node. Returns once it has left the membership, or cannot leave until more nodes respond. If it is this
    /// node, returns as soon as the removal is committed.
    private func remove(_ id: NodeID) async throws -> Answer {
        let view = try await currentView()
        if let refusal = try refusal(toRemove: id, by: view) { return Answer(error: refusal) }
        var report = RemovalReport()
        if view.others.contains(where: { $0.id == id.raw && $0.conflictIndex != nil }) {
            report.warnings.append(
                "Node \(id) has confirmed writes that the others lack. Keep its data directory until you have restored them."
            )
        }
        for observer in observers { report.warnings += try await observer.prepareRemoval(of: id.raw) }
        // Check again: the observers may take many seconds, during which another node can fail or be removed.
        if let refusal = try refusal(toRemove: id, by: try await currentView()) { return Answer(error: refusal) }
        let outcome = try await member.change(.cluster(.removeNode(id)))
        guard case .done = outcome else {
            return Answer(error: "node \(id) cannot be removed: \(Self.reason(outcome))")
        }
        // This node exits as soon as it has left the membership, and could then no longer respond.
        if id == member.node.id { return Answer(json: report) }
        for _ in 0..<300 {
            if !member.node.board.facts.membership.membership.contains(id) { return Answer(json: report) }
            try await Task.sleep(for: .milliseconds(50))
        }
        let problem =
            "node \(id) is removed permanently, but counts as a voter until enough of the other nodes answer; "
            + "keep it running, and start or remove those that do not answer"
        return Answer(error: ([problem] + report.warnings).joined(separator: ". "))
    }

    /// Requests every node's status, once this node's registry is up to date.
    private func currentView() async throws -> ClusterView {
        try await member.catchUp()
        return try await member.refreshView()
    }

    /// Returns a refusal if the removal would lose quorum; otherwise nil. The Raft core checks this too, but by then
    /// the registry has already removed the node permanently.
    private func refusal(toRemove id: NodeID, by view: ClusterView) throws -> String? {
        let active = try node.store.nodes().filter { $0.state == .active }.map(\.id)
        let voters = member.node.board.facts.membership.membership.allVoters
        let failed = view.failedNodes(blockingRemovalOf: id, active: active, voters: voters)
        guard !failed.isEmpty else { return nil }
        let names = ClusterFindings.describeNodes(failed.map(\.raw))
        return
            "node \(id) is not removed: it answers, and the cluster would have no majority without it; first bring back or remove \(names)"
    }

    private static func reason(_ outcome: Outcome) -> String {
        guard case .failed(.cluster(let failure)) = outcome else { return "\(outcome)" }
        return switch failure {
        case .nodeNotFound(let id): "there is no node \(id)"
        case .nodeRemoved(let id): "node \(id) was removed already"
        case .lastNode: "it is the only node of the cluster"
        case .tooManyJoinTokens: "too many tokens are waiting to be used; use them or let them expire"
        case .clusterNotFound: "this node has not caught up with the cluster yet"
        default: "\(failure)"
        }
    }
}
