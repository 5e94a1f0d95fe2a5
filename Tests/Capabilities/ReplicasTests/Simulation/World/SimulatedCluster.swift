import API
import ClusterIdentity
import Crypto
import Encodings
import Keyring
import LMDB
import Logging
import NIOCore
import NIOPosix
import Operator
import Replicas
import Secrets
import SeededRandom

import struct Raft.NodeID

@testable import RegionLinks
@testable import Regions
@testable import Standby
@testable import State
@testable import StateSupport

/// One cluster: a real store, and the product's leader tasks and operator commands on top of it. A restore makes a new
/// one with the same region.
///
/// Unchecked, because only the scheduler's thread touches it.
final class SimulatedCluster: @unchecked Sendable {
    struct Snapshot {
        let path: String
        let keyring: Keyring
        let entries: [Mutation]
        let knowledge: Knowledge
    }

    private static let logger = Logger(label: "simulation") { _ in SwiftLogNoOpLogHandler() }

    let region: String
    /// The region and a number that is unique in the run.
    let name: String
    let log: SimulatedLog
    let certificate: Certificate
    let context: LocalClusterContext
    let timeline: TimelineID
    let isRestored: Bool
    /// Whether the cluster was restored beside its living original.
    var isPracticeCopy = false
    /// The regions that the operator has asked to resume since the restore.
    var resumedRegions: Set<String> = []
    /// The state after the last entry.
    var view = ClusterContents()
    var knowledge: Knowledge
    /// For the step that repeats one.
    var acceptedHandovers: [Command] = []

    private let scheduler: Scheduler
    private var leaderTasks: [Task<Void, Never>] = []

    var store: StateStore { log.store }
    var isRunning: Bool { !log.isClosed }
    var handler: RegionHandler { RegionHandler(context, group: MultiThreadedEventLoopGroup.singleton) }

    /// Founds a cluster, or restores one as `Refounding` does.
    ///
    /// - Parameter clockError: In milliseconds.
    init(
        _ region: String, from snapshot: Snapshot?, clockError: Int64, in directory: String,
        on network: SimulatedNetwork
    ) throws {
        let scheduler = network.scheduler
        self.scheduler = scheduler
        self.region = region
        name = "\(region)\(network.clusters.count)"
        isRestored = snapshot != nil
        knowledge = snapshot?.knowledge ?? Knowledge()
        let keyring = snapshot?.keyring ?? .forTesting(clusterID: String(repeating: region, count: 32))
        let store = try Self.makeStore(at: "\(directory)/\(name)", region: region, keyring: keyring)
        timeline = snapshot == nil ? .founding : TimelineID(rawValue: scheduler.random.next())
        if let snapshot {
            _ = try store.install(snapshot: snapshot.path)
            try store.separateFromOriginal(timelineID: timeline)
        }
        log = SimulatedLog(store: store, entries: snapshot?.entries ?? [], scheduler: scheduler, logger: Self.logger)

        let clock: StateHandle.Clock = { scheduler.wallTime.adding(milliseconds: clockError) }
        let identity = try Self.addFirstNode(to: log, at: clock())
        certificate = try Certificate(pem: identity.certificatePEM)
        context = LocalClusterContext(
            ReplicatedState(store: store, log: log, applier: log.applier, components: [], logger: Self.logger),
            channelTypes: StandbyRegistry.channelTypes, overwriteAuthorizer: RootAuthorizer(),
            runtime: SimulatedRuntime(scheduler: scheduler, network: network, clusterIndex: network.clusters.count),
            clock: clock
        ) { identity.credential }
        network.clusters.append(self)
    }

    static func makeStore(at path: String, region: String, keyring: Keyring) throws -> StateStore {
        let store = try StoreFixture.open(path, keyring: keyring, scope: ARNScope(region: region), schema: .tested)
        try store.environment.write { try store.setLevel(.newest, in: &$0) }
        return store
    }

    private static func addFirstNode(to log: SimulatedLog, at time: Timestamp) throws -> NodeIdentity {
        let keyring = log.store.keyring
        let seconds = time.millisecondsSince1970 / 1_000
        let key = try PrivateKey.generateP256()
        let address = NodeAddress.of("\(log.store.scope.region).invalid:1")
        let node = NewNode(
            peerAddress: address, apiAddress: address, publicKey: try key.publicKeySHA256(), version: "test")
        var command = ClusterCommand.refound(by: .newcomer(node))
        if log.entries.isEmpty {
            let (pem, sealedKey) = try ClusterAuthority.make(keyring: keyring, now: seconds)
            command = .createCluster(CreateCluster(authorityPEM: pem, sealedAuthorityKey: sealedKey, firstNode: node))
        }
        let outcome = log.commit(
            Mutation(account: .nobody, at: time, keyTerm: keyring.currentTerm, command: .cluster(command)))
        guard case .node(let id) = outcome, let record = try log.store.clusterRecord() else {
            throw SetUpFailure(description: "the first node is refused: \(outcome)")
        }
        return try NodeIdentity(first: id, key: key, of: record, keyring: keyring, now: seconds)
    }

    /// Applies a command without a delay.
    @discardableResult
    func commit(_ command: Command) -> Outcome {
        log.commit(context.handle.mutation(command, in: StoreFixture.account))
    }

    /// Replaces the leader. The old one's tasks may run on for a while, as they do on a node that is cut off.
    func elect() {
        log.endTerm()
        scheduler.after(scheduler.chance(70) ? 0 : scheduler.draw(1...1_500)) { [leaderTasks] in
            for task in leaderTasks { task.cancel() }
        }
        let runtime = context.runtime
        let handle = context.handle.forLeadership(on: log.leadership) { try? await runtime.sleep(for: $0) }
        let tasks: [any LeaderTask] = [
            RegionReplicator(context, group: MultiThreadedEventLoopGroup.singleton),
            StandbyBackfiller(logger: Self.logger, runtime: runtime),
        ]
        leaderTasks = tasks.map { task in scheduler.spawn { await task.run(with: handle) } }
    }

    func stop() {
        log.close()
        for task in leaderTasks { task.cancel() }
    }

    func saveSnapshot(to path: String) throws -> Snapshot {
        try store.writeSnapshot(to: path, attachment: [])
        return Snapshot(path: path, keyring: store.keyring, entries: log.entries, knowledge: knowledge)
    }

    /// The findings about replication that `conclave status` shows, except those about unreachable regions.
    func findings() throws -> [Finding] {
        try ReplicaFindings(store: store, contactTracker: RegionContactTracker()).findings(at: context.clock())
    }
}

struct SetUpFailure: Error, CustomStringConvertible {
    let description: String
}

private struct SimulatedRuntime: RegionRuntime {
    let scheduler: Scheduler
    unowned let network: SimulatedNetwork
    let clusterIndex: Int

    var now: ContinuousClock.Instant { scheduler.now }

    /// Wakes up late, which varies the order of events and saves idle rounds.
    func sleep(for duration: Duration) async throws {
        try await scheduler.sleep(milliseconds: Int64(duration / .milliseconds(1)) + scheduler.draw(1...300))
    }

    func runBlocking<Value: Sendable>(_ work: @escaping @Sendable () throws -> Value) async throws -> Value {
        let value = try work()
        // Blocking work ignores cancellation.
        try? await scheduler.sleep(milliseconds: scheduler.draw(0...5))
        return value
    }

    func makeRandomGenerator() -> any RandomNumberGenerator { SplitMix(seed: scheduler.random.next()) }

    func connect(
        to address: NodeAddress, of region: RegionRecord, as credential: Credential, on group: any EventLoopGroup
    )
        async throws(RegionLinkFailure) -> any RegionConnection
    {
        try network.connect(network.clusters[clusterIndex], to: address, of: region)
    }
}

/// Treats every caller as the account's root.
private struct RootAuthorizer: OverwriteAuthorizer {
    func allows(_ requester: [UInt8], toOverwrite secret: SecretAccessAttributes) -> Bool { true }
    func isRoot(_ requester: [UInt8], of account: AccountID) -> Bool { true }
    func hasDeny(_ policy: String) -> Bool { false }
}
