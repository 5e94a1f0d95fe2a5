import Requests
import SimulatedDisk
import Testing
import WriteAheadLog

@testable import Raft
@testable import Simulation

/// What the world must know to be fair: a right cluster is blamed for nothing that it could not prevent.
@Suite struct AccountTests {
    /// A cluster before its first event. No troubles come as long as nobody calls for the next phase.
    private func world(seed: UInt64, nodes: Int, clients: Int = 2) throws -> World {
        let world = World(seed: seed, observer: SilentObserver())
        (world.mix.nodeCount, world.mix.foundingLearners, world.mix.clientCount, world.mix.hasUpgrade) = (nodes, 0, clients, false)
        try world.found()
        return world
    }

    private func advance(_ world: World, until isDone: () -> Bool) throws {
        for _ in 0..<20_000 {
            if isDone() { return }
            try world.advance()
        }
        Issue.record("it never came to that")
    }

    /// Zeros the end of the newest segment of a node that is down.
    private func damageEnd(of node: SimulatedNode) throws {
        let file = try #require(node.disk.image.files.last { $0.name.hasSuffix(".wal") })
        let end = try #require(file.bytes.lastIndex { $0 != 0 })
        node.disk.zeroSector(end / 512, of: file.name)
    }

    @Test("a disk that damages what it synced last is lost, unless something on it tells of that", arguments: [false, true])
    func whatWasSyncedLast(isMarked: Bool) throws {
        let world = try world(seed: 1, nodes: 1)
        let node = world.nodes[0]
        try advance(world) { node.machine.applied.index > LogIndex(3) && !node.isLogBusy }
        let entry = Entry(id: EntryID(term: node.core.term, index: node.core.lastEntry.index.next), body: .noop)
        try node.log.append([LogWrite(
            sequence: WriteSequence(1_000_000), hardState: nil, reset: nil, truncateFrom: nil, entries: [entry], commit: .zero, endsRecovery: false)])
        #expect(try node.log.sync() != nil)
        if isMarked { try node.log.mark() }
        try world.crash(node, .chosen(.powerLosingAll))
        node.isDamaged = true
        try damageEnd(of: node)
        try world.loseIfUnprovable(node)
        #expect(node.condition == (isMarked ? .down : .lost))
        guard isMarked else { return }
        #expect(try world.openLog(disk: node.disk, id: node.id).recovered.isDamaged)
    }

    @Test("a log with nothing to do has said how far it is synced", arguments: 1...6 as ClosedRange<UInt64>)
    func idleLogsAreMarked(seed: UInt64) throws {
        let world = try world(seed: seed, nodes: 3)
        var idle = 0
        for _ in 0..<3_000 {
            try world.advance()
            for node in world.nodes where node.isRunning && !node.isLogBusy && node.core.lastEntry.index > .zero {
                idle += 1
                let records = World.recordsBegin..<world.mix.segmentByteCount
                for file in node.disk.image.files { try #require(!node.disk.isNewest(records, of: file.name), "node \(node.id) at \(world.now)") }
            }
        }
        #expect(idle > 100)
    }

    @Test("a membership stays in force when the nodes that are left have forgotten that it is committed")
    func committedMembershipsAreRemembered() throws {
        let world = try world(seed: 2, nodes: 2, clients: 0)
        try advance(world) { world.aLeader.map { $0.core.commit > .zero } ?? false }
        let leader = try #require(world.aLeader)
        let other = world.nodes[1 - leader.position]
        try world.step(leader, .changeMembership(.remove(other.id), World.changeTicket))
        try advance(world) { other.condition == .retired }
        try world.crash(leader, .chosen(.powerLosingAll))
        try advance(world) { leader.isRunning }
        // Its log holds the last membership, and no word that it is committed.
        #expect(leader.core.committedMembership.membership.isJoint && !leader.core.membership.isJoint)
        #expect(try world.chooseSurvivors() == [leader.position])
    }

    @Test("the operator lets no program in that is older than the cluster's level")
    func oldProgramsStayOut() throws {
        let world = try world(seed: 3, nodes: 3)
        let membership = world.committedMembership.membership
        #expect(membership.featureLevel == RegisterCommand.compareAndSetLevel)
        try world.addNode(NodeID(4), founding: .none, joinGeneration: 0)
        world.nextNode = 5
        #expect(try world.addLearner(membership) == .addLearner(NodeID(4)))
        world.nodes[3].programLevel = 0
        #expect(try world.addLearner(membership) == .addLearner(NodeID(5)))
    }

    /// What a client makes of an answer while another attempt of the same operation may still be executed, or not.
    private func outcome(of answer: Answer.AttemptOutcome, hasOtherAttempt: Bool) throws -> ClientOperation.Outcome? {
        let world = try world(seed: 4, nodes: 3, clients: 1)
        (world.mix.clientDropPerMille, world.mix.duplicatePerMille) = (0, 0)
        try world.beginOperation(0, .compareAndSet(expected: 7, new: 8), on: 0)
        if hasOtherAttempt { world.clients[0].openAttemptCount += 1 }
        let attempt = Attempt(
            number: 9, client: 0, operationIndex: 0, key: 0, request: .write(.compareAndSet(expected: 7, new: 8)), generation: world.clients[0].generation,
            node: 0)
        try world.answerArrives(world.replies.put(Answer(attempt: attempt, outcome: answer)))
        return world.history[0].outcome
    }

    @Test("a comparison that failed says nothing while another attempt may still write")
    func otherAttempts() throws {
        #expect(try outcome(of: .reply(.mismatch(3)), hasOtherAttempt: false) == .mismatch(3))
        #expect(try outcome(of: .reply(.mismatch(3)), hasOtherAttempt: true) == .unknown)
        #expect(try outcome(of: .reply(.written), hasOtherAttempt: true) == .written)
        // Tried again, through another node.
        #expect(try outcome(of: .reply(.expired), hasOtherAttempt: false) == nil)
        #expect(try outcome(of: .failure(.unavailable), hasOtherAttempt: false) == nil)
    }

    /// A cluster that has nothing to do.
    private func worldAtRest(seed: UInt64, nodes: Int) throws -> (World, leader: SimulatedNode) {
        let world = try world(seed: seed, nodes: nodes)
        try advance(world) { world.aLeader.map { $0.core.commit > LogIndex(3) } ?? false }
        world.survivors = Array(world.nodes.indices)
        try world.settleDown()
        return (world, try #require(world.aLeader))
    }

    @Test("a run ends when everything that was committed is applied, late requests included")
    func endsAtRest() throws {
        let (world, leader) = try worldAtRest(seed: 5, nodes: 3)
        let put = RegisterCommand(id: ProposalID(high: 0, low: 0), basis: 1, key: 0, action: .put(.max, token: .max))
        let command = Command(put.encoded(padding: 0))
        // Just before the calm weather looks whether the cluster is at rest.
        let late = Interval(nanoseconds: world.mix.electionTimeout.nanoseconds * 3 - 1_000)
        world.plan(.propose([Proposal(ticket: Ticket(.max - 1), command: command)]), at: leader, in: late)
        let last = leader.core.lastEntry.index
        try world.stayCalm()
        #expect(leader.core.lastEntry.index > last && world.isConverged)
    }

    @Test("in calm weather nothing waits behind a message of the storm", arguments: 1...6 as ClosedRange<UInt64>)
    func calmWeatherIsCalm(seed: UInt64) throws {
        let (world, leader) = try worldAtRest(seed: seed, nodes: 4)
        world.mix.isOrdered = true
        let other = (leader.position + 1) % 4
        world.network[other, leader.position].lastArrival = (world.now + world.mix.electionTimeout * 100).nanoseconds
        // Three of four must hear each other, and one of them is going to be out of reach.
        try world.stayCalm()
        #expect(world.coverage[.calmWeather] == 1)
    }
}
