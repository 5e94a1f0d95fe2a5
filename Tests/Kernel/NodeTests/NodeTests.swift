import NIOCore
import Raft
import Requests
import Synchronization
import Testing

@testable import Node

@testable import State

@Suite("A node drives its core", .serialized)
struct NodeTests {
    @Test("alone it leads, applies, and needs no round for a read")
    func alone() async throws {
        let cluster = try TestCluster()
        let node = try await cluster.start(1, founding: [1])
        #expect(await node.write(cluster.mutation(1)) == .success(.done))
        try await node.barrier().get()
        try await TestCluster.until("it knows what it has applied") { node.isReadableNow }
        #expect(try cluster.store(node).committedPosition().index <= node.applier.appliedIndex)
        await cluster.stop(node)

        let again = try await cluster.start(1, founding: [1])
        // What was acknowledged is there: the same account again is refused.
        #expect(await again.write(cluster.mutation(1)) == .success(.failed(.accountAlreadyExists)))
        await cluster.stop(again)
    }

    @Test("a command that a member's program may not know is refused, until the cluster has its level")
    func level() async throws {
        let cluster = try TestCluster()
        let node = try await cluster.start(1, founding: [1], level: .v0_12)
        var migrate = cluster.mutation(1)
        migrate.command = .migrate
        #expect(await node.write(migrate) == .failure(.needsUpgrade))
        try await node.beginAtNewestLevel()
        #expect(await node.write(migrate) == .success(.done))
        await cluster.stop(node)
    }

    @Test("writes that are proposed together each get their own outcome, on the leader and on a follower")
    func together() async throws {
        let cluster = try TestCluster()
        let nodes = try await cluster.startAll()
        for (number, node) in zip(UInt64(1)..., nodes) {
            var (unknown, again) = (cluster.mutation(100 + number), cluster.mutation(200 + number))
            unknown.command = State.Command(NewestCommand())
            again.account = cluster.mutation(number).account
            let results = Mutex<[Int: Result<Outcome, ProposalFailure>]>([:])
            node.propose(together: [cluster.mutation(number), unknown, again]) { place, result in results.withLock { $0[place] = result } }
            try await TestCluster.until("all are answered") { results.withLock { $0.count == 3 } }
            #expect(results.withLock { $0 } == [0: .success(.done), 1: .failure(.needsUpgrade), 2: .success(.failed(.accountAlreadyExists))])
        }
        for node in nodes { await cluster.stop(node) }
    }

    @Test("a write through any of three nodes is applied on all, and their states are equal")
    func three() async throws {
        let cluster = try TestCluster()
        let nodes = try await cluster.startAll()
        for number in 0..<60 {
            #expect(await nodes[number % 3].write(cluster.mutation(UInt64(number))) == .success(.done))
            // What was acknowledged is read on the next node.
            let other = nodes[(number + 1) % 3]
            let acknowledged = nodes[number % 3].board.facts.applied.raw
            try await other.barrier().get()
            #expect(other.applier.appliedIndex >= acknowledged)
        }
        try await TestCluster.until("all have applied all") { Set(nodes.map(\.applier.appliedIndex)).count == 1 }
        #expect(try await cluster.haveEqualStates(nodes))
        for node in nodes { await cluster.stop(node) }
    }

    @Test("the leader is lost in the middle of writes: each is done once, and none is refused for it")
    func leaderLost() async throws {
        let cluster = try TestCluster()
        let nodes = try await cluster.startAll()
        let leader = try await cluster.leader(among: nodes)
        let others = nodes.filter { $0.id != leader.id }
        let outcomes = await withTaskGroup(of: Result<Outcome, ProposalFailure>.self) { group in
            for number in 0..<200 {
                group.addTask { await others[number % 2].write(cluster.mutation(UInt64(number))) }
                if number == 100 { cluster.board.cut(leader.id, from: others.map(\.id)) }
            }
            return await group.reduce(into: []) { $0.append($1) }
        }
        #expect(outcomes.allSatisfy { $0 == .success(.done) })
        cluster.board.heal()
        try await TestCluster.until("the old leader has caught up") { Set(nodes.map(\.applier.appliedIndex)).count == 1 }
        #expect(try await cluster.haveEqualStates(nodes))
        for node in nodes { await cluster.stop(node) }
    }

    @Test("without a majority a write and a read end in their time, and the write is not done")
    func noMajority() async throws {
        let cluster = try TestCluster { $0.requestMilliseconds = 800 }
        let nodes = try await cluster.startAll()
        let leader = try await cluster.leader(among: nodes)
        let others = nodes.filter { $0.id != leader.id }
        cluster.board.cut(leader.id, from: others.map(\.id))
        cluster.board.cut(others[0].id, from: [others[1].id])
        try await TestCluster.until("nobody leads, and all know it") {
            nodes.allSatisfy { $0.board.facts.role != .leader && $0.board.facts.leader == nil }
        }
        #expect(await others[0].write(cluster.mutation(1)) == .failure(.unavailable))
        #expect(await others[1].barrier().map { true } == .failure(.unavailable))
        cluster.board.heal()
        // A time that is enough on a slow machine would be long to wait for above.
        var number: UInt64 = 1
        try await TestCluster.until("a write is done in its time") {
            number += 1
            return await others[0].write(cluster.mutation(number)) == .success(.done)
        }
        for node in nodes { await cluster.stop(node) }
    }

    @Test("each node probes its read barrier as soon as it has a leader")
    func barrierProbe() async throws {
        let cluster = try TestCluster()
        let nodes = try await cluster.startAll()
        try await TestCluster.until("all pass") { nodes.allSatisfy(\.passesBarrier) }
        for node in nodes { await cluster.stop(node) }
        #expect(!nodes.contains { $0.passesBarrier })
    }

    @Test("a node knows how old its state may be: little while it is asked, more and more when it is cut off")
    func staleness() async throws {
        let cluster = try TestCluster()
        let nodes = try await cluster.startAll()
        let leader = try await cluster.leader(among: nodes)
        let follower = nodes.first { $0.id != leader.id }!
        try await TestCluster.until("it has looked") { follower.stalenessMilliseconds.map { $0 < 200 } ?? false }
        cluster.board.cut(follower.id, from: nodes.map(\.id))
        try await TestCluster.until("it grows") { follower.stalenessMilliseconds.map { $0 > 700 } ?? false }
        cluster.board.heal()
        try await TestCluster.until("it has looked again") { follower.stalenessMilliseconds.map { $0 < 200 } ?? false }
        for node in nodes { await cluster.stop(node) }
    }

    @Test("all stop and start again: the cluster comes back with everything")
    func allRestart() async throws {
        let cluster = try TestCluster()
        var nodes = try await cluster.startAll()
        for number in 0..<20 { #expect(await nodes[number % 3].write(cluster.mutation(UInt64(number))) == .success(.done)) }
        for node in nodes { await cluster.stop(node) }
        nodes = try await cluster.startAll()
        for number in 0..<20 {
            #expect(await nodes[number % 3].write(cluster.mutation(UInt64(number))) == .success(.failed(.accountAlreadyExists)))
        }
        for node in nodes { await cluster.stop(node) }
    }

    @Test("a node that was away for longer than the log reaches gets a snapshot, and goes on with the log")
    func snapshot() async throws {
        let cluster = try TestCluster {
            $0.raft.limits.trailingEntries = 10
            $0.raft.limits.compactionStep = 10
            $0.raft.limits.snapshotChunkBytes = 4_096
        }
        let nodes = try await cluster.startAll()
        let leader = try await cluster.leader(among: nodes)
        let away = nodes.first { $0.id != leader.id }!
        let there = nodes.filter { $0.id != away.id }
        cluster.board.cut(away.id, from: there.map(\.id))
        var number = 0
        // The log may be cut behind the commit before the last.
        try await TestCluster.until("the log is cut") {
            #expect(await there[number % 2].write(cluster.mutation(UInt64(number))) == .success(.done))
            number += 1
            for node in there { await node.everythingVisible() }
            return there.allSatisfy { $0.applier.removableIndex > 100 }
        }
        cluster.board.heal()
        try await TestCluster.until("the node has caught up") { Set(nodes.map(\.applier.appliedIndex)).count == 1 }
        #expect(await away.write(cluster.mutation(100_000)) == .success(.done))
        #expect(await away.write(cluster.mutation(3)) == .success(.failed(.accountAlreadyExists)))
        try await TestCluster.until("all have the last write") { Set(nodes.map(\.applier.appliedIndex)).count == 1 }
        #expect(try await cluster.haveEqualStates(nodes))
        for node in nodes { await cluster.stop(node) }
        // And again after a restart, from what is on its disk.
        let again = try await cluster.startAll()
        #expect(await again[0].write(cluster.mutation(3)) == .success(.failed(.accountAlreadyExists)))
        for node in again { await cluster.stop(node) }
    }

    @Test("members are added as learners, promoted and removed while writes go on")
    func membership() async throws {
        let cluster = try TestCluster.withLongElectionTimeout()
        let first = try await cluster.start(1, founding: [1])
        #expect(await first.write(cluster.mutation(0)) == .success(.done))
        let second = try await cluster.start(2, founding: [])
        let third = try await cluster.start(3, founding: [])
        let nodes = [first, second, third]
        for node in nodes.dropFirst() {
            #expect(try await first.change(.addLearner(node.id)).get() == .done)
            try await TestCluster.until("promoted") { try await first.change(.promote(node.id)).get() == .done }
            #expect(await node.write(cluster.mutation(node.id.raw)) == .success(.done))
        }
        #expect(!first.isReadableNow)
        #expect(try await first.transferLeadership(to: NodeID(2)).get() == .done)
        try await TestCluster.until("the second leads") { second.board.facts.role == .leader }
        // A new leader changes no membership before it has committed an entry of its own.
        try await TestCluster.until("the first is removed") { try await second.change(.remove(NodeID(1))).get() == .done }
        #expect(await third.write(cluster.mutation(9)) == .success(.done))
        #expect(second.board.facts.membership.membership.voters == [NodeID(2), NodeID(3)])
        for node in nodes { await cluster.stop(node) }
    }

    @Test("a leader that votes alone reads without a question only while no other member can have answered what it has not applied")
    func learnerAnswers() async throws {
        let cluster = try TestCluster()
        let first = try await cluster.start(1, founding: [1])
        #expect(await first.write(cluster.mutation(0)) == .success(.done))
        try await first.barrier().get()
        try await TestCluster.until("it knows what it has applied") { first.isReadableNow }
        let second = try await cluster.start(2, founding: [])
        #expect(try await first.change(.addLearner(second.id)).get() == .done)
        #expect(!first.isReadableNow)
        #expect(await second.write(cluster.mutation(1)) == .success(.done))
        #expect(try await first.change(.remove(second.id)).get() == .done)
        try await TestCluster.until("it is alone again") { first.isReadableNow }
        for node in [first, second] { await cluster.stop(node) }
    }

    @Test("leadership is handed over without a failed write")
    func transfer() async throws {
        let cluster = try TestCluster.withLongElectionTimeout()
        let nodes = try await cluster.startAll()
        let leader = try await cluster.leader(among: nodes)
        let target = nodes.first { $0.id != leader.id }!
        async let outcomes = withTaskGroup(of: Result<Outcome, ProposalFailure>.self) { group in
            for number in 0..<100 { group.addTask { await nodes[number % 3].write(cluster.mutation(UInt64(number))) } }
            return await group.reduce(into: []) { $0.append($1) }
        }
        // A leader that is new does not know yet how far the others are.
        try await TestCluster.until("handed over") { try await leader.transferLeadership(to: target.id).get() == .done }
        #expect(await outcomes.allSatisfy { $0 == .success(.done) })
        try await TestCluster.until("the target leads") { target.board.facts.role == .leader }
        for node in nodes { await cluster.stop(node) }
    }

    @Test("a node that starts again where nothing happens says how far it is")
    func standstill() async throws {
        let cluster = try TestCluster()
        let nodes = try await cluster.startAll()
        let leader = try await cluster.leader(among: nodes)
        _ = try await leader.write(cluster.mutation(1)).get()
        let follower = nodes.first { $0.id != leader.id }!
        try await TestCluster.until("the follower has it") { follower.applier.appliedIndex == leader.applier.appliedIndex }
        let applied = follower.applier.appliedIndex
        for node in nodes { await cluster.stop(node) }
        // Alone it follows nobody, so nothing comes that it could apply. It may have more than it had above:
        // the nodes that stop last can still elect a leader, whose first entry follows.
        let again = try await cluster.start(follower.id.raw)
        #expect(again.board.facts.applied.raw >= applied && applied > 1)
        await cluster.stop(again)
    }
}
