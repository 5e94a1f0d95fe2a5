import ByteCodec
import Foundation
import Keyring
import LMDB
import Logging
import Testing

import struct Raft.NodeID

@testable import Audit

@testable import AuditRecords

@testable import AuditTrail

@testable import Secrets
@testable import SecretsSupport

@testable import State
@testable import StateSupport

@Suite("Pending call records, stored at commit unless already cleared")
struct DeferredPendingRecordsTests {
    private let node = NodeID(4)
    private let keyring = Keyring.forTesting()

    private func request(_ number: Int) -> AuditID { AuditID(high: 0, low: UInt64(number)) }
    private func head(_ count: UInt64) -> ChainHead { count == 0 ? .empty : ChainHead(count: count, link: request(1)) }

    private func mutation(_ command: Command, of call: Int? = nil, level: FeatureLevel = .newest) -> Mutation {
        var mutation = Mutation(
            account: StoreFixture.account, at: StoreFixture.start, keyTerm: 1, level: level, command: command)
        mutation.origin = MutationOrigin(
            node: node, trailLength: 7,
            callRecord: call.map { AuditRecord(AuditFields(.write, operation: "X"), at: 1, requestID: request($0)) })
        return mutation
    }

    private func creation(_ name: String, of call: Int, level: FeatureLevel = .newest) -> Mutation {
        mutation(.createSecret(CreateSecret(secret: .of(name), version: nil)), of: call, level: level)
    }

    private func clearingAnchor(of calls: [Int], after count: UInt64) -> Mutation {
        let keys = calls.map { PendingAuditRecords.Key(node: node, requestID: request($0)) }
        return mutation(
            .anchorTrail(
                AnchorTrailCommand(
                    of: node, from: head(count), to: head(count + 1), missingRange: nil, clearedKeys: keys)))
    }

    /// Applies `log` in transactions of `count` entries each.
    private func state(after log: [Mutation], commitEvery count: Int) throws -> StoreFixture {
        let state = try StoreFixture(keyring: keyring)
        for first in stride(from: 0, to: log.count, by: count) {
            try state.store.environment.write { txn in
                let deferred = DeferredPendingRecords()
                for offset in first..<min(first + count, log.count) {
                    _ = try state.store.apply(
                        log[offset], at: UInt64(offset + 1), term: 0, in: &txn, deferring: deferred)
                }
                try state.store.store(deferred, in: &txn)
            }
        }
        return state
    }

    private func rows(of state: StoreFixture) throws -> [[UInt8]] {
        try state.store.environment.read { txn in
            var rows: [[UInt8]] = []
            try state.store.tables.audit.raw.forEach(in: txn) { key, row in
                rows.append(key.withUnsafeBytes { [UInt8]($0) } + row.withUnsafeBytes { [UInt8]($0) })
                return .continue
            }
            return rows
        }
    }

    private func pendingSecretNames(_ state: StoreFixture) throws -> [String?] {
        try state.store.pendingAuditRecords(of: node, limit: 99).map { $0.callRecord?.fields[.secret] }
    }

    @Test("rows and state hash do not depend on commit boundaries")
    func commitBoundaries() throws {
        let log = [
            creation("paid", of: 1), creation("first", of: 2), creation("twice", of: 3),
            mutation(.restoreSecret(.of("missing")), of: 4),
            creation("second", of: 2), creation("again", of: 3), creation("old", of: 5, level: .v0_7),
            clearingAnchor(of: [1, 3, 5, 9], after: 0), creation("late", of: 6),
            // Refused, because it builds on an outdated anchor.
            clearingAnchor(of: [6], after: 0),
        ]
        let whole = try state(after: log, commitEvery: log.count)
        let left = try pendingSecretNames(whole)
        #expect(left == ["second", "late", "old"])
        for count in 1..<log.count {
            let cut = try state(after: log, commitEvery: count)
            #expect(try rows(of: cut) == rows(of: whole))
            #expect(try cut.store.committedPosition().stateHash == whole.store.committedPosition().stateHash)
        }
    }

    @Test("deferred records are stored before a key rotation step")
    func rekeying() throws {
        let state = try StoreFixture()
        let deferred = DeferredPendingRecords()
        try state.store.environment.write { txn in
            _ = try state.store.apply(creation("a", of: 1), at: 1, term: 0, in: &txn, deferring: deferred)
            #expect(deferred.inputsByKey.count == 1)
            _ = try state.store.apply(mutation(.rekey(.requestRotation)), at: 2, term: 0, in: &txn, deferring: deferred)
        }
        #expect(try pendingSecretNames(state) == ["a"])
    }

    @Test("the applier stores records that were not cleared")
    func applier() throws {
        let state = try StoreFixture()
        let applier = Applier(stateMachine: state.store, appliedIndex: 0, logger: Logger(label: "test")) {
            Issue.record("\($0)")
        }
        let log = [creation("a", of: 1), creation("b", of: 2), clearingAnchor(of: [1], after: 0)]
        applier.enqueue(
            log.indices.map { Applier.Entry(index: UInt64($0 + 1), term: 0, content: .mutation(log[$0]), byteCount: 1) }
        )
        applier.close()
        #expect(try pendingSecretNames(state) == ["b"])
    }

    @Test("a transaction retried after a full map leaves the same pending records")
    func fullMap() throws {
        let directory = try StateDirectory()
        var configuration = Environment.Configuration(path: directory.path)
        configuration.mapSizeBytes = 256 << 10
        let store = try StateStore(
            environment: try Environment(configuration), keyring: keyring, scope: StoreFixture.scope, schema: .tested)
        try store.environment.write { txn in try store.setLevel(.newest, in: &txn) }
        // Every tenth entry clears the five calls before it.
        let log = (1...1_500).map { number in
            number.isMultiple(of: 10)
                ? clearingAnchor(of: Array((number - 5)..<number), after: UInt64(number / 10 - 1))
                : creation("secret-\(number)", of: number)
        }
        let applier = Applier(stateMachine: store, appliedIndex: 0, logger: Logger(label: "test")) {
            Issue.record("\($0)")
        }
        applier.enqueue(
            log.indices.map { Applier.Entry(index: UInt64($0 + 1), term: 0, content: .mutation(log[$0]), byteCount: 1) }
        )
        applier.close()

        #expect(try store.environment.statistics().mapSizeBytes >= 4 * configuration.mapSizeBytes)
        let reference = try state(after: log, commitEvery: log.count).store
        let left = try store.pendingAuditRecords(of: node, limit: .max)
        let expected = try reference.pendingAuditRecords(of: node, limit: .max)
        #expect(left.count == 600 && left.map(\.callRecord) == expected.map(\.callRecord))
        #expect(try store.committedPosition().stateHash == reference.committedPosition().stateHash)
        withExtendedLifetime(directory) {}
    }

    /// The state hash covers these bytes only after a key rotation, so replaying an old log would not detect a change.
    @Test("a stored pending record has a stable encoding")
    func row() throws {
        let create = CreateSecret(secret: .of("a"), version: .of("token", "v", in: "a"))
        let state = try state(after: [mutation(.createSecret(create), of: 1), creation("b", of: 2)], commitEvery: 2)
        func common(_ name: String) -> [(AuditField, String)] {
            let arn = StoreFixture.scope.arn(account: StoreFixture.account, .of(name)).description
            return [
                (.service, "conclave"), (.action, "X"), (.kind, "write"), (.account, "123456789012"), (.secret, name),
                (.resource, arn),
            ]
        }
        let version = try #require(create.version)
        let written: [(AuditField, String)] = [
            (.versionWritten, version.id.rawValue), (.label, "AWSCURRENT"), (.key, version.value.keyReference),
        ]
        let expected = [(UInt8(1), common("a") + written), (2, common("b"))].map { number, fields -> [UInt8] in
            let texts: [UInt8] = fields.flatMap { [$0.rawValue, UInt8($1.utf8.count)] + Array($1.utf8) }
            func padded(_ last: UInt8, to count: Int) -> [UInt8] { [UInt8](repeating: 0, count: count - 1) + [last] }
            let parts = [
                [1], padded(7, to: 8), [1], padded(UInt8(24 + texts.count), to: 4), padded(1, to: 8),
                padded(number, to: 16), texts, [0],
            ]
            return Array(parts.joined())
        }
        let opened = try rows(of: state).map { row in
            let key = Array(row.prefix(25))
            let sealed = Array(row.dropFirst(25))
            return try keyring.openRecord(sealed.span.bytes, table: "audit", key: key.span.bytes)
        }
        #expect(opened == expected)
    }

    @Test("keys, and anchors that clear calls, have a stable encoding")
    func formats() throws {
        func number(_ value: UInt8) -> [UInt8] { [0, 0, 0, 0, 0, 0, 0, value] }
        let call = PendingAuditRecords.Key(node: node, requestID: request(2))
        let entry = PendingAuditRecords.Key(node: node, index: 9)
        let callBytes = [4, 0, 2].flatMap(number)
        let entryBytes = [4, 9].flatMap(number)
        #expect(call.bytes.array == [1] + callBytes)
        #expect(entry.bytes.array == [1] + entryBytes)

        let command = Command.anchorTrail(
            AnchorTrailCommand(of: node, from: .empty, to: .empty, missingRange: nil, clearedKeys: [call, entry]))
        let expected: [[UInt8]] = [[29], [4, 0, 0, 0, 0, 0, 0].flatMap(number), [0], [1], entryBytes, [1], callBytes]
        let clearing = mutation(command)
        let encoded = clearing.encode()
        #expect(encoded.reversed().starts(with: expected.joined().reversed()))
        #expect(try Mutation(decoding: encoded.span.bytes) == clearing)
    }

    @Test("only one anchor is in flight, and receipts wait for a confirmed anchor")
    func turns() async throws {
        let receipts = Receipts()
        func add(_ count: Int) { for number in 0..<count { receipts.add(request(number)) } }
        add(Receipts.countMax + 1)
        #expect(receipts.takeBatch() == nil)
        #expect(try await receipts.beginAnchor() == nil)
        receipts.endAnchor(at: head(1))
        #expect(receipts.takeBatch()?.requests.count == Receipts.countMax)

        add(Receipts.batchCount)
        #expect(receipts.takeBatch() == nil)
        receipts.endAnchor(at: head(2))
        #expect(receipts.takeBatch()?.anchored == head(2))
        async let turn = receipts.beginAnchor()
        receipts.endAnchor(at: head(3))
        #expect(try await turn == head(3))

        receipts.endAnchor(at: head(4))
        add(Receipts.batchCount - 1)
        #expect(receipts.takeBatch() == nil)
    }
}
