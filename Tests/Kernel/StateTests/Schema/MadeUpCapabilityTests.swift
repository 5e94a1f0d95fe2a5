import AuditRecords
import ByteCodec
import Keyring
import LMDB
import Testing

import struct Raft.NodeID

@testable import Crypto
@testable import State
@testable import StateSupport

// MARK: A capability that keeps keys in numbered lockers

extension SweptTable {
    fileprivate static let lockers = SweptTable(rawValue: 200)
}

extension TableDescription {
    /// Maps a locker number to its wrapped key. Rows are sealed.
    fileprivate static let lockers = TableDescription(
        "lockers", snapshotOrder: 200,
        sweep: .sealed(.lockers) { wrapped, _, step in
            guard step.isWrappedUnderOldTerm(wrapped.span.bytes) else { return wrapped }
            return try step.store.keyring.rewrapCredential(
                wrapped, accessKeyID: "locker", account: "", term: step.keyTerm)
        }, verify: nil)
}

private struct LockerTaken: StateRefusal {
    static let tags = [200]

    let number: UInt8

    func write(to bytes: inout [UInt8]) { bytes += [UInt8(Self.tags[0]), number] }
}

extension LockerTaken {
    init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) { number = try reader.number() }
}

private struct FillLocker: StateCommand {
    static let tags = [200]

    let number: UInt8
    let wrappedKey: [UInt8]

    func write(to bytes: inout [UInt8]) {
        bytes += [UInt8(Self.tags[0]), number]
        bytes.write(field: wrappedKey)
    }

    var level: FeatureLevel { .newest }
    func effects(in schema: Schema) -> CommandEffects { .none }
    var lowDiskExemption: Revocation? { nil }
    var requiresConfirmedTime: Bool { true }
    func wrappedKeys(of account: AccountID) -> [WrappedKey] {
        WrappedKey.all([wrappedKey], in: .lockers, key: [number])
    }
    func resourceFingerprint(in transition: Transition, _ txn: borrowing WriteTransaction) -> Digest? { nil }
    func recordSystemEvents(of outcome: Outcome, in transition: inout Transition) {}
    func addAuditFields(_ outcome: Outcome, in fields: inout AuditFields) {}

    func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        let table = transition.tables[.lockers]
        let key = [number]
        guard try transition.store.open(table, key: key.span.bytes, in: txn) == nil else {
            throw StoreFailure.refusal(LockerTaken(number: number))
        }
        try transition.seal(table, key: key.span.bytes, plaintext: wrappedKey.span.bytes, in: &txn)
        return .done
    }
}

extension FillLocker {
    init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        number = try reader.number()
        wrappedKey = try reader.field()
    }
}

// MARK: Tests

@Suite("The kernel runs a capability that is not built in", .timeLimit(.minutes(5)))
struct MadeUpCapabilityTests {
    private static let schema = Schema([
        StateDescription(commands: [FillLocker.self], refusals: [LockerTaken.self], tables: [.lockers])
    ])

    private let keyring = Keyring.forTesting()
    /// The keyring of a proposer that has not seen any key rotation.
    private let oldKeys: Keyring
    private let fixture: StoreFixture
    private let directory: SnapshotDirectory

    init() throws {
        oldKeys = keyring.copy()
        fixture = try StoreFixture(keyring: keyring, schema: Self.schema)
        directory = try SnapshotDirectory()
    }

    private func fill(_ number: UInt8, with text: String) -> Command {
        let wrapped = oldKeys.wrapCredential(
            SecretBytes(copying: text.utf8.span.bytes), accessKeyID: "locker", account: "")
        return Command(FillLocker(number: number, wrappedKey: wrapped))
    }

    private func locker(_ number: UInt8, in store: StateStore) throws -> String? {
        let key = [number]
        let row = try store.environment.read { txn in
            try store.open(store.tables[.lockers], key: key.span.bytes, in: txn)
        }
        guard let row else { return nil }
        let secret = try store.keyring.unwrapCredential(row.span.bytes, accessKeyID: "locker", account: "")
        return secret.unwipedString
    }

    @Test("its command round-trips and is applied, and its refusal is remembered")
    func apply() throws {
        let mutation = Mutation(
            account: StoreFixture.account, at: fixture.now, keyTerm: 1, command: fill(1, with: "one"))
        let bytes = mutation.encode()
        let decoded = try Mutation(decoding: bytes.span.bytes, schema: Self.schema)
        #expect(decoded == mutation)
        #expect(throws: DecodingFailure.unknownValue) { try Mutation(decoding: bytes.span.bytes, schema: Schema([])) }
        #expect(try fixture.apply(decoded) == .done)

        let second = Mutation(
            account: StoreFixture.account, at: fixture.now, keyTerm: 1, command: fill(1, with: "other"))
        let refused = Outcome.failed(.refusal(LockerTaken(number: 1)))
        #expect(try fixture.apply(second) == refused)
        #expect(try fixture.apply(second) == refused, "read from the table of outcomes")
        #expect(try locker(1, in: fixture.store) == "one")
    }

    @Test("its table is included in snapshots, which a program without the capability refuses")
    func snapshot() throws {
        try fixture.apply(fill(1, with: "one"))
        let written = try fixture.store.writeSnapshot(to: directory.image, attachment: [])
        #expect(written.tables.map(\.name) == ["proposals", "proposalOrder", "lockers", "meta"])
        let target = try StoreFixture(keyring: keyring, schema: Self.schema)
        #expect(try target.store.install(snapshot: directory.image) == written)
        #expect(try target.dump() == fixture.dump())
        #expect(try locker(1, in: target.store) == "one")

        let without = try StoreFixture(keyring: keyring, schema: Schema([]))
        #expect(throws: SnapshotError.contradictory("it has a table 'lockers', which does not exist")) {
            try without.store.install(snapshot: directory.image)
        }
    }

    @Test("key rotation rewraps its keys, including one written after the sweep has passed")
    func rekeying() throws {
        let keyFile = directory.path + "/keyring"
        try fixture.createClusterWithSealedKey()
        try fixture.apply(fill(1, with: "early"))
        try fixture.rekey(keyFile: keyFile) { $0.phase == .rewrapping && $0.sweepCursor == nil }
        #expect(try fixture.apply(fill(2, with: "late")) == .done)
        #expect(try fixture.store.rekeying().sweepCursor == SweepCursor(table: .lockers, key: [2]))
        try fixture.rekey(keyFile: keyFile) { $0.phase == .idle }
        #expect(keyring.terms == 2...2)
        #expect(try [locker(1, in: fixture.store), locker(2, in: fixture.store)] == ["early", "late"])
        #expect(try fixture.apply(fill(3, with: "too late")) == .failed(.accessChanged))
    }
}
