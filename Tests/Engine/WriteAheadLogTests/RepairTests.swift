import SeededRandom
import SimulatedDisk
import Testing

@testable import Raft
@testable import WriteAheadLog

@Suite("Repair of a damaged log")
struct RepairTests {
    /// Syncs and marks everything. Returns a state that has applied one of the committed entries.
    private static func settle(_ lives: inout LogLives, appliesAll: Bool = false) throws -> SnapshotMeta {
        lives.disk.cancelPlannedFaults()
        for _ in StatusSlot.offsets { try lives.log.mark() }
        let model = lives.synced
        let base = lives.log.state.base
        let ids = [base] + model.entries.map(\.id).filter { $0.index > base.index && $0.index <= model.commit }
        let last = appliesAll ? model.lastID : ids[lives.random.below(ids.count)]
        let founding = MembershipRecord(index: .zero, membership: Membership(voters: [NodeID(1)]))
        if model.memberships.first?.index ?? last.index.next > last.index {
            lives.synced.memberships.insert(founding, at: 0)
        }
        lives.synced.compactable = max(model.compactable, last.index)
        return SnapshotMeta(ofStateAt: last, membership: lives.synced.memberships.last { $0.index <= last.index }!)
    }

    private static func open(_ disk: SimulatedDisk, _ lives: inout LogLives, _ state: SnapshotMeta) throws -> (
        log: WriteAheadLog<SimulatedDirectory>, recovered: RecoveredLog
    ) {
        let nonce = lives.random.next()
        return try WriteAheadLog.open(
            disk.open(), identity: LogLives.identity, settings: lives.settings, appliedState: state, nonces: { nonce })
    }

    /// Throws unless the log fits the state, has the vote, and is either complete or marked as damaged.
    private static func check(
        _ opened: (log: WriteAheadLog<SimulatedDirectory>, recovered: RecoveredLog), _ lives: LogLives,
        _ state: SnapshotMeta
    ) throws {
        let (log, recovered) = opened
        var model = lives.synced
        guard recovered.fits(stateAt: state.last), recovered.hardState == model.hardState else {
            throw LogLives.Failure(description: "\(recovered) after \(state.last)")
        }
        guard !recovered.isDamaged else { return }
        // Both are hints, which the state makes up for.
        (model.commit, model.boundary) = (recovered.commit, recovered.boundary)
        if !recovered.wasRewritten { model.memberships = recovered.memberships }
        if let difference = model.difference(from: log, recovered) { throw LogLives.Failure(description: difference) }
    }

    /// - Returns: Whether the log is marked as damaged.
    @discardableResult
    static func damageSectorsAndOpen(_ lives: inout LogLives) throws -> Bool {
        let state = try settle(&lives)
        lives.disk.crash(.powerLosingAll, rng: &lives.random)
        for _ in 0...lives.random.below(2) {
            let segment = lives.log.segments[lives.random.below(lives.log.segments.count)]
            let offset =
                SegmentHeader.byteCount + lives.random.below(LogLives.segmentByteCount - SegmentHeader.byteCount)
            lives.disk.zeroSector(offset / 512, of: segment.name)
        }
        let opened = try open(lives.disk, &lives, state)
        try check(opened, lives, state)
        return opened.recovered.isDamaged
    }

    private func makeLives(_ seed: UInt64) throws -> LogLives {
        var lives = try LogLives(seed: seed)
        try lives.run(lives: 3)
        return lives
    }

    private func verify(_ log: WriteAheadLog<SimulatedDirectory>) throws -> String? {
        var verification = LogVerification()
        while !verification.isFinished { verification = try log.advance(verification) }
        return verification.damagedFile
    }

    @Test("a log with destroyed sectors has all later entries, or does not vote")
    func destroyedSectors() throws {
        let results = try (0..<150).map { seed in
            var lives = try makeLives(UInt64(seed))
            return try Self.damageSectorsAndOpen(&lives)
        }
        #expect(Set(results) == [true, false])
    }

    @Test(
        "no flipped bit in a header or an applied entry costs an entry or the vote", arguments: sampled(0..<40))
    func flippedBit(seed: UInt64) throws {
        var lives = try makeLives(seed)
        let state = try Self.settle(&lives, appliesAll: seed % 2 == 0)
        lives.disk.crash(.powerLosingAll, rng: &lives.random)
        let log = lives.log
        var targets = log.segments.map { ($0.name, 0..<150) }
        let appliedCount = Int(state.last.index.distance(from: log.state.base.index))
        for place in (0..<appliedCount).suffix(4).map({ log.places[$0] }) {
            let name = try #require(log.segments.first { $0.sequence == place.segment }).name
            targets.append((name, place.offset..<place.offset + place.byteCount))
        }
        for (name, range) in targets {
            let disk = lives.disk.copy()
            disk.flipBit(lives.random.below(8), of: name, at: range.lowerBound + lives.random.below(range.count))
            let opened = try Self.open(disk, &lives, state)
            #expect(!opened.recovered.isDamaged)
            try Self.check(opened, lives, state)
        }
    }

    @Test("a block that the disk cannot read is repaired like other damage", arguments: sampled(0..<20))
    func unreadableBlock(seed: UInt64) throws {
        var lives = try makeLives(seed)
        let state = try Self.settle(&lives)
        lives.disk.crash(.powerLosingAll, rng: &lives.random)
        let directory = BadBlockDirectory(
            base: lives.disk.open(), badName: lives.log.segments[lives.random.below(lives.log.segments.count)].name,
            badOffset: SegmentHeader.byteCount + Int(seed % 2) * SegmentHeader.blockByteCount)
        let first = try WriteAheadLog.open(
            directory, identity: LogLives.identity, settings: lives.settings, appliedState: state, nonces: { seed })
        #expect(first.recovered.wasRewritten)
        lives.disk.crash(.powerLosingAll, rng: &lives.random)
        try Self.check(try Self.open(lives.disk, &lives, state), lives, state)
    }

    @Test("a crash at any call of a repair leaves the old log or the new one", arguments: sampled(0..<4))
    func crashDuringRepair(seed: UInt64) throws {
        var lives = try makeLives(seed)
        let state = try Self.settle(&lives)
        lives.disk.crash(.powerLosingAll, rng: &lives.random)
        lives.disk.flipBit(0, of: lives.log.segments[0].name, at: 0)
        for calls in 0... {
            let disk = lives.disk.copy()
            disk.fail(nil, skipping: calls)
            let failures = disk.counts.failures
            _ = try? Self.open(disk, &lives, state)
            let isFinished = disk.counts.failures == failures
            disk.cancelPlannedFaults()
            disk.crash(.powerTearing512, rng: &lives.random)
            let opened = try Self.open(disk, &lives, state)
            #expect(!opened.recovered.isDamaged)
            try Self.check(opened, lives, state)
            if isFinished { break }
        }
    }

    @Test("a log is not repaired if its votes may be lost")
    func lostVotes() throws {
        var lives = try makeLives(1)
        let state = try Self.settle(&lives, appliesAll: true)
        lives.disk.crash(.powerLosingAll, rng: &lives.random)
        let later = SnapshotMeta(
            ofStateAt: EntryID(term: state.last.term, index: state.last.index.next),
            membership: MembershipRecord(index: .zero, membership: state.membership))
        #expect(try !Self.open(lives.disk.copy(), &lives, later).recovered.fits(stateAt: later.last))
        let twice = lives.disk.copy()
        let newest = try #require(lives.log.segments.last).name
        twice.flipBit(0, of: newest, at: StatusSlot.offsets[0] + 9)
        twice.zeroSector(SegmentHeader.byteCount / 512, of: newest)
        #expect(throws: LogProblem.self) { _ = try Self.open(twice, &lives, state) }
        lives.disk.zeroSector(0, of: newest)
        #expect(throws: LogProblem.self) { _ = try Self.open(lives.disk, &lives, state) }
    }

    @Test("a running log finds all damage that a start would, and rewrites itself", arguments: sampled(0..<60))
    func runningLog(seed: UInt64) throws {
        var lives = try LogLives(seed: seed) { $0.cacheByteCount = seed % 2 == 0 ? 2_000 : 1 << 20 }
        try lives.run(lives: 3)
        lives.disk.cancelPlannedFaults()
        try lives.log.mark()
        #expect(try verify(lives.log) == nil)
        let name = lives.log.segments[lives.random.below(lives.log.segments.count)].name
        let sector = lives.random.chance(20) ? 0 : SegmentHeader.byteCount / 512 + lives.random.below(16)
        lives.disk.zeroSector(sector, of: name)
        if let damagedFile = try verify(lives.log) {
            #expect(damagedFile == name)
            // While a needed entry is unreadable, the log waits for the state to apply it.
            var firstNeeded = lives.synced.commit.next
            while (try? lives.log.rewrite(from: firstNeeded)) == nil, lives.log.fault == nil {
                firstNeeded = firstNeeded.next
            }
            lives.synced.compactable = max(lives.synced.compactable, firstNeeded.previous)
            #expect(try verify(lives.log) == nil)
        }
        try lives.dieAndReturn(.powerLosingAll)
    }
}
