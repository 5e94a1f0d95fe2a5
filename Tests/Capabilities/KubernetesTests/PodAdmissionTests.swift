import Testing

import struct Raft.NodeID

@testable import Crypto
@testable import Encodings
@testable import Kubernetes
@testable import State
@testable import StateSupport

private func refused(_ failure: ClusterFailure) -> Outcome { .failed(.cluster(failure)) }

@Suite("Applying pod admissions")
struct PodAdmissionTests {
    let fixture: StoreFixture

    init() throws {
        fixture = try StoreFixture(schema: Schema([KubernetesCapability.stateDescription]))
        try #require(try fixture.createCluster() == .node(NodeID(1)))
    }

    @Test("admission needs the trust that verified the token, and a refounded cluster trusts no pods")
    func podTrust() throws {
        let trust = PodTrust(issuer: "i", audience: "a", subject: "s", keySet: "k")
        func admit(_ key: String, _ trust: PodTrust) throws -> Outcome {
            try fixture.apply(.pods(.admit(AdmitPod(node: .of(key, name: key), trustDigest: trust.digest))))
        }
        #expect(try admit("p", trust) == refused(.podNotTrusted))
        #expect(try fixture.apply(.pods(.trust(trust))) == .done)
        #expect(try admit("p", trust) == .node(NodeID(2)))
        var next = trust
        next.keySet = "l"
        #expect(try fixture.apply(.pods(.trust(next))) == .done)
        #expect(try admit("q", trust) == refused(.podNotTrusted))
        #expect(try fixture.store.get(PodTrust.key) == next)
        #expect(try fixture.cluster(.refound(by: .survivor(NodeID(1)))) == .node(NodeID(1)))
        #expect(try fixture.store.get(PodTrust.key) == nil)
    }

    @Test("a pod is refused if two nodes have its name, and neither is removed")
    func duplicateNames() throws {
        let trust = PodTrust(issuer: "i", audience: "a", subject: "s", keySet: "k")
        #expect(try fixture.apply(.pods(.trust(trust))) == .done)
        func node(_ key: String, at host: String) -> NewNode {
            var node = NewNode.of(key, name: key)
            node.peerAddress = .of("\(host):7000")
            return node
        }
        #expect(try fixture.createToken("t") == .done)
        #expect(
            try fixture.cluster(.admitNode(tokenHash: .of("t"), node("b", at: "first.site-b.example")))
                == .node(NodeID(2)))
        for (lost, other) in [(NodeID(1), NodeID(2)), (NodeID(2), NodeID(1))] {
            let pod = AdmitPod(node: node("p", at: "first.example"), trustDigest: trust.digest, replacedNode: lost)
            #expect(try fixture.apply(.pods(.admit(pod))) == refused(.podNameTaken(other)))
        }
        #expect(try fixture.store.nodes().map(\.state) == [.active, .active])
    }

    @Test("a trust is decodable only within the size limits")
    func podTrustLength() {
        func trust(_ count: Int, keySet: Int = 1) -> PodTrust {
            let claim = String(repeating: "a", count: count)
            return PodTrust(
                issuer: claim, audience: claim, subject: claim, keySet: String(repeating: "k", count: keySet))
        }
        #expect(trust(PodTrust.claimBytesMax, keySet: PodTrust.keySetBytesMax).isDecodable)
        #expect(!trust(PodTrust.claimBytesMax + 1).isDecodable)
        #expect(!trust(1, keySet: PodTrust.keySetBytesMax + 1).isDecodable)
    }
}
