import Logging
import NIOCore
import Raft
import Testing

@testable import Audit

@testable import AuditRecords

@testable import AuditTrail

@testable import Crypto

@testable import Node

@testable import State

@Suite("A node with an audit trail")
struct AnchorTests {
    /// No timer triggers an anchor in this test.
    @Test("once there are enough receipts, a write carries an anchor that clears their pending records")
    func alongWithWrites() async throws {
        let disk = try TestCluster()
        let key = [UInt8]([7]).withUnsafeBytes { HMACKey($0.bytes) }
        let trail = try Trail(
            path: try disk.path(of: 1, "audit"), key: key, failureMode: .refuse, logger: Logger(label: "test")
        ) { 0 }
        defer { withExtendedLifetime(disk) { trail.close() } }
        let cluster = try TestCluster { $0.trail = trail }
        let node = try await cluster.start(1, founding: [1])
        try await node.beginAtNewestLevel()
        trail.receipts.endAnchor(at: .empty)

        func call(_ number: UInt64) async throws {
            let record = AuditRecord(
                AuditFields(.write, operation: "X"), at: 1, requestID: AuditID(high: 0, low: number))
            var mutation = cluster.mutation(number)
            mutation.origin = MutationOrigin(AuditRecordBuilder(record))
            let result = await withCheckedContinuation { continuation in
                node.propose(together: [mutation]) { continuation.resume(returning: $1) }
            }
            #expect(result == .success(.done))
            #expect(try await trail.append(record, on: node.eventLoop).get())
            trail.receipts.add(record.requestID)
        }
        func pending() async throws -> [UInt64] {
            await node.everythingVisible()
            return try cluster.store(node).pendingAuditRecords(of: node.id, limit: 999).compactMap(
                \.callRecord?.requestID.low)
        }

        let batch = Array(1...UInt64(Receipts.batchCount))
        for number in batch { try await call(number) }
        #expect(try await pending() == batch)
        let head = trail.head
        try await call(100)
        #expect(try await pending() == [100])
        #expect(try cluster.store(node).auditAnchor(of: node.id).head == head)
        await cluster.stop(node)
    }
}
