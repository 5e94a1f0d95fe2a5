import Keyring
import LMDB
import Logging
import MemoryLog
import Requests
import Testing

@testable import Crypto

@testable import Secrets
@testable import SecretsSupport
@testable import State
@testable import StateSupport

@Suite("State migration")
struct MigrationTests {
    let keyring = Keyring.forTesting()

    /// Returns a test migration that prepends `mark` to each policy that starts with `old`.
    private static func marking(_ mark: String, over old: String) -> Migration {
        Migration(level: .v0_2, table: "policies") { key, transition, txn in
            guard let text = try transition.store.open(transition.tables.policies, key: key.span.bytes, in: txn),
                text.starts(with: old.utf8)
            else {
                return
            }
            try transition.seal(
                transition.tables.policies, key: key.span.bytes, plaintext: (Array(mark.utf8) + text).span.bytes,
                in: &txn)
        }
    }
    private static let one = marking("1", over: "{")
    private static let two = marking("2", over: "1{")

    private func fixture(_ migrations: [Migration] = [one]) throws -> StoreFixture {
        try StoreFixture(keyring: keyring, layout: .v0_1, migrations: migrations)
    }

    /// Returns a mutation with a fixed ID, so that it is identical on every node.
    private func mutation(_ number: UInt64, _ command: Command) -> Mutation {
        Mutation(
            id: ProposalID(high: 1, low: number), account: StoreFixture.account, at: StoreFixture.start,
            keyTerm: keyring.currentTerm,
            command: command)
    }

    /// Applies 250 secrets with policies, followed by the entry that raises the level.
    private func fill(_ fixture: StoreFixture) throws {
        try fixture.apply(
            (0..<250).flatMap { number in
                [
                    mutation(2 * number, .createSecret(CreateSecret(secret: .of("s\(number)")))),
                    mutation(2 * number + 1, .putResourcePolicy(.of("s\(number)"), policy: "{}")),
                ]
            })
        try fixture.passMembership([], level: .v0_2, at: 501, term: 0)
    }

    private func step(_ fixture: StoreFixture, at index: UInt64) throws {
        try fixture.store.environment.write { txn in
            _ = try fixture.store.apply(mutation(index, .migrate), at: index, in: &txn)
        }
    }

    /// Counts the policies that start with `marks`.
    private func marked(_ fixture: StoreFixture, _ marks: String = "1") throws -> Int {
        try fixture.dump().filter { $0.table == "policies" }.count { row in
            try keyring.openRecord(row.value.span.bytes, table: row.table, key: row.key.span.bytes).starts(
                with: (marks + "{").utf8)
        }
    }

    @Test("each step migrates a batch, and nodes agree despite a crash or a snapshot install")
    func steps() throws {
        let first = try fixture()
        try fill(first)
        #expect(try first.store.isMigrating() && marked(first) == 0)
        try step(first, at: 502)
        #expect(try marked(first) == Migration.rowsPerStep)

        struct Crash: Error {}
        let before = try first.dump()
        #expect(throws: Crash.self) {
            try first.store.environment.write { txn in
                _ = try first.store.apply(mutation(503, .migrate), at: 503, in: &txn)
                throw Crash()
            }
        }
        #expect(try first.dump() == before)

        let directory = try SnapshotDirectory()
        try first.store.writeSnapshot(to: directory.image, attachment: [])
        let second = try fixture()
        try second.store.install(snapshot: directory.image)
        var index: UInt64 = 503
        while try first.store.isMigrating() {
            for fixture in [first, second] { try step(fixture, at: index) }
            index += 1
        }
        #expect(try index == 506 && marked(first) == 250 && !second.store.isMigrating())
        #expect(try first.dump() == second.dump())
        #expect(try first.store.committedStateHash() == second.store.committedStateHash())
        // A step after the migration has finished changes nothing.
        try step(first, at: index)
        #expect(try marked(first) == 250)
    }

    @Test("the leader proposes steps until nothing is left")
    func migrator() async throws {
        let fixture = try fixture()
        try fill(fixture)
        let quiet = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        let log = MemoryLog(stateMachine: fixture.store, appliedIndex: 501, logger: quiet) { Issue.record("\($0)") }
        let state = StateHandle(store: fixture.store, log: log, visibility: log.applier, clock: { StoreFixture.start })
        try await Migrator(logger: quiet).proposeNextSteps(with: state)
        log.close()
        #expect(try marked(fixture) == 250 && !fixture.store.isMigrating())
    }

    @Test("migrations run in order")
    func order() throws {
        let fixture = try fixture([Self.one, Self.two])
        try fill(fixture)
        var index: UInt64 = 502
        while try fixture.store.isMigrating() {
            try step(fixture, at: index)
            index += 1
        }
        #expect(try marked(fixture, "21") == 250)
    }

    @Test("the level never decreases, and raising it without migrations starts none")
    func level() throws {
        let fixture = try fixture([])
        let level = { try fixture.store.environment.read { txn in try fixture.store.level(in: txn) } }
        #expect(try level() == .v0_1)
        try fixture.passMembership([], level: .v0_2, at: 1, term: 1)
        #expect(try level() == .v0_2)
        try fixture.passMembership([], level: .v0_1, at: 2, term: 1)
        #expect(try level() == .v0_2 && !fixture.store.isMigrating())
    }

    @Test("a release supports the levels up to its own")
    func releases() {
        #expect(
            FeatureLevel.v0_1.isSupported(to: "0.1.0") && !FeatureLevel.v0_2.isSupported(to: "0.1.0")
                && !FeatureLevel.v0_2.isSupported(to: "0.1.9"))
        #expect(
            FeatureLevel.v0_2.isSupported(to: "0.2.0") && FeatureLevel.v0_2.isSupported(to: "0.10.0")
                && FeatureLevel.v0_2.isSupported(to: "1.0.0"))
        #expect(FeatureLevel.newest.release != nil)
        let unknown = FeatureLevel(rawValue: FeatureLevel.newest.rawValue + 1)
        #expect(unknown.release == nil && !unknown.isSupported(to: "9.0.0"))
    }
}
