import State

@testable import Kubernetes
@testable import StateSupport

extension LogGenerator {
    func generateKubernetes() throws {
        let propose = proposer(of: PodsCommand.self)
        let trust = PodTrust(
            issuer: "https://pods.example", audience: "conclave", subject: commonName(), keySet: pick(["", "{}"]))
        let existingNode = try activeNode()
        var pod = NewNode.of(uniqueName(), name: uniqueName())
        if chance(50) { pod.peerAddress = existingNode.peerAddress }
        try propose(80, .trust(trust))
        try propose(80, .admit(AdmitPod(node: pod, trustDigest: trust.digest, replacedNode: maybe(existingNode.id))))
        try propose(20, .trust(nil))
    }
}
