import ByteCodec
import LMDB
import Testing

import struct Raft.NodeID

@testable import Audit

@testable import AuditRecords

@testable import Secrets
@testable import SecretsSupport

@testable import State
@testable import StateSupport

@Suite("Pending records that wait for a copy or the sink")
struct ClearableKeysTests {
    private let node = NodeID(4)

    private func request(_ number: Int) -> AuditID { AuditID(high: 0, low: UInt64(number)) }
    private func key(_ number: Int) -> PendingAuditRecords.Key { .init(node: node, requestID: request(number)) }

    /// Returns a state with the pending records of the requests `0..<count`.
    private func state(pendingCount count: Int) throws -> StoreFixture {
        let state = try StoreFixture()
        try state.store.environment.write { txn in
            let deferred = DeferredPendingRecords()
            for number in 0..<count {
                var mutation = Mutation(
                    account: StoreFixture.account, at: StoreFixture.start, keyTerm: 1,
                    command: .createSecret(CreateSecret(secret: .of("secret-\(number)"), version: nil)))
                let record = AuditRecord(AuditFields(.write, operation: "X"), at: 1, requestID: request(number))
                mutation.origin = MutationOrigin(node: node, trailLength: 0, callRecord: record)
                _ = try state.store.apply(mutation, at: UInt64(number + 1), term: 0, in: &txn, deferring: deferred)
            }
            try state.store.store(deferred, in: &txn)
        }
        return state
    }

    @Test("a key waits until its record survives the node, or for 20 seconds")
    func waiting() {
        var keys = ClearableKeys()
        let before = ContinuousClock.now
        keys.insert([key(1)], trailLength: 5)
        keys.insert([key(2)], trailLength: 9)
        #expect(keys.nextBatch(survivingCount: 4, now: before + .seconds(19)).isEmpty)
        #expect(keys.nextBatch(survivingCount: 5, now: before) == [key(1)])
        #expect(Set(keys.nextBatch(survivingCount: 0, now: .now + .seconds(20))) == [key(1), key(2)])
    }

    @Test("a full batch of waiting keys hides no other pending record")
    func otherPendingRecords() throws {
        let batchCount = AnchorTrailCommand.clearedKeysMax
        let state = try state(pendingCount: batchCount + 3)
        let all = try state.store.pendingAuditRecords(of: node, limit: .max).map(\.key)
        try #require(all.count == batchCount + 3)
        var keys = ClearableKeys()
        #expect(try keys.otherPendingRecords(of: node, in: state.store).count == batchCount)
        keys.insert(Array(all.prefix(batchCount)), trailLength: 1)
        #expect(try keys.otherPendingRecords(of: node, in: state.store).map(\.key) == Array(all.suffix(3)))
    }

    @Test("the search does not decrypt waiting records")
    func waitingRecordsAreNotDecrypted() throws {
        let state = try state(pendingCount: 2)
        try state.store.environment.write { txn in
            try state.store.tables.audit.raw.put(
                key(0).bytes.span.bytes, [UInt8](repeating: 0, count: 64).span.bytes, in: &txn)
        }
        var keys = ClearableKeys()
        #expect(throws: (any Error).self) { try keys.otherPendingRecords(of: node, in: state.store) }
        keys.insert([key(0)], trailLength: 1)
        #expect(try keys.otherPendingRecords(of: node, in: state.store).map(\.key) == [key(1)])
    }
}
