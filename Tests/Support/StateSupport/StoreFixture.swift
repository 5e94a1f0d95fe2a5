import Foundation
import Keyring
import LMDB
import SeededRandom

@testable import Crypto

@testable import Requests

@testable import State

/// A state in a temporary directory, and a log that is a counter.
final class StoreFixture {
    static let scope = ARNScope(region: "eu-north-1")
    static let account = AccountID("123456789012") ?? placeholder
    static let otherAccount = AccountID("210987654321") ?? placeholder
    private static var placeholder: AccountID { preconditionFailure("twelve digits are an account") }
    /// 2025-06-01T00:00:00Z, a day's first moment.
    static let start = Timestamp(millisecondsSince1970: 1_748_736_000_000)
    /// Before and after ``FeatureLevel/v0_3``.
    static let layouts: [FeatureLevel] = [.v0_2, .newest]

    let store: StateStore
    private let directory: String
    /// Index of the last entry.
    private(set) var index: UInt64 = 0
    /// What was applied one by one.
    private(set) var log: [Mutation] = []
    /// The proposer's clock; moves on by a second with every command.
    var now = StoreFixture.start
    /// Whose rules the commands follow.
    var level = FeatureLevel.newest

    /// - Parameters:
    ///   - layout: The level whose layout the state has from its beginning.
    ///   - migrations: In place of those of the schema.
    init(
        keyring: Keyring = .forTesting(), scope: ARNScope = StoreFixture.scope, layout: FeatureLevel = .newest, schema: Schema,
        migrations: [Migration]? = nil
    ) throws {
        directory = FileManager.default.temporaryDirectory.appendingPathComponent("store-" + Keyring.randomIdentifier()).path
        let store = try Self.open(directory, keyring: keyring, scope: scope, schema: schema, migrations: migrations)
        try store.environment.write { txn in try store.setLevel(layout, in: &txn) }
        self.store = store
    }

    deinit { try? FileManager.default.removeItem(atPath: directory) } // a leftover in the temporary folder harms nobody

    static func open(
        _ directory: String, keyring: Keyring, scope: ARNScope, schema: Schema, migrations: [Migration]? = nil
    ) throws -> StateStore {
        var configuration = Environment.Configuration(path: directory)
        configuration.durability = .noMetaSync
        return try StateStore(
            environment: try Environment(configuration), keyring: keyring, scope: scope, schema: schema, migrations: migrations ?? schema.migrations)
    }

    /// Applies a command as the next entry.
    @discardableResult
    func apply(_ command: Command, account: AccountID = StoreFixture.account, at time: Timestamp? = nil) throws -> Outcome {
        now = now.adding(milliseconds: 1_000)
        var mutation = Mutation(account: account, at: time ?? now, keyTerm: store.keyring.currentTerm, level: level, command: command)
        mutation.steadyTime = store.steadyClock.steadyTime(ifJumpedTo: mutation.at)
        return try apply(mutation)
    }

    @discardableResult
    func apply(_ mutation: Mutation) throws -> Outcome {
        index += 1
        log.append(mutation)
        return try store.environment.write { txn in try store.apply(mutation, at: index, in: &txn) }
    }

    /// Moves ``now`` as a bad time server would.
    func jumpClock(days: Int) {
        store.steadyClock.start(from: SteadyClock.Report(time: now.millisecondsSince1970))
        now = now.adding(days: days)
    }

    // MARK: Short forms

    func dump() throws -> [DumpedRow] { try store.dump() }

    func rowCount(_ name: String) throws -> Int { try dump().count { $0.table == name } }
}

struct DumpedRow: Equatable {
    var table: String
    var key: [UInt8]
    var value: [UInt8]
}

extension StateStore {
    /// Every row of every table, in order.
    func dump() throws -> [DumpedRow] {
        try environment.read { txn in
            var rows: [DumpedRow] = []
            for table in tables.all {
                try table.raw.forEach(in: txn) { key, value in
                    rows.append(DumpedRow(table: table.name, key: key.withUnsafeBytes { [UInt8]($0) }, value: value.withUnsafeBytes { [UInt8]($0) }))
                    return .continue
                }
            }
            return rows
        }
    }
}

extension Mutation {
    /// Has the same id, account, time and term on every call, so that its bytes can be compared with golden ones.
    static func fixed(_ command: Command) -> Mutation {
        Mutation(
            id: ProposalID(high: 0x0102_0304_0506_0708, low: 0x090A_0B0C_0D0E_0F10), account: StoreFixture.account,
            at: Timestamp(millisecondsSince1970: 0x0123_4567_89AB), keyTerm: 7, level: .v0_1, command: command)
    }
}

extension Outcome {
    var failure: StoreFailure? { if case .failed(let failure) = self { failure } else { nil } }
}

extension SplitMix {
    mutating func chance(_ percent: Int) -> Bool { Int.random(in: 0..<100, using: &self) < percent }
}

extension StoreFixture {
    /// Applies many commands in one transaction.
    func applyAll(_ body: (_ apply: (Command, AccountID, Timestamp) throws -> Void) throws -> Void) throws {
        var mutations: [Mutation] = []
        try body { command, account, time in
            mutations.append(Mutation(account: account, at: time, keyTerm: store.keyring.currentTerm, command: command))
        }
        try apply(mutations)
    }

    /// Applies mutations as the next entries, in one transaction.
    func apply(_ mutations: [Mutation]) throws {
        let first = index + 1
        try store.environment.write { txn in
            for (offset, mutation) in mutations.enumerated() { _ = try store.apply(mutation, at: first + UInt64(offset), in: &txn) }
        }
        index += UInt64(mutations.count)
    }
}

extension StateStore {
    /// Hash over every change that is committed.
    func committedStateHash() throws -> Digest {
        try environment.read { txn in try position(in: txn).stateHash }
    }
}
