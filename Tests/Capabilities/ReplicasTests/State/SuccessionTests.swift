import Testing

@testable import Replicas
@testable import State
@testable import StateSupport

struct SuccessionTests {
    private static let first = TimelineID(rawValue: 1)
    private static let second = TimelineID(rawValue: 2)
    private static let peer = "eu-west-1"

    private let home: RegionFixture

    init() throws {
        home = try RegionFixture("us-east-1")
        try home.pair(with: RegionFixture(Self.peer))
    }

    @discardableResult
    private func apply(_ command: SuccessionCommand) throws -> Outcome { try home.fixture.apply(Command(command)) }

    private func declare() throws { try home.fixture.apply(Command(TimelineCommand.declareSuccession)) }

    private func includes(_ timeline: TimelineID, _ index: UInt64) throws -> Bool {
        try home.store.timeline().includes(TimelinePosition(timeline: timeline, index: index))
    }

    @Test func `a timeline includes each ancestor up to its fork`() throws {
        let firstFork = try home.store.committedIndex()
        try home.store.separateFromOriginal(timelineID: Self.first)
        try home.create("a", "1")
        try home.store.separateFromOriginal(timelineID: Self.second)
        #expect(try includes(.founding, firstFork) && !includes(.founding, firstFork + 1))
        #expect(try includes(Self.first, firstFork + 1) && !includes(Self.first, firstFork + 2))
        #expect(try includes(Self.second, .max) && !includes(TimelineID(rawValue: 3), 1))
    }

    @Test func `a salvaged state includes no entry of any ancestor`() throws {
        try home.store.separateFromOriginal(timelineID: Self.first)
        try home.store.separateFromOriginal(isSalvaged: true)
        #expect(try !includes(.founding, 1) && !includes(Self.first, 1))
        #expect(try home.store.timeline().descends(from: .founding))
    }

    @Test func `the oldest ancestors are forgotten`() throws {
        for _ in 0...ClusterTimeline.ancestorsMax { try home.store.separateFromOriginal() }
        #expect(try home.store.timeline().ancestors.count == ClusterTimeline.ancestorsMax && !includes(.founding, 1))
    }

    @Test(arguments: [false, true])
    func `a recovery makes only an original the successor`(isCopy: Bool) throws {
        if isCopy { try home.store.separateFromOriginal() }
        try home.fixture.apply(Command(TimelineCommand.forkAfterRecovery(commitIndex: 1)))
        #expect(try home.store.timeline().role == (isCopy ? .copy : .successor))
        #expect(try includes(.founding, 1) && !includes(.founding, 2))
    }

    @Test(arguments: [SuccessionVerdict.refused, .superseded])
    func `a rejected cluster is paused until its succession is declared again`(verdict: SuccessionVerdict) throws {
        try home.store.separateFromOriginal(timelineID: Self.first)
        try declare()
        try apply(.recordVerdict(region: Self.peer, .accepted, on: Self.first))
        try apply(.recordVerdict(region: Self.peer, verdict, on: .founding))
        #expect(try home.store.replicas.isSuccessionAccepted(by: Self.peer), "a verdict on another timeline is ignored")

        try apply(.recordVerdict(region: Self.peer, verdict, on: Self.first))
        #expect(
            try !home.store.permissions().rotate.isAllowed && home.store.replicas.region(Self.peer)?.isPaused == true)
        #expect(
            try home.store.timeline().rejectedBy == Self.peer
                && !home.store.replicas.isSuccessionAccepted(by: Self.peer))
        #expect(try home.create("a", "1").failure == (verdict == .superseded ? .refusal(TimelineFailure()) : nil))

        try declare()
        #expect(try home.store.timeline().id == Self.first && home.create("b", "1").failure == nil)
    }

    @Test func `of two concurrent successors only one is accepted`() throws {
        func accept(_ id: TimelineID) throws -> Outcome {
            try apply(
                .acceptSuccessor(
                    region: Self.peer, ClusterTimeline(id: id, role: .successor), replacing: .founding,
                    members: RegionMembership(), endpoints: []))
        }
        try apply(.recordTimeline(region: Self.peer, .founding))
        try home.apply(.beginSession(from: Self.peer))
        #expect(try accept(Self.first) == .done && accept(Self.second) == .failed(.expired))
        #expect(try home.store.replicas.region(Self.peer)?.session == 0)
        #expect(try home.store.replicas.succession(ofRegion: Self.peer).supersedes(.founding))

        try home.apply(.removeRegion(region: Self.peer))
        #expect(try home.store.replicas.succession(ofRegion: Self.peer) == RegionSuccession())
    }

    @Test func `a new challenge does not hide the answer to the last one`() throws {
        let startIndex = try home.store.committedIndex()
        for isChallenged in [true, false, true] { try apply(.setChallenged(region: Self.peer, isChallenged)) }
        #expect(try home.store.replicas.succession(ofRegion: Self.peer).lastAnswerIndex == startIndex + 2)
    }

    @Test func `an approval covers one timeline for a day`() throws {
        try apply(.approve(region: Self.peer, Self.first))
        let (succession, now) = (try home.store.replicas.succession(ofRegion: Self.peer), StoreFixture.start)
        #expect(succession.isApproved(Self.first, at: now) && !succession.isApproved(Self.second, at: now))
        #expect(!succession.isApproved(Self.first, at: now.adding(days: 2)))
    }

    @Test func `a timeline ID has exactly 16 hexadecimal digits`() {
        #expect(TimelineID("00000000000000fF")?.description == "00000000000000ff")
        for text in ["", "ff", "+00000000000000f", "00000000000000fg", "000000000000000ff"] {
            #expect(TimelineID(text) == nil)
        }
    }
}
