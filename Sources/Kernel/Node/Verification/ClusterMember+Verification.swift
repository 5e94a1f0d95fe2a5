internal import NIOCore
internal import PeerLinks
package import Raft

/// What an operator asks about the states of the nodes.
extension ClusterMember {
    /// Verifies the state of this node, and at the same time that of each peer.
    ///
    /// - Returns: Only this node's result if that is damage, since the node is about to restart.
    package func verifyStates() async throws -> [NodeID: VerificationResult] {
        let answers = try await node.eventLoop.submit { [desk, transport] in
            desk.value.linked.keys.map { ($0, transport.request(to: $0, kind: PeerQuestion.verify.rawValue, body: ByteBuffer(), timeout: .hours(1))) }
        }.get()
        var results = [node.id: await verifier.verify()]
        if case .damaged? = results[node.id] { return results }
        for (peer, answer) in answers {
            do {
                results[peer] = try await answer.get().body.decoded(as: VerificationResult.self) ?? .failed(reason: "its answer cannot be read")
            } catch {
                let isOlder = error as? PeerRequestError == .notAnswered
                results[peer] = .failed(reason: isOlder ? "it runs a release before 0.10.0" : "it does not answer")
            }
        }
        return results
    }

    /// Tells a node, perhaps this one, to replace its state with that of `source`. Returns when it has accepted that.
    package func replaceState(of target: NodeID, from source: NodeID) async throws {
        guard target != node.id else { return try await node.eventLoop.submit { [desk] in desk.value.replaceState(from: source) }.get() }
        _ = try await node.eventLoop.flatSubmit { [desk] in desk.value.ask(target, .replaceState, ByteBuffer(integer: source.raw)) }.get()
    }
}
