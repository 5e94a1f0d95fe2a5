import ByteCodec
import Encodings
import LMDB
import Raft

/// Applies the commands that let pods join with Kubernetes tokens; see ``PodTrust``.
extension Transition {
    mutating func execute(_ command: PodsCommand, in txn: inout WriteTransaction) throws -> Outcome {
        switch command {
        case .trust(let trust): try trustPods(trust, in: &txn)
        case .admit(let pod): try admitPod(pod, in: &txn)
        }
    }

    private mutating func trustPods(_ trust: PodTrust?, in txn: inout WriteTransaction) throws -> Outcome {
        _ = try cluster(in: txn)
        if let trust {
            try seal(tables.cluster, key: StateKeys.pods.span.bytes, plaintext: trust.encode().span.bytes, in: &txn)
        } else {
            try delete(tables.cluster, key: StateKeys.pods.span.bytes, in: &txn)
        }
        return .done
    }

    private mutating func admitPod(_ command: AdmitPod, in txn: inout WriteTransaction) throws -> Outcome {
        guard try store.podTrust(in: txn)?.digest == command.trust else { throw StoreFailure.cluster(.podNotTrusted) }
        let pod = command.node
        let nodes = try store.nodes(in: txn)
        let sameNameNodes = nodes.filter {
            $0.state == .active && $0.peerAddress.firstLabel == pod.peerAddress.firstLabel
        }
        // A known key means a retry after a lost response. Kubernetes may have recreated the pod since, with the same
        // volume.
        if let known = sameNameNodes.first(where: { $0.publicKeys.contains(pod.publicKey) }) { return .node(known.id) }
        try checkUnused(pod.publicKey, in: txn)
        // The same pod with a different key means that someone else has its token.
        if let known = nodes.first(where: { $0.name == pod.name }) {
            throw StoreFailure.cluster(.podJoinedBefore(known.id))
        }
        // A refusal must come before the first change.
        if let other = sameNameNodes.first(where: { $0.id != command.lost }) {
            throw StoreFailure.cluster(.podNameTaken(other.id))
        }
        for var former in sameNameNodes {
            former.state = .removed(at: mutation.at)
            try save(former, in: try cluster(in: txn), in: &txn)
        }
        return .node(try add(pod, to: try cluster(in: txn), in: &txn))
    }
}
