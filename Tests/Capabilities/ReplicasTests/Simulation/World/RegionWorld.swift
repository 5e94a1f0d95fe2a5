import ByteCodec
import Encodings
import Foundation
import Keyring
import LMDB

@testable import RegionLinks
@testable import Replicas
@testable import Standby
@testable import State
@testable import StateSupport

/// One run of three regions. At first, `a` is the home of the accounts, and `b` its standby.
///
/// Unchecked, because only the scheduler's thread touches it.
final class RegionWorld: @unchecked Sendable {
    /// Each seed enables a subset, since some events hide the effects of others.
    enum Feature: CaseIterable {
        case elections, cuts, clockErrors, switchOvers, promotions, restores, practiceCopies, detachments
        case recoveries, olderDisks
        /// `c` is a standby too.
        case secondStandby
        /// `a` cannot dial `b`, which therefore fetches its changes.
        case oneWayLink
        /// Clients write in bursts just before a fence, and their deliveries are lost. Slow, so few seeds have it.
        case fenceRaces
    }

    struct Report: Equatable {
        var violations: [Violation]
        var coverage: Set<String>
        var trace: [String]
    }

    static let regions = ["a", "b", "c"]
    private static let stepCount = 300
    /// How long nothing may change at the end. Above a resume's timeouts, and a rule's first retry.
    private static let stallMilliseconds: Int64 = 70_000

    let scheduler: Scheduler
    let network: SimulatedNetwork
    let ledger: Ledger
    let features: [Feature]

    let directory: String
    var snapshots: [String: SimulatedCluster.Snapshot] = [:]
    var commands: [Task<Void, Never>] = []
    var runningCommands: Set<String> = []
    var coverage: Set<String> = []
    private var clockErrors: [String: Int64] = [:]
    private var lastNumber = 0

    /// Runs a seed up to its first violation, on the calling thread.
    static func run(seed: UInt64) throws -> Report {
        let world = try RegionWorld(seed: seed)
        defer { world.tearDown() }
        try world.setUp()
        var isSound: Bool { world.ledger.violations.isEmpty }
        for _ in 0..<stepCount where isSound { try world.step() }
        if isSound { try world.settle() }
        if isSound { try world.checkReplay() }
        return Report(
            violations: world.ledger.violations,
            coverage: world.coverage.union(world.network.coverage).union(world.ledger.coverage),
            trace: world.scheduler.trace)
    }

    private init(seed: UInt64) throws {
        let scheduler = Scheduler(seed: seed)
        self.scheduler = scheduler
        network = SimulatedNetwork(scheduler: scheduler)
        ledger = Ledger(network: network)

        // The seeds of the default run are sure to have switch-overs, alone and with everything else.
        features =
            switch seed {
            case 1: [.elections, .switchOvers, .secondStandby]
            case 2: Feature.allCases.filter { $0 != .fenceRaces }
            case _ where seed % 25 == 5: [.switchOvers, .secondStandby, .fenceRaces]
            default: Feature.allCases.filter { $0 != .fenceRaces && scheduler.chance($0 == .practiceCopies ? 15 : 50) }
            }
        scheduler.log("seed \(seed) with \(features.map { "\($0)" }.joined(separator: " "))")
        // On a disk, the sync after each entry would take most of the time.
        let files = FileManager.default
        let parent = files.isWritableFile(atPath: "/dev/shm") ? "/dev/shm" : files.temporaryDirectory.path
        directory = "\(parent)/regions-\(Keyring.randomIdentifier())"
        try files.createDirectory(atPath: directory, withIntermediateDirectories: false)
    }

    func nextNumber() -> Int {
        lastNumber += 1
        return lastNumber
    }

    func otherRegion(than cluster: SimulatedCluster) -> String {
        scheduler.pick(Self.regions.filter { $0 != cluster.region })
    }

    func record(_ event: String, _ details: String) {
        coverage.insert(event)
        scheduler.log("\(event) \(details)")
    }

    // MARK: Setting up

    private func setUp() throws {
        for region in Self.regions {
            if features.contains(.clockErrors) { clockErrors[region] = scheduler.draw(-120_000...120_000) }
            try addCluster(region, from: .founding).commit(.createAccount)
        }
        try pairAll()
        let home = network.clusters[0]
        for cluster in network.clusters.dropFirst() {
            try home.commit(.region(.accounts(.share(with: cluster.region)))).throwIfRefused()
            try cluster.commit(.region(.accounts(.follow(home.region)))).throwIfRefused()
        }
        for cluster in network.clusters { cluster.elect() }
        scheduler.run(milliseconds: 1_000)
        // Gives the rules something to backfill.
        for _ in 0..<4 {
            try callAsClient()
            scheduler.run(milliseconds: 20)
        }
        for region in features.contains(.secondStandby) ? ["b", "c"] : ["b"] {
            let rules = [StandbyRule(prefix: "ruled"), StandbyRule(prefix: "/ruled")]
            try home.commit(.standby(.addRules(region: region, rules))).throwIfRefused()
        }
        for cluster in network.clusters { try saveSnapshot(of: cluster) }
        network.enabledFaults = SimulatedNetwork.Fault.allCases.filter { _ in scheduler.chance(60) }
        if features.contains(.fenceRaces) { network.enabledFaults = [.lostRequest] }
    }

    func addCluster(_ region: String, from origin: SimulatedCluster.Origin, isPracticeCopy: Bool = false) throws
        -> SimulatedCluster
    {
        let cluster = try SimulatedCluster(
            region, from: origin, clockError: clockErrors[region] ?? 0, in: directory, on: network)
        cluster.isPracticeCopy = isPracticeCopy
        try ledger.observe(cluster)
        return cluster
    }

    /// Stores what `conclave region add` stores on both sides.
    private func pairAll() throws {
        func canDial(_ caller: SimulatedCluster, _ listener: SimulatedCluster) -> Bool {
            !features.contains(.oneWayLink) || (caller.region, listener.region) != ("a", "b")
        }
        for cluster in network.production {
            for other in network.production where other !== cluster {
                guard var info = try other.context.regionInfo() else { continue }
                if !canDial(cluster, other) { info.endpoints = [] }
                let endpoints = ConfiguredEndpoints(remote: info.endpoints, local: canDial(other, cluster) ? nil : [])
                try cluster.commit(.region(.pair(info, token: nil, configuredEndpoints: endpoints))).throwIfRefused()
            }
        }
    }

    private func tearDown() {
        for command in commands { command.cancel() }
        for cluster in network.clusters where cluster.isRunning { cluster.stop() }
        scheduler.run(milliseconds: 60_000)
        precondition(scheduler.taskCount == 0, "a task ignores its cancellation; \(scheduler.trace[0])")
        // A leftover temporary folder is harmless.
        try? FileManager.default.removeItem(atPath: directory)
    }

    // MARK: Steps

    private func step() throws {
        let cluster = scheduler.pick(network.production)
        let other = otherRegion(than: cluster)
        switch scheduler.draw(0...299) {
        case 31..<33 where try isWitness(cluster), 55..<61 where try isWitness(cluster): try callAsClient()
        case 0..<6 where features.contains(.elections): elect(in: cluster)
        case 6..<10 where features.contains(.cuts): cut(cluster.region, from: other)
        case 10..<16 where features.contains(.switchOvers): switchOver(preferringHome(to: cluster))
        case 16..<17 where features.contains(.switchOvers): abortSwitchOvers()
        case 17..<23 where features.contains(.switchOvers): try repeatHandover(in: cluster)
        case 23..<25 where features.contains(.promotions): promote(awayFrom: preferringHome(to: cluster))
        case 25..<31: try saveSnapshot(of: cluster)
        case 31..<33 where features.contains(.restores): try destroyAndRestore(cluster)
        case 33..<35 where features.contains(.practiceCopies): try rehearseRestore(of: preferringHome(to: cluster))
        case 35..<55: try followAdvice(in: cluster)
        case 55..<57 where features.contains(.recoveries): try recoverFromSurvivor(of: cluster)
        case 57..<61 where features.contains(.olderDisks): try revertToOlderDisks(cluster)
        // A fence is short, and would rarely meet an abort otherwise.
        case 61..<70 where cluster.view.fenceTarget != nil: abortSwitchOvers()
        default: try callAsClient()
        }
        scheduler.run(milliseconds: scheduler.draw(1...70))
    }

    /// Returns the home of the accounts most of the time, since it has most primaries.
    func preferringHome(to cluster: SimulatedCluster) -> SimulatedCluster {
        scheduler.chance(85) ? cluster.view.home.flatMap { network[$0.region] } ?? cluster : cluster
    }

    private func elect(in cluster: SimulatedCluster) {
        record("election", "in \(cluster.name)")
        cluster.elect()
        for region in Self.regions { network.recordDisturbance(between: cluster.region, and: region) }
        // Proposes what `StandbyGate` and `ReadinessReporter` do on a node that has started.
        cluster.commit(Command(StandbyRotationCommand.requestTakeoverCheck))
        cluster.commit(Command(ReadinessCommand(region: otherRegion(than: cluster), json: Array("{}".utf8))))
    }

    func cut(_ region: String, from other: String) {
        record("cut", "\(region) from \(other)")
        network.cuts.insert([region, other])
        network.recordDisturbance(between: region, and: other)
        scheduler.after(scheduler.draw(200...SimulatedNetwork.delayMillisecondsMax)) {
            self.network.cuts.remove([region, other])
        }
    }

    // MARK: The end

    /// Ends the faults, lets the operator follow the product's advice, and compares the regions.
    private func settle() throws {
        scheduler.log("the faults end")
        network.enabledFaults = []
        scheduler.run(milliseconds: SimulatedNetwork.delayMillisecondsMax)
        endRehearsal()
        let start = scheduler.milliseconds
        var remaining: [Violation]
        repeat {
            remaining = try stalledQueues()
            let isDrained = remaining.isEmpty
            if isDrained { ledger.checkTakenOverPrimaries() }
            for cluster in network.production {
                try followAdvice(in: cluster, mayRejoin: isDrained)
            }
            remaining += try ledger.differences()
            let quietMilliseconds = scheduler.milliseconds - ledger.lastChangeAt
            if remaining.isEmpty, quietMilliseconds > 500 { break }
            scheduler.run(milliseconds: 1_000)
        } while scheduler.milliseconds < min(max(start, ledger.lastChangeAt) + Self.stallMilliseconds, start + 150_000)
        remaining.forEach(ledger.report)
    }

    private func stalledQueues() throws -> [Violation] {
        var violations: [Violation] = []
        for cluster in network.production {
            for other in network.production where other !== cluster {
                let history = try cluster.store.replicas.region(other.region)?.remoteHistoryID
                var count = try cluster.store.sharedAccounts.pending(for: other.region).count
                try cluster.store.environment.read { txn in
                    try cluster.store.tables.deliveries.raw.forEach(
                        prefix: StateKeys.deliveries(to: other.region).span.bytes, in: txn
                    ) { _, _ in
                        count += 1
                        return .continue
                    }
                }
                if try history == 0 || history != other.store.replicas.region(cluster.region)?.localHistoryID {
                    violations.append(
                        Violation(rule: .progress, text: "\(cluster.name) has no session with \(other.name)"))
                } else if count > 0 {
                    violations.append(
                        Violation(rule: .progress, text: "\(cluster.name) has \(count) changes left for \(other.name)"))
                }
            }
        }
        return violations
    }

    /// Applies each log to an empty store, as another node of the cluster would.
    private func checkReplay() throws {
        for cluster in network.production {
            let store = try SimulatedCluster.makeStore(
                at: "\(directory)/replay-\(cluster.name)", region: cluster.region, keyring: cluster.store.keyring)
            var appliedCount = 0
            func apply(through count: Int) throws {
                try store.environment.write { txn in
                    for index in appliedCount..<count {
                        _ = try store.apply(cluster.log.entries[index], at: UInt64(index + 1), in: &txn)
                    }
                }
                appliedCount = count
            }
            for restore in cluster.lineage.restores {
                try apply(through: restore.entryCount)
                try store.separateFromOriginal(timelineID: restore.timeline)
            }
            try apply(through: cluster.log.entries.count)
            if try store.committedStateHash() != cluster.store.committedStateHash() {
                ledger.report(Violation(rule: .deterministicApply, text: "a replay of \(cluster.name) differs"))
            }
        }
    }
}
