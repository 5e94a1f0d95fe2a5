import Encodings
import LMDB
import Raft
internal import State

/// Applies the commands that let pods join with the Kubernetes tokens that a ``PodTrust`` describes.
extension Transition {
    mutating func execute(_ command: PodsCommand, in txn: inout WriteTransaction) throws -> Outcome {
        switch command {
        case .trust(let trust): try trustPods(trust, in: &txn)
        case .admit(let pod): try admitPod(pod, in: &txn)
        }
    }

    private mutating func trustPods(_ trust: PodTrust?, in txn: inout WriteTransaction) throws -> Outcome {
        _ = try cluster(in: txn)
        if let trust { try put(trust, in: &txn) } else { try delete(PodTrust.key, in: &txn) }
        return .done
    }

    private mutating func admitPod(_ command: AdmitPod, in txn: inout WriteTransaction) throws -> Outcome {
        guard try store.get(PodTrust.key, in: txn)?.digest == command.trustDigest else {
            throw StoreFailure.cluster(.podNotTrusted)
        }
        let pod = command.node
        let nodes = try store.nodes(in: txn)
        let sameNameNodes = nodes.filter {
            $0.state == .active && $0.peerAddress.firstLabel == pod.peerAddress.firstLabel
        }
        // A known key means a retry after a lost response. Kubernetes may have recreated the pod since, with the same
        // volume.
        if let existingNode = sameNameNodes.first(where: { $0.publicKeys.contains(pod.publicKey) }) {
            return .node(existingNode.id)
        }
        try checkUnused(pod.publicKey, in: txn)
        // The same pod with a different key means that someone else has its token.
        if let existingNode = nodes.first(where: { $0.name == pod.name }) {
            throw StoreFailure.cluster(.podJoinedBefore(existingNode.id))
        }
        // Check for a name conflict before removing anything, since a command must not be refused after its first
        // change.
        if let conflictingNode = sameNameNodes.first(where: { $0.id != command.replacedNode }) {
            throw StoreFailure.cluster(.podNameTaken(conflictingNode.id))
        }
        for var replacedNode in sameNameNodes {
            replacedNode.state = .removed(at: mutation.at)
            try save(replacedNode, in: try cluster(in: txn), in: &txn)
        }
        return .node(try add(pod, to: try cluster(in: txn), in: &txn))
    }
}

/// Stops trusting pods when a cluster is refounded, since the pods of its former nodes may still be running.
struct PodTrustObserver: StateObserver {
    func handle(_ event: StateEvent, in transition: inout Transition, _ txn: inout WriteTransaction) throws {
        guard case .refounded = event, try transition.store.get(PodTrust.key, in: txn) != nil else { return }
        _ = try transition.execute(PodsCommand.trust(nil), in: &txn)
    }

    /// Does nothing, because a restore always refounds the cluster.
    func separateFromOriginal(_ store: StateStore, in txn: inout WriteTransaction) throws {}
}
