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

/// One cluster: a real store, and the product's leader tasks and operator commands on top of it. A restore, a recovery
/// or a revert makes a new one with the same region.
///
/// Unchecked, because only the scheduler's thread touches it.
final class SimulatedCluster: @unchecked Sendable {
    struct Snapshot {
        let path: String
        let keyring: Keyring
        let entries: [Mutation]
        let knowledge: Knowledge
        let view: ClusterContents
        let lineage: Lineage
        let identity: NodeIdentity
        /// The name of the cluster that has saved it.
        let source: String
        /// By region: the last `DeliveryCheckpoint` that was sent there.
        let checkpoints: [String: UInt64]
    }

    enum Origin {
        case founding
        case restore(Snapshot)
        /// - `uncertainCount`: How many of its last entries the survivor does not know to be committed.
        case survivor(Snapshot, uncertainCount: Int)
        case olderDisks(Snapshot)

        var snapshot: Snapshot? {
            switch self {
            case .founding: nil
            case .restore(let snapshot), .survivor(let snapshot, _), .olderDisks(let snapshot): snapshot
            }
        }
    }

    /// What a cluster inherits from the one whose state it continues.
    struct Lineage {
        /// The changes that restores have made outside the log, which a replay must repeat.
        var restores: [(entryCount: Int, timeline: TimelineID)] = []
        /// The regions that the operator has asked to resume since the last restore or revert; nil if there was none.
        var resumedRegions: Set<String>?
    }

    private static let logger = Logger(label: "simulation") { _ in SwiftLogNoOpLogHandler() }

    let region: String
    /// The region and a number that is unique in the run.
    let name: String
    let log: SimulatedLog
    let certificate: Certificate
    let context: LocalClusterContext
    let origin: Origin
    var lineage: Lineage
    /// The timeline on which the cluster has started, and those of its reverts.
    var timelines: [TimelineID]
    /// Whether the cluster was restored beside its living original.
    var isPracticeCopy = false
    /// The state after the last entry.
    var view = ClusterContents()
    var knowledge: Knowledge
    /// For the step that repeats one.
    var acceptedHandovers: [Command] = []

    private let scheduler: Scheduler
    private let identity: NodeIdentity
    private var leaderTasks: [Task<Void, Never>] = []

    var store: StateStore { log.store }
    var isFounding: Bool { origin.snapshot == nil }
    var isRunning: Bool { !log.isClosed }
    var handler: RegionHandler { RegionHandler(context, group: MultiThreadedEventLoopGroup.singleton) }

    /// Writes the first entries as `Refounding` does.
    ///
    /// - Parameter clockError: In milliseconds.
    init(_ region: String, from origin: Origin, clockError: Int64, in directory: String, on network: SimulatedNetwork)
        throws
    {
        let scheduler = network.scheduler
        let snapshot = origin.snapshot
        self.scheduler = scheduler
        self.region = region
        self.origin = origin
        name = "\(region)\(network.clusters.count)"
        knowledge = snapshot?.knowledge ?? Knowledge()
        lineage = snapshot?.lineage ?? Lineage()
        let keyring = snapshot?.keyring ?? .forTesting(clusterID: String(repeating: region, count: 32))
        let store = try Self.makeStore(at: "\(directory)/\(name)", region: region, keyring: keyring)
        if let snapshot { _ = try store.install(snapshot: snapshot.path) }
        log = SimulatedLog(store: store, entries: snapshot?.entries ?? [], scheduler: scheduler, logger: Self.logger)

        let clock: StateHandle.Clock = { scheduler.wallTime.adding(milliseconds: clockError) }
        let identity: NodeIdentity
        switch origin {
        case .founding: identity = try Self.addFirstNode(to: log, at: clock())
        case .restore(let snapshot):
            let timeline = TimelineID(rawValue: scheduler.random.next())
            try store.separateFromOriginal(timelineID: timeline)
            lineage.restores.append((snapshot.entries.count, timeline))
            lineage.resumedRegions = []
            identity = try Self.addFirstNode(to: log, at: clock())
        case .survivor(let snapshot, let uncertainCount):
            identity = snapshot.identity
            try Self.takeOver(log, by: identity.node, committedIndex: log.entries.count - uncertainCount, at: clock())
        case .olderDisks(let snapshot): identity = snapshot.identity
        }
        self.identity = identity
        timelines = [try store.timeline().id]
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

    /// Writes the entries of `conclave cluster recover` in a cluster without a backup.
    private static func takeOver(_ log: SimulatedLog, by survivor: NodeID, committedIndex: Int, at time: Timestamp)
        throws
    {
        let index = UInt64(committedIndex)
        let commands: [Command] = [
            Command(TimelineCommand.forkAfterRecovery(commitIndex: index)), .cluster(.refound(by: .survivor(survivor))),
            .recovery(.begin(RecoveryRecord(isSalvage: false, recoveredAt: time, committedIndex: index, backup: nil))),
        ]
        for command in commands {
            try log.commit(
                Mutation(account: .nobody, at: time, keyTerm: log.store.keyring.currentTerm, command: command)
            ).throwIfRefused()
        }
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
        let checkpoints = try RegionWorld.regions.map { ($0, try store.comparisons.checkpoint(.sent, of: $0).number) }
        return Snapshot(
            path: path, keyring: store.keyring, entries: log.entries, knowledge: knowledge, view: view,
            lineage: lineage, identity: identity, source: name,
            checkpoints: Dictionary(uniqueKeysWithValues: checkpoints))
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
    func hasDeny(_ policy: String) -> Bool { false }
}
