import Glibc
import NIOCore
import Raft
import Requests
import State
import Telemetry
import Testing

@testable import Node

@Suite("Proposals that have waited")
struct LateProposalTests {
    @Test("no node proposes a write whose request arrived longer ago than the timeout")
    func pastDeadline() async throws {
        let cluster = try TestCluster()
        let nodes = try await cluster.startAll()
        _ = try await cluster.leader(among: nodes)
        for node in nodes {
            var mutation = cluster.mutation(1)
            mutation.receivedAt = MonotonicClock.nanosecondsSinceBoot - 60_000_000_000
            #expect(await node.write(mutation) == .failure(.unavailable))
        }
        #expect(await nodes[0].write(cluster.mutation(1)) == .success(.done))
        for node in nodes { await cluster.stop(node) }
    }

    @Test("a write that waited through a stall is dropped, and the next is served")
    func stall() async throws {
        let cluster = try TestCluster { $0.stallThreshold = .milliseconds(2_000) }
        let node = try await cluster.start(1, founding: [1])
        _ = try await cluster.leader(among: [node])
        let result = await withCheckedContinuation { continuation in
            node.eventLoop.execute {
                node.propose(cluster.mutation(1)) { continuation.resume(returning: $0) }
                // The stall under test.
                usleep(2_100_000)
            }
        }
        #expect(result == .failure(.unavailable))
        try await TestCluster.until("the write is done") { await node.write(cluster.mutation(1)) == .success(.done) }
        await cluster.stop(node)
    }
}
