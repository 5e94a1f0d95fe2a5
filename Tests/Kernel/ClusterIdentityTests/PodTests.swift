import IdentityProvider
import NIOPosix
import Raft
import Synchronization
import Testing

@testable import ClusterIdentity

@testable import Crypto

@testable import Kubernetes
@testable import State

/// Threat model N66.
@Suite("Pods join with their service account tokens", .timeLimit(.minutes(3)))
struct PodTests {
    let cluster: TestCluster

    init() throws {
        cluster = try TestCluster()
        let trust = PodTrust(
            issuer: TokenMaker.issuer, audience: "conclave", subject: "system:serviceaccount:vault:conclave",
            keySet: TokenMaker.keySet([("one", .rsa)]))
        try cluster.apply(.pods(.trust(trust)))
    }

    /// Returns a token like the one that Kubernetes mounts into a pod.
    private static func token(
        _ name: String = "conclave-1", uid: String = "u-1", _ change: (inout TokenMaker) -> Void = { _ in }
    ) -> SecretBytes {
        SecretBytes(copying: text(name, uid: uid, change).utf8.span.bytes)
    }

    private static func text(_ name: String, uid: String = "u-1", _ change: (inout TokenMaker) -> Void = { _ in })
        -> String
    {
        var maker = TokenMaker()
        maker.claims["aud"] = #"["conclave"]"#
        maker.claims["sub"] = #""system:serviceaccount:vault:conclave""#
        maker.claims["iat"] = "\(TestCluster.nowSeconds)"
        maker.claims["exp"] = "\(TestCluster.nowSeconds + 600)"
        maker.claims["kubernetes.io"] = #"{"namespace":"vault","pod":{"name":"\#(name)","uid":"\#(uid)"}}"#
        change(&maker)
        return maker.token
    }

    /// - Parameter lost: The nodes that count as unreachable.
    private func join(
        as name: String = "conclave-1", at domain: String = "nodes", by token: SecretBytes = token(),
        key: PrivateKey? = nil, lost: Set<NodeID> = []
    ) async throws -> Result<NodeID, JoinError> {
        let service = ClusterJoinService(
            store: cluster.store, logger: cluster.logs.logger, now: { TestCluster.now }, isLost: { lost.contains($0) },
            joinAuthenticator: PodAuthenticator(store: cluster.store, logger: cluster.logs.logger), catchUp: {}
        ) { [cluster] in try cluster.apply($0) }
        let member = try await TestListener.member(cluster, service: service)
        let pass = JoinPass.pod(token: token, authorities: [try Certificate(pem: cluster.first.authorityPEM).sha256])
        let node = JoiningNode(
            peerAddress: .of("\(name).\(domain):8444"), apiAddress: .of("\(name).\(domain):8443"), version: "1.1")
        let client = JoinClient(
            pass: pass, key: try key ?? PrivateKey.generateP256(), node: node,
            group: MultiThreadedEventLoopGroup.singleton,
            logger: cluster.logs.logger)
        let result: Result<NodeID, JoinError>
        do throws(JoinError) {
            result = .success(try await client.join([member.address], now: TestCluster.now).node)
        } catch {
            result = .failure(error)
        }
        try await member.stop()
        return result
    }

    private var activeNodes: [NodeID] {
        get throws { try cluster.store.nodes().filter { $0.state == .active }.map(\.id) }
    }

    @Test("a pod that trusts both CAs joins during a rotation, even through a member with an old certificate")
    func duringRotation() async throws {
        let next = try ClusterAuthority.make(keyring: cluster.keyring, now: TestCluster.nowSeconds, isSuccessor: true)
        try cluster.apply(
            .cluster(.authority(.beginRotation(nextPEM: next.authorityPEM, sealedNextKey: next.sealedKey))))
        let since = try #require(try cluster.store.clusterRecord()?.rotation).phaseStartIndex
        try cluster.apply(.cluster(.authority(.advancePhase(from: since, nextNode: NodeID(2)))))
        let record = try #require(try cluster.store.clusterRecord())
        let renewed = try NodeIdentity(
            first: NodeID(1), key: try PrivateKey.generateP256(), of: record, keyring: cluster.keyring,
            now: TestCluster.nowSeconds)
        let both = try Certificate.bundle(pem: record.trustedPEM)
        let pass = JoinPass.pod(token: Self.token(), authorities: Set(both.map(\.sha256)))
        let node = JoiningNode(
            peerAddress: .of("conclave-1.nodes:8444"), apiAddress: .of("conclave-1.nodes:8443"), version: "1.1")
        let client = JoinClient(
            pass: pass, key: try PrivateKey.generateP256(), node: node, group: MultiThreadedEventLoopGroup.singleton,
            logger: cluster.logs.logger)
        for identity in [cluster.first, renewed] {
            let member = try await TestListener.member(cluster, credential: identity.credential)
            let grant = try await client.join([member.address], now: TestCluster.now)
            try await member.stop()
            #expect(grant.authorityPEM == record.trustedPEM)
            #expect(try Certificate(pem: grant.certificatePEM).isIssued(by: both[1]))
        }
    }

    @Test("a pod joins once under its own name, and a retry gets the same answer")
    func once() async throws {
        let key = try PrivateKey.generateP256()
        #expect(try await join(key: key) == .success(NodeID(2)))
        #expect(try cluster.store.node(NodeID(2))?.name == "conclave-1/u-1")
        #expect(try await join(key: key) == .success(NodeID(2)))
        #expect(
            try await join(by: Self.token(uid: "u-2"), key: key) == .success(NodeID(2)),
            "the pod was recreated with the same volume")
        #expect(
            try await join(lost: [NodeID(2)]) == .failure(.refused(.podJoinedBefore)),
            "another holder of the token is refused")
        #expect(try activeNodes == [NodeID(1), NodeID(2)])
    }

    @Test("a token is refused under another pod's name")
    func otherName() async throws {
        for name in ["conclave-2", "conclave-10", "conclave"] {
            #expect(try await join(as: name) == .failure(.refused(.podNameWrong)))
        }
        #expect(try activeNodes == [NodeID(1)])
    }

    @Test("a pod replaces its lost predecessor, but never a reachable one")
    func replacement() async throws {
        #expect(try await join() == .success(NodeID(2)))
        #expect(try await join(as: "conclave-2", by: Self.token("conclave-2", uid: "u-2")) == .success(NodeID(3)))
        let next = Self.token(uid: "u-3")
        #expect(try await join(by: next, lost: [NodeID(3)]) == .failure(.refused(.podNameTaken)))
        #expect(try activeNodes == [1, 2, 3].map(NodeID.init))
        #expect(try await join(by: next, lost: [NodeID(2)]) == .success(NodeID(4)))
        #expect(try activeNodes == [1, 3, 4].map(NodeID.init))
    }

    @Test("a pod does not replace a node of another site, even an unreachable one")
    func otherSite() async throws {
        #expect(try await join(at: "site-b") == .success(NodeID(2)))
        #expect(
            try await join(at: "site-a", by: Self.token(uid: "u-2"), lost: [NodeID(2)])
                == .failure(.refused(.podNameTaken)))
        #expect(try activeNodes == [NodeID(1), NodeID(2)])
    }

    @Test("an altered token is refused")
    func alteredToken() async throws {
        let wanted = Self.text("conclave-2").split(separator: ".")
        let own = Self.text("conclave-1").split(separator: ".")
        let altered = [wanted[0], wanted[1], own[2]].joined(separator: ".")
        #expect(
            try await join(as: "conclave-2", by: SecretBytes(copying: altered.utf8.span.bytes))
                == .failure(.refused(.podRefused)))
        #expect(try activeNodes == [NodeID(1)])
    }

    @Test("invalid tokens are refused, and only the log gives the reason")
    func refusedTokens() async throws {
        let now = TestCluster.nowSeconds
        let cases: [(reason: String, change: (inout TokenMaker) -> Void)] = [
            ("Incorrect token audience", { $0.claims["aud"] = #"["sts.amazonaws.com"]"# }),
            ("Token expired", { $0.claims["exp"] = "\(now - 301)" }),
            ("could not be validated", { $0.key = ProviderKey(rsaBitCount: 2_048) }),
            ("could not be validated", { $0.header["kid"] = #""two""# }),
            ("token issuer does not match the trusted issuer", { $0.claims["iss"] = #""https://elsewhere.example""# }),
            (
                "token subject does not match the trusted service account",
                { $0.claims["sub"] = #""system:serviceaccount:vault:default""# }
            ),
            (
                "token subject does not match the trusted service account",
                { $0.claims["sub"] = #""system:serviceaccount:elsewhere:conclave""# }
            ),
            ("token is not bound to a pod", { $0.claims["kubernetes.io"] = #"{"namespace":"vault"}"# }),
        ]
        for (reason, change) in cases {
            #expect(try await join(by: Self.token("conclave-1", change)) == .failure(.refused(.podRefused)))
            #expect(cluster.logs.text.contains(reason))
        }
        try cluster.apply(.pods(.trust(nil)))
        #expect(try await join() == .failure(.refused(.podRefused)))
        #expect(try activeNodes == [NodeID(1)])
    }
}
