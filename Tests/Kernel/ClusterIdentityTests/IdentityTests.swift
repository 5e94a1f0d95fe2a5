import Foundation
import Keyring
import PeerLinks
import Raft
import Testing

@testable import ClusterIdentity

@testable import Crypto

@testable import State

@testable import TLS

extension PeerAdmission {
    /// With the registry as it is committed now.
    @discardableResult
    fileprivate func refresh(from store: StateStore) throws -> Bool { refresh(from: try #require(try store.clusterRegistry())) }

    /// The node that a certificate is for, when it may show that key.
    fileprivate func node(of certificate: Certificate) -> NodeID? {
        guard let node = PeerIdentity(certificate: certificate)?.node else { return nil }
        return isAllowed(node, publicKey: certificate.publicKeySHA256) ? node : nil
    }
}

@Suite("Admission of peers, and renewal of their certificates")
struct AdmissionTests {
    let cluster: TestCluster
    let admission: PeerAdmission

    init() throws {
        cluster = try TestCluster()
        admission = PeerAdmission(ownNode: NodeID(1))
    }

    private var certificate: Certificate { get throws { try Certificate(pem: cluster.first.certificatePEM) } }

    /// A node that has joined, with its certificate.
    private func join() async throws -> (grant: JoinGrant, key: PrivateKey) {
        let key = try PrivateKey.generateP256()
        let request = JoinRequest(
            secret: try cluster.makeToken().secret, certificateRequest: try CertificateRequest.make(for: key), name: nil,
            peerAddress: .of("a:1"), apiAddress: .of("b:2"), version: "1", sentAt: TestCluster.now)
        return (try await cluster.joinService.admit(request), key)
    }

    @Test("nobody before the first refresh; then active nodes, by their own keys")
    func admitted() async throws {
        let first = try certificate
        #expect(admission.node(of: first) == nil)
        try admission.refresh(from: cluster.store)
        #expect(admission.node(of: first) == NodeID(1))
        let second = try await join()
        let certificate = try Certificate(pem: second.grant.certificatePEM)
        #expect(admission.node(of: certificate) == nil, "the copy is older than the join")
        try admission.refresh(from: cluster.store)
        #expect(admission.node(of: certificate) == NodeID(2))
        #expect(!admission.isAllowed(NodeID(1), publicKey: certificate.publicKeySHA256), "one node's key is not another's")
        #expect(!admission.isAllowed(NodeID(9), publicKey: certificate.publicKeySHA256))
    }

    @Test("a removed node is refused from the next refresh on, and an old copy does not bring it back")
    func removed() async throws {
        let certificate = try Certificate(pem: try await join().grant.certificatePEM)
        let before = try #require(try cluster.store.clusterRegistry())
        admission.refresh(from: before)
        try cluster.apply(.cluster(.removeNode(NodeID(2))))
        #expect(admission.node(of: certificate) == NodeID(2))
        try admission.refresh(from: cluster.store)
        let first = try self.certificate
        #expect(admission.node(of: certificate) == nil && admission.node(of: first) == NodeID(1))
        admission.refresh(from: before)
        #expect(admission.node(of: certificate) == nil && admission.generation == before.cluster.generation + 1)
    }

    @Test("a registry from before this node was admitted is no news: it lacks members that the node was told of when it joined")
    func beforeOwnAdmission() async throws {
        let old = try #require(try cluster.store.clusterRegistry())
        _ = try await join()
        let own = PeerAdmission(ownNode: NodeID(2))
        #expect(!own.refresh(from: old) && own.generation == 0)
        #expect(try own.refresh(from: cluster.store) && own.generation > old.cluster.generation)
        #expect(!own.refresh(from: old))
    }

    @Test("renewal is due when two thirds of the time are over, and urgent in the last five days")
    func due() throws {
        let certificate = try certificate
        let (start, end) = (certificate.notBefore, certificate.notAfter)
        let time = CertificateRenewal.time(for: certificate)
        #expect(abs((time - start) * 3 - (end - start) * 2) < 3)
        #expect(!CertificateRenewal.isDue(certificate, now: time - 1) && CertificateRenewal.isDue(certificate, now: time))
        let urgent = end - 5 * 86_400
        #expect(!CertificateRenewal.isUrgent(certificate, now: urgent - 5) && CertificateRenewal.isUrgent(certificate, now: urgent + 5))
    }

    @Test("an extension keeps the node, the key and the time of issue, and holds for 30 more days")
    func extended() throws {
        let authority = try ClusterAuthority(try #require(try cluster.store.clusterRecord()), keyring: cluster.keyring)
        let old = try certificate
        let now = old.notAfter + 400 * 86_400
        let new = try authority.extendedCertificate(of: cluster.first, now: now)
        #expect(PeerIdentity(certificate: new) == PeerIdentity(certificate: old) && new.publicKeySHA256 == old.publicKeySHA256)
        #expect(new.notBefore == old.notBefore && new.notAfter == now + ClusterAuthority.nodeValiditySeconds)
        #expect(ClusterAuthority.issueTime(of: new) == ClusterAuthority.issueTime(of: old))
    }

    @Test("every kind of certificate verifies, also outside the authority's dates", arguments: [-400, -1, 3_649, 9_000])
    func issuesAtAnyTime(days: Int64) throws {
        let record = try #require(try cluster.store.clusterRecord())
        let authority = try ClusterAuthority(record, keyring: cluster.keyring)
        let old = try certificate
        let now = old.notBefore + days * 86_400
        #expect(CertificateRenewal.isDue(old, now: now) && CertificateRenewal.isUrgent(old, now: now))
        let request = try CertificateRequest(verifying: try CertificateRequest.make(for: try PrivateKey.generateP256()))
        let issued = [
            try authority.extendedCertificate(of: cluster.first, now: now),
            try authority.nodeCertificate(for: NodeID(1), request: request, now: now),
            try Certificate(pem: try authority.apiCredential(names: [.ip("127.0.0.1")], now: now).certificatePEM),
        ]
        let forNodes = try Certificate.bundle(pem: record.trustedPEM)
        let forClients = try Certificate.bundle(pem: try authority.renewingCertificate(in: record.trustedPEM, now: now))
        let stranger = try Certificate(pem: try ClusterAuthority.make(keyring: cluster.keyring, now: 1_000).authorityPEM)
        for leaf in issued {
            #expect(!CertificateRenewal.isUrgent(leaf, now: now))
            try leaf.verify(against: forNodes, for: .serverAuthentication, now: now, ignoresAuthorityDates: true)
            try leaf.verify(against: forClients, for: .serverAuthentication, now: now)
            for (trusted, time) in [(forNodes, leaf.notAfter + 1), (forNodes, leaf.notBefore - 1), ([stranger], now)] {
                #expect(throws: CertificateError.self) {
                    try leaf.verify(against: trusted, for: .serverAuthentication, now: time, ignoresAuthorityDates: true)
                }
            }
        }
    }

    @Test("a renewed certificate is for the same node and a new key; old and new are admitted")
    func renewal() async throws {
        let key = try PrivateKey.generateP256()
        let old = try certificate
        let request = RenewalRequest(certificateRequest: try CertificateRequest.make(for: key))
        let answer = await cluster.renewalService.renew(request, node: NodeID(1), shownKey: old.publicKeySHA256)
        guard case .granted(let pem, let authorityPEM) = answer else {
            Issue.record("refused: \(answer)")
            return
        }
        let new = try Certificate(pem: pem)
        #expect(PeerIdentity(certificate: new) == PeerIdentity(certificate: old) && authorityPEM == cluster.first.authorityPEM)
        #expect(try new.publicKeySHA256 == key.publicKeySHA256())
        try new.verify(against: [try Certificate(pem: authorityPEM)], for: .clientAuthentication, now: TestCluster.nowSeconds)
        try admission.refresh(from: cluster.store)
        #expect(admission.node(of: old) == NodeID(1) && admission.node(of: new) == NodeID(1))
        // The next renewal is asked for with the new key; then the old one is over.
        let next = RenewalRequest(certificateRequest: try CertificateRequest.make(for: PrivateKey.generateP256()))
        _ = await cluster.renewalService.renew(next, node: NodeID(1), shownKey: new.publicKeySHA256)
        try admission.refresh(from: cluster.store)
        #expect(admission.node(of: old) == nil && admission.node(of: new) == NodeID(1))
    }

    @Test("whoever is no member, shows a key that is not its own, or wants another node's key, gets no certificate")
    func refusedRenewals() async throws {
        let (grant, key) = try await join()
        let service = cluster.renewalService
        let own = try Certificate(pem: grant.certificatePEM).publicKeySHA256
        let request = RenewalRequest(certificateRequest: try CertificateRequest.make(for: PrivateKey.generateP256()))
        #expect(await service.renew(request, node: NodeID(9), shownKey: own) == .refused(.notAMember))
        #expect(await service.renew(request, node: NodeID(1), shownKey: own) == .refused(.notAMember))
        let taken = RenewalRequest(certificateRequest: try CertificateRequest.make(for: key))
        #expect(await service.renew(taken, node: NodeID(1), shownKey: try certificate.publicKeySHA256) == .refused(.keyInUse))
        #expect(await service.renew(RenewalRequest(certificateRequest: [1, 2]), node: NodeID(2), shownKey: own) == .refused(.malformed))
        try cluster.apply(.cluster(.removeNode(NodeID(2))))
        #expect(await service.renew(request, node: NodeID(2), shownKey: own) == .refused(.notAMember))
        struct NoLeader: Error {}
        let cut = RenewalService(store: cluster.store, now: { TestCluster.now }) { _ in throw NoLeader() }
        #expect(await cut.renew(request, node: NodeID(1), shownKey: try certificate.publicKeySHA256) == .refused(.unavailable))
    }
}

@Suite("What a node keeps about itself")
struct NodeFilesTests {
    let cluster: TestCluster
    let directory: TemporaryDirectory
    var path: String { directory.path + "/file" }

    init() throws {
        cluster = try TestCluster()
        directory = try TemporaryDirectory()
    }

    @Test("an identity comes back, with its key, for the keyring of its cluster")
    func identity() throws {
        try cluster.first.write(to: path, keyring: cluster.keyring)
        let read = try NodeIdentity.read(from: path, keyring: cluster.keyring)
        #expect(read.node == NodeID(1) && read.clusterID == cluster.keyring.clusterID)
        #expect(read.certificatePEM == cluster.first.certificatePEM && read.authorityPEM == cluster.first.authorityPEM)
        let (readKey, writtenKey) = (read.privateKeyPEM, cluster.first.privateKeyPEM)
        let isEqual = isEqualInConstantTime(readKey.bytes, writtenKey.bytes)
        #expect(isEqual)
        #expect(throws: Never.self) {
            try TLSContext.peer(credential: read.credential, trusting: read.authorityPEM, applicationProtocol: "p") { _ in true }
        }
        #expect(try directory.content().range(of: Data("PRIVATE KEY".utf8)) == nil && !directory.content().isEmpty)
    }

    @Test("an identity of another cluster, under another keyring, with another's certificate or damaged is refused")
    func foreignIdentity() throws {
        try cluster.first.write(to: path, keyring: cluster.keyring)
        #expect(throws: KeyringError.self) { try NodeIdentity.read(from: path, keyring: .forTesting()) }
        #expect(throws: KeyringError.self) { try NodeIdentity.read(from: path, keyring: .forTesting(clusterID: cluster.keyring.clusterID)) }
        var other = cluster.first
        other.node = NodeID(2)
        try other.write(to: path, keyring: cluster.keyring)
        #expect(throws: KeyringError.self) { try NodeIdentity.read(from: path, keyring: cluster.keyring) }
        other = cluster.first
        other.privateKeyPEM = try PrivateKey.generateP256().pem()
        try other.write(to: path, keyring: cluster.keyring)
        #expect(throws: KeyringError.self) { try NodeIdentity.read(from: path, keyring: cluster.keyring) }
        try cluster.first.write(to: path, keyring: cluster.keyring)
        let whole = try directory.content()
        for count in stride(from: 0, to: whole.count, by: 13) {
            let cut = [UInt8](whole.prefix(count))
            try PrivateFile.write(cut.span.bytes, to: path)
            #expect(throws: KeyringError.self) { try NodeIdentity.read(from: path, keyring: cluster.keyring) }
        }
        #expect(throws: KeyringError.self) { try NodeIdentity.read(from: path + "-missing", keyring: cluster.keyring) }
    }

    @Test("lives are numbered from 1, each once, and the number is on disk before it is used")
    func incarnations() throws {
        for number in 1...5 as ClosedRange<UInt64> {
            #expect(try IncarnationCounter.next(path: path) == Incarnation(number))
            #expect(try directory.content().range(of: Data(withUnsafeBytes(of: number.bigEndian) { [UInt8]($0) })) != nil)
        }
        let whole = [UInt8](try directory.content())
        for index in whole.indices {
            var altered = whole
            altered[index] ^= 1
            try PrivateFile.write(altered.span.bytes, to: path)
            #expect(throws: KeyringError.self) { try IncarnationCounter.next(path: path) }
        }
        let cut = Array(whole.dropLast())
        try PrivateFile.write(cut.span.bytes, to: path)
        #expect(throws: KeyringError.self) { try IncarnationCounter.next(path: path) }
        try PrivateFile.write(whole.span.bytes, to: path)
        #expect(try IncarnationCounter.next(path: path) == Incarnation(6))
    }

    @Test("the key of a node that joins is the same until it is removed, and opens under its own seal only")
    func pendingKey() throws {
        func seal(_ name: String) throws -> SealKey {
            try SealKey.createKeyFile(at: directory.path + "/" + name)
            return try SealKey(keyFile: directory.path + "/" + name)
        }
        let (own, foreign) = (try seal("a"), try seal("b"))
        let key = try PendingJoinKey.loadOrMake(path: path, seal: own)
        #expect(try PendingJoinKey.loadOrMake(path: path, seal: own).publicKeySHA256() == key.publicKeySHA256())
        #expect(throws: KeyringError.wrongSeal) { try PendingJoinKey.loadOrMake(path: path, seal: foreign) }
        try PendingJoinKey.remove(path: path)
        try PendingJoinKey.remove(path: path)
        #expect(try PendingJoinKey.loadOrMake(path: path, seal: own).publicKeySHA256() != key.publicKeySHA256())
    }
}
