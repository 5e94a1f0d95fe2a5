import AuditRecords
import Keyring
import LMDB
import Requests
import SeededRandom

import struct Raft.NodeID

@testable import SecretsSupport
@testable import State
@testable import StateSupport

/// Acts as the leader of a cluster with the shipped schema: draws commands from a seed, applies them and keeps the log.
///
/// A capability's generator proposes its commands in the order of a resource's life, each with some chance, and reads
/// the state as the real proposer does. Other generators interrupt it, and some of its entries arrive late or twice.
/// Values are really encrypted, so a seed repeats the commands and outcomes, but not the ciphertexts.
final class LogGenerator {
    typealias Generator = () throws -> Void

    /// Proposes commands of one family.
    struct Proposer<Family: StateCommand> {
        let generator: LogGenerator

        func callAsFunction(_ percent: Int, _ command: @autoclosure () throws -> Family) throws {
            if generator.chance(percent) { try generator.submit(Command(command())) }
        }
    }

    private var generators: [Generator] {
        [
            generateSuccession, generateAppliedSections,
            generateAccounts, generateCluster, generateAudit, generateRekeying, generateAccessRequests, generateBackups,
            generateExposure, generateKMS, generateKubernetes, generateNotifications, generateParameters,
            generateProviders, generateSeals, generateSecrets, generateSignIn, generateFunctions, generateRotation,
            generateRegions, generateSharedAccounts, generatePrimaries, generateReplicas, generateAccountReplicas,
            generateStandby, generateStandbyRotation, generateParameterReplicas, generateSwitchOver, generateResume,
        ]
    }

    private let fixture: StoreFixture
    private let directory: SnapshotDirectory
    private var lateEntries: [[UInt8]] = []
    private var appliedIDs: Set<ProposalID> = []
    private var mayInterrupt = false
    private var raftTerm: UInt64
    var random: SplitMix
    var secretCommands: CommandGenerator
    var log = GeneratedLog()
    /// The account and the time of the next proposal.
    var account = StoreFixture.account
    var now = StoreFixture.start

    var store: StateStore { fixture.store }
    var keyring: Keyring { store.keyring }
    var keyFile: String { directory.path + "/keyring" }

    init(seed: UInt64, continuing fixture: StoreFixture) throws {
        self.fixture = fixture
        directory = try SnapshotDirectory()
        raftTerm = try fixture.store.committedPosition().term
        // Mixes in the index, or a continued log would repeat its proposal IDs, which are deduplicated.
        random = SplitMix(seed: seed &+ (try fixture.store.committedIndex()))
        secretCommands = CommandGenerator(seed: ~seed, keyTerm: 1)
        log.keyrings = [keyring.copy()]
    }

    /// Runs all generators for 8 to 100 rounds, until every command has taken effect.
    ///
    /// The cluster starts as a restored one with an old layout, so that there are rotations to resume and rows to
    /// migrate. The first two rounds have the level before `level`, if that is still served.
    static func generateLog(seed: UInt64, level: FeatureLevel = .newest) throws -> GeneratedLog {
        let fixture = try StoreFixture(layout: .v0_2, schema: GeneratedLog.schema)
        try fixture.store.separateFromOriginal(timelineID: TimelineID(rawValue: ~seed))
        let generator = try LogGenerator(seed: seed, continuing: fixture)
        try generator.runRounds(endingAt: level)
        return generator.log
    }

    private func runRounds(endingAt level: FeatureLevel) throws {
        try saveCheckpoint()
        try createCluster()
        try createSecretToMigrate()
        try upgrade(to: max(FeatureLevel(rawValue: level.rawValue - 1), .oldestServed))
        mayInterrupt = true
        for round in 1...100 where round <= 8 || !log.coverage.missing.isEmpty {
            if round == 3 { try upgrade(to: level) }
            for generator in generators.shuffled(using: &random) {
                try run(generator)
                if chance(30), !lateEntries.isEmpty { try append(.sealed(lateEntries.removeFirst())) }
            }
            // Powers of two keep the checkpoints few, however long the log gets.
            if round.nonzeroBitCount == 1 { try saveCheckpoint() }
            now = now.adding(days: pick([0, 1, 8]))
            raftTerm += 1
            try append(.noop)
        }
        try saveCheckpoint()
    }

    private func run(_ generator: Generator) throws {
        let interruptedAccount = account
        account = chance(80) ? StoreFixture.account : StoreFixture.otherAccount
        try generator()
        account = interruptedAccount
    }

    private func upgrade(to level: FeatureLevel) throws { try append(.membership([1], level)) }

    private func saveCheckpoint() throws {
        try store.writeSnapshot(to: directory.image, attachment: [])
        log.checkpoints.append(
            GeneratedLog.Checkpoint(
                index: log.entries.count, rows: try store.dump(), snapshot: try content(of: directory.image),
                keyring: keyring.copy()))
    }

    // MARK: Proposing

    func proposer<Family>(of _: Family.Type) -> Proposer<Family> { Proposer(generator: self) }

    /// Proposes a command, unless the cluster's level is too low for it.
    func submit(_ command: Command) throws {
        let level = max(try store.level(), .oldestServed)
        guard command.level <= level else { return }
        var mutation = Mutation(
            id: ProposalID(high: random.next(), low: random.next()), account: account, at: now,
            keyTerm: keyring.currentTerm, basis: try store.committedIndex(), level: level, command: command)
        if chance(30) { mutation.origin = auditOrigin() }
        if mutation.id.low.isMultiple(of: 20) { mutation.steadyTime = now.adding(days: -30) }
        // No caller proposes the steps of a key rotation, so they have no permit. Nor has the cluster's setup.
        if mayInterrupt, !(command.value is RekeyCommand), chance(10) {
            mutation.permit = Permit(accountRevisions: [try accountRevision()])
        }
        now = now.adding(milliseconds: number(-500...2_000))
        if mayInterrupt { try interrupt(command) }

        let encoded = mutation.encode()
        let sealed = keyring.sealLogEntry(encoded.span.bytes)
        log.proposals.append(mutation)
        if mayInterrupt, chance(2) {
            lateEntries.append(sealed)
            if chance(50) { return }
        }
        try append(.sealed(sealed))
    }

    /// Sometimes lets other commands overtake one that is already built. A key rotation may outdate its wrapped keys.
    private func interrupt(_ command: Command) throws {
        mayInterrupt = false
        if chance(1) { try run(pick(generators)) }
        if !command.value.wrappedKeys(of: account).isEmpty, chance(5) { try generateRekeying() }
        mayInterrupt = true
    }

    private func append(_ content: Applier.Entry.Content) throws {
        let entry = Applier.Entry(index: try store.committedIndex() + 1, term: raftTerm, content: content, byteCount: 0)
        let opened = try store.opened(entry)
        let mutation: Mutation? = if case .mutation(let mutation) = opened.content { mutation } else { nil }
        let isEffective = try mutation.map { try appliedIDs.insert($0.id).inserted && changesRows($0, at: entry.index) }
        let outcome = try store.environment.writeWithoutSync { txn in try store.apply([opened], in: &txn)[0] }
        if let mutation, isEffective == true, outcome.failure == nil { log.coverage.recordEffect(of: mutation.command) }
        log.entries.append(entry)
        log.outcomes.append(outcome)
        log.stateHashes.append(try store.committedStateHash())
    }

    /// Applies the bare command and rolls it back. The entry would not tell, since it also stores its outcome.
    private func changesRows(_ mutation: Mutation, at index: UInt64) throws -> Bool {
        var changeCount = 0
        try store.rollingBack { txn in
            var transition = Transition(
                store, mutation, at: index, term: raftTerm, from: try store.position(in: txn), with: ApplyBuffers(),
                deferring: DeferredPendingRecords())
            // An error other than a refusal is thrown when the entry is applied.
            _ = try? mutation.command.value.apply(in: &transition, &txn)
            changeCount = transition.changeCount
        }
        return changeCount > 0
    }
}
