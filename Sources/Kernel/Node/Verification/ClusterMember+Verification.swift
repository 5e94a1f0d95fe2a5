internal import NIOCore
internal import PeerLinks
package import Raft

/// Operator requests to verify or replace the states of nodes.
extension ClusterMember {
    /// Verifies the states of this node and all peers concurrently.
    ///
    /// - Returns: The result for each node. If this node's state is damaged, only its result is returned, since the
    ///   node is about to restart.
    package func verifyStates() async throws -> [NodeID: VerificationAnswer] {
        let answers = try await node.eventLoop.submit { [peerService, transport] in
            peerService.value.linked.keys.map {
                (
                    $0,
                    transport.request(
                        to: $0, kind: PeerRequestKind.verify.rawValue, body: ByteBuffer(), timeout: .hours(1))
                )
            }
        }.get()
        var results = [node.id: await verifier.verify()]
        if case .damaged = verifier.lastResult { return results }
        for (peer, answer) in answers {
            do {
                results[peer] =
                    try await answer.get().body.decoded(as: VerificationAnswer.self)
                    ?? VerificationAnswer(result: .failed(reason: "its answer cannot be read"))
            } catch {
                results[peer] = VerificationAnswer(result: .failed(reason: "it does not answer"))
            }
        }
        return results
    }

    /// Asks a node, possibly this one, to replace its state with that of `source`. Returns once the node has accepted
    /// the request.
    package func replaceState(of target: NodeID, from source: NodeID) async throws {
        guard target != node.id else {
            return try await node.eventLoop.submit { [peerService] in peerService.value.replaceState(from: source) }
                .get()
        }
        _ = try await node.eventLoop.flatSubmit { [peerService] in
            peerService.value.sendRequest(target, .replaceState, ByteBuffer(integer: source.raw))
        }.get()
    }
}
