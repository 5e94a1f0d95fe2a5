import ClusterIdentity
import Foundation
import Keyring
import LMDB
import Logging
import MemoryLog
import NIOCore
import NIOPosix
import PeerLinks
import Requests
import Synchronization
import Testing

import struct Raft.Message
import struct Raft.NodeID

@testable import Regions
@testable import Standby
@testable import RegionLinks
@testable import API

@testable import Crypto

@testable import Encodings

@testable import Replicas

@testable import Secrets

@testable import State
@testable import StateSupport

/// A region with a single in-process node. Its log is in memory; its listener and its links to other regions are real.
final class TestRegion: Sendable {
    static let account = AccountID("123456789012")

    let name: String
    let log: MemoryLog
    let leaderLog: CommandRecordingLog
    let secrets: ReplicatedState
    let home: LocalClusterContext
    /// The node's peer address.
    let address: NodeAddress
    private let listener: RegionListener
    private let transport: PeerTransport
    private let loop: any EventLoop
    private let directory: URL

    var store: StateStore { secrets.store }

    static var now: Timestamp { Timestamp(millisecondsSince1970: Int64(Date().timeIntervalSince1970 * 1_000)) }

    /// - Parameter level: Below `FeatureLevel.oldestServed`, the region stands for one that has not been upgraded.
    init(_ name: String, level: FeatureLevel = .newest) async throws {
        self.name = name
        let quiet = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        directory = FileManager.default.temporaryDirectory.appendingPathComponent(
            "region-" + Keyring.randomIdentifier())
        try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
        var environment = Environment.Configuration(path: directory.appendingPathComponent("state").path)
        environment.durability = .noMetaSync
        let keyring = Keyring.forTesting(clusterID: Keyring.randomIdentifier())
        let store = try StateStore(
            environment: try Environment(environment), keyring: keyring, scope: ARNScope(region: name), schema: .tested)
        try store.environment.write { txn in try store.setLevel(level, in: &txn) }
        log = MemoryLog(stateMachine: store, appliedIndex: 0, logger: quiet) { preconditionFailure($0) }
        leaderLog = CommandRecordingLog(log)
        let applier = log.applier
        let recorder = AccessRecorder(log: log, keyTerm: keyring.currentTerm, clock: { Self.now }) {
            applier.whenEverythingIsVisible($0)
        }
        secrets = ReplicatedState(store: store, log: log, applier: applier, components: [recorder], logger: quiet)

        let (authorityPEM, sealedKey) = try ClusterAuthority.make(
            keyring: keyring, now: Self.now.millisecondsSince1970 / 1_000)
        let key = try PrivateKey.generateP256()
        let placeholder = try #require(NodeAddress("127.0.0.1:1"))
        let node = NewNode(
            peerAddress: placeholder, apiAddress: placeholder, publicKey: try key.publicKeySHA256(), version: "test")
        try await Self.propose(
            .cluster(
                .createCluster(
                    CreateCluster(authorityPEM: authorityPEM, sealedAuthorityKey: sealedKey, firstNode: node))),
            to: secrets)
        let record = try #require(try store.clusterRecord())
        let identity = try NodeIdentity(
            first: NodeID(1), key: key, of: record, keyring: keyring, now: Self.now.millisecondsSince1970 / 1_000)
        home = LocalClusterContext(secrets, channelTypes: StandbyRegistry.channelTypes, clock: { Self.now }) {
            identity.credential
        }
        listener = RegionListener(store: store, group: MultiThreadedEventLoopGroup.singleton)
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        self.loop = loop
        transport = try await loop.submit { [listener] in
            let peer = try #require(PeerIdentity(cluster: keyring.clusterID, node: NodeID(1)))
            return try PeerTransport(
                configuration: PeerTransportConfiguration(
                    identity: peer, listenHost: "127.0.0.1", listenPort: 0, buildVersion: "test"),
                credential: identity.credential, authoritiesPEM: authorityPEM,
                additionalProtocols: listener.channelInitializers, guests: listener.linkProtocol,
                eventLoop: loop, logger: quiet, handler: NoPeers(loop: loop))
        }.get()
        address = try #require(NodeAddress("127.0.0.1:\(try await transport.start().port ?? 0)"))
        try await propose(.cluster(.updateNode(UpdateNode(id: NodeID(1), peerAddress: address))))
        try await propose(.createAccount)
        listener.open(home)
    }

    func stop() async {
        await transport.shutdown()
        log.close()
        // A leftover directory is harmless.
        try? FileManager.default.removeItem(at: directory)
    }

    var admin: RegionHandler { RegionHandler(home, group: MultiThreadedEventLoopGroup.singleton) }

    /// Creates a token that pairs another region with this one.
    func token(seconds: Int64 = 600) async throws -> RegionToken {
        try await admin.createToken(expiresAt: Self.now.adding(milliseconds: seconds * 1_000))
    }

    /// Pairs this region with `other`, as `conclave region add` does here.
    func add(_ other: TestRegion, _ token: RegionToken, canBeDialled: Bool = true) async throws {
        try await admin.add(
            other.name, endpoints: [other.address], ownEndpoints: canBeDialled ? nil : [],
            token: (token.key, token.caDigest))
    }

    /// Runs the leader's replication work until the task is cancelled.
    func lead() async {
        var replicator = RegionReplicator(home, group: MultiThreadedEventLoopGroup.singleton)
        replicator.greetingInterval = .milliseconds(500)
        await replicator.run(
            with: StateHandle(store: store, log: leaderLog, visibility: log.applier, clock: { Self.now }))
    }

    // MARK: Secrets

    @discardableResult
    func propose(_ command: Command, at time: Timestamp = now) async throws -> Outcome {
        try await Self.propose(command, to: secrets, at: time)
    }

    @discardableResult
    private static func propose(_ command: Command, to secrets: ReplicatedState, at time: Timestamp = now) async throws
        -> Outcome
    {
        let mutation = Mutation(
            account: try #require(account), at: time, keyTerm: secrets.store.keyring.currentTerm, command: command)
        let outcome = try await withCheckedContinuation { continuation in
            secrets.log.propose(mutation) { continuation.resume(returning: $0) }
        }.get()
        await withCheckedContinuation { continuation in
            secrets.applier.whenEverythingIsVisible { continuation.resume() }
        }
        if case .failed(let failure) = outcome { throw failure }
        return outcome
    }

    /// Creates the secret or adds a version. The mutation must carry the version's timestamp, or the value would not
    /// decrypt.
    func write(_ text: String, to secret: SecretReference) async throws {
        let account = secrets.account(try #require(Self.account), at: Self.now, on: loop)
        let version = account.newVersion(
            VersionID(Keyring.randomIdentifier()), (.string, SecretBytes(copying: text.utf8.span.bytes)), of: secret)
        if try store.secrets.reference(at: SecretAddress(key: SecretKey(account: account.account, name: secret.name)))
            == nil
        {
            try await propose(.createSecret(CreateSecret(secret: secret, tags: [], version: version)), at: account.now)
        } else {
            try await propose(.putSecretValue(PutSecretValue(secret: secret, version: version)), at: account.now)
        }
    }

    /// Records a read of the current value on `day`.
    func recordRead(of secret: SecretReference, on day: UTCDay) async throws {
        let version = try #require(try record(secret)?.version(labelled: .current))
        try await propose(.recordAccess([AccessMark(secret: secret, version: version.id)], day: day))
    }

    func record(_ secret: SecretReference) throws -> SecretRecord? {
        try store.secrets.record(
            at: SecretAddress(key: SecretKey(account: try #require(Self.account), name: secret.name)))
    }

    /// Returns the current value, or nil if the secret does not exist.
    func read(_ secret: SecretReference) throws -> String? {
        let account = secrets.account(try #require(Self.account), at: Self.now, on: loop)
        let address = SecretAddress(key: SecretKey(account: account.account, name: secret.name), suffix: secret.suffix)
        guard case .success(let stored) = try store.secrets.value(at: address, VersionSelector()) else { return nil }
        secrets.accessRecorder.record(stored.version, at: Self.now)
        return try store.secrets.valueCipher.plaintext(of: stored, under: nil).withUnsafeBytes {
            String(decoding: $0, as: UTF8.self)
        }
    }
}

extension ClusterIntroduction {
    /// That of a cluster which claims nothing.
    static let sample = ClusterIntroduction(
        timeline: .founding, claimsRegion: false, members: RegionMembership(), endpoints: [])
}

/// Wraps a log and records the commands proposed through it.
final class CommandRecordingLog: ReplicatedLog {
    private let log: MemoryLog
    private let seen = Mutex<[Command]>([])

    init(_ log: MemoryLog) { self.log = log }

    var commands: [Command] { seen.withLock { $0 } }
    var isReadableNow: Bool { log.isReadableNow }

    func propose(_ mutation: Mutation, completion: @escaping @Sendable (Result<Outcome, ProposalFailure>) -> Void) {
        seen.withLock { $0.append(mutation.command) }
        log.propose(mutation, completion: completion)
    }

    func readBarrier(completion: @escaping @Sendable (Result<Void, ProposalFailure>) -> Void) {
        log.readBarrier(completion: completion)
    }
}

/// A no-op handler, since a single-node cluster has no peers.
private final class NoPeers: PeerTransportHandler, Sendable {
    private let loop: any EventLoop

    init(loop: any EventLoop) { self.loop = loop }

    func received(_ message: Message) {}
    func connectionChanged(_ node: NodeID, isUp: Bool) {}
    func answer(kind: UInt16, body: ByteBuffer, from node: NodeID) -> EventLoopFuture<PeerReply> {
        loop.makeFailedFuture(CancellationError())
    }
    func standing(of node: NodeID, certificate: Certificate) -> PeerStanding { .unknown }
    func refused(by node: NodeID, _ end: LinkEnd, note: [UInt8]) {}
}
