import Foundation
import Keyring
import LMDB
import Logging
import MemoryLog
import Requests
import Synchronization
import Testing

@testable import Crypto

@testable import Secrets

@testable import State
@testable import StateSupport

/// A state machine that remembers which mutations it saw: position -> the mutation's proposal id, and how often.
///
/// It refuses to be fed out of order, like the real one.
final class RecordingStateMachine: ReplicatedStateMachine {
    let environment: Environment
    let schema = Schema.tested
    private let entries: RawTable
    private let meta: RawTable
    /// Fails the next so many applications with a full disk.
    let fullDiskFailures = Atomic<Int>(0)
    /// Calls of `apply`, over the life of this object.
    let applications = Atomic<Int>(0)

    init(path: String) throws {
        var configuration = Environment.Configuration(path: path)
        configuration.durability = .noMetaSync
        environment = try Environment(configuration)
        entries = try environment.openRawTable("entries")
        meta = try environment.openRawTable("meta")
    }

    func passNoop(at index: UInt64, term: UInt64, in transaction: inout WriteTransaction) throws { preconditionFailure("nobody proposes one") }
    func passMembership(_ encoded: [UInt8], level: FeatureLevel, at index: UInt64, term: UInt64, in transaction: inout WriteTransaction) throws {
        preconditionFailure("nobody proposes one")
    }
    func stateHash(in transaction: borrowing WriteTransaction) throws -> Digest { SHA256.hash(RawSpan()) }
    /// Not sealed, in this machine.
    func openMutation(_ sealed: [UInt8]) throws -> Mutation { try Mutation(decoding: sealed.span.bytes) }
    func installFromPeer(snapshot path: String, willShow: (UInt64) -> Void) throws -> SnapshotSummary { preconditionFailure("nobody proposes one") }

    func store(_ deferred: DeferredPendingRecords, in transaction: inout WriteTransaction) {}

    func apply(_ mutation: Mutation, at index: UInt64, term: UInt64, in transaction: inout WriteTransaction, deferring: DeferredPendingRecords) throws
        -> Outcome
    {
        if fullDiskFailures.load(ordering: .relaxed) > 0 {
            fullDiskFailures.subtract(1, ordering: .relaxed)
            throw LMDBError(.diskFull, during: "apply")
        }
        applications.add(1, ordering: .relaxed)
        let last = try number(meta, 0, in: transaction) ?? 0
        precondition(index == last + 1, "entries come in order")
        try put(entries, index, mutation.id.low, in: &transaction)
        try put(meta, 0, index, in: &transaction)
        return .done
    }

    func committedIndex() throws -> UInt64 {
        try environment.read { try number(meta, 0, in: $0) ?? 0 }
    }

    /// The mutations in the committed state, by position.
    func committed() throws -> [UInt64] {
        try environment.read { transaction in
            var ids: [UInt64] = []
            try entries.forEach(in: transaction) { _, value in
                ids.append(value.withUnsafeBytes { $0.loadUnaligned(as: UInt64.self) })
                return .continue
            }
            return ids
        }
    }

    private func number(_ table: RawTable, _ key: UInt64, in transaction: borrowing some Transaction & ~Copyable) throws -> UInt64? {
        let row = withUnsafeBytes(of: key.bigEndian) { [UInt8]($0) }
        guard let value = try table.get(row.span.bytes, in: transaction) else { return nil }
        return value.withUnsafeBytes { $0.loadUnaligned(as: UInt64.self) }
    }

    private func put(_ table: RawTable, _ key: UInt64, _ value: UInt64, in transaction: inout WriteTransaction) throws {
        let bytes = withUnsafeBytes(of: value) { [UInt8]($0) }
        let row = withUnsafeBytes(of: key.bigEndian) { [UInt8]($0) }
        try table.put(row.span.bytes, bytes.span.bytes, in: &transaction)
    }
}

/// A log over a recording state machine, and what its completions said.
final class LogHarness: Sendable {
    let machine: RecordingStateMachine
    let log: MemoryLog

    init(_ directory: StateDirectory) throws {
        machine = try RecordingStateMachine(path: directory.path)
        log = MemoryLog(
            stateMachine: machine, appliedIndex: try machine.committedIndex(), logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        ) { Issue.record("\($0)") }
    }

    static func mutation(_ number: UInt64, name: String? = nil, policyByteCount: Int = 0) -> Mutation {
        let account = AccountID("123456789012")
        guard let account else { preconditionFailure("twelve digits are an account") }
        let command: Command
        if let name, let secret = SecretName(name), let suffix = ARNSuffix("AbCdEf") {
            command = .putResourcePolicy(SecretReference(name: secret, suffix: suffix), policy: String(repeating: "x", count: policyByteCount))
        } else {
            command = .createAccount
        }
        return Mutation(id: ProposalID(high: 0, low: number), account: account, at: Timestamp(millisecondsSince1970: 0), keyTerm: 1, command: command)
    }

    func propose(_ mutation: Mutation) async -> Result<Outcome, ProposalFailure> {
        await withCheckedContinuation { continuation in log.propose(mutation) { continuation.resume(returning: $0) } }
    }

    func propose(_ numbers: ClosedRange<UInt64>) async {
        await withTaskGroup(of: Void.self) { group in
            for number in numbers { group.addTask { _ = await self.propose(Self.mutation(number)) } }
        }
    }

    /// Waits through a full disk too.
    func visible(_ key: SecretKey) async {
        while true {
            let isVisible = await withCheckedContinuation { continuation in
                log.applier.whenVisibleOrStalled(key.resource) { continuation.resume(returning: $0) }
            }
            if isVisible { return }
            await Task.yield()
        }
    }

    func everythingVisible() async {
        await withCheckedContinuation { continuation in log.applier.whenEverythingIsVisible { continuation.resume() } }
    }
}
