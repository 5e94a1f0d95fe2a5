import ByteCodec
import Testing

@testable import Replicas
@testable import Secrets
@testable import SecretsSupport
@testable import State
@testable import StateSupport

@Suite("Replicas after a restore or a takeover")
struct ReplicaRecoveryTests {
    /// What a restored primary does before its replica hears of it.
    enum Change: CaseIterable { case nothing, write, reuseVersionID, reuseVersionIDInParts, removeReplica }

    let a: RegionFixture
    let b: RegionFixture
    let c: RegionFixture

    /// The primary is in `a`, and its replica in `b`.
    init() throws {
        (a, b, c) = try (RegionFixture("a"), RegionFixture("b"), RegionFixture("c"))
        for (one, other) in [(a, b), (a, c), (b, c)] {
            try one.pair(with: other)
            try one.apply(.setLevel(.newest, region: other.region))
            try other.apply(.setLevel(.newest, region: one.region))
        }
        try a.create("s", "one", replicas: ReplicaRequest([.init(region: "b")]))
        try TestDelivery.all(from: a, to: b)
    }

    private func deliver(between regions: RegionFixture...) throws {
        for _ in 0..<3 {
            for one in regions {
                for other in regions where other !== one { #expect(try TestDelivery.all(from: one, to: other) != nil) }
            }
        }
    }

    private func recoverableValues(in region: RegionFixture) throws -> Set<String> {
        try region.store.replacedValues().union(region.store.values(ofSecret: "s"))
    }

    private func orphanState(in region: RegionFixture) throws -> SecretReplication.OrphanState? {
        try region.replication("s")?.origin?.orphanState
    }

    private func failOver(from former: RegionFixture, to successor: RegionFixture) throws {
        try successor.apply(.takeOver(.of("s"))).throwIfRefused()
        try TestDelivery.all(from: successor, to: former)
        try former.apply(.rejoin(region: successor.region))
    }

    // MARK: Ancestry

    @Test(
        "a value that a restored primary never had stays recoverable",
        arguments: Change.allCases, [FeatureLevel.v0_10, .newest])
    func keepsNewerValue(change: Change, linkLevel: FeatureLevel) throws {
        try a.apply(.setLevel(linkLevel, region: "b"))
        let restored = try a.fork()
        _ = try a.put("s", "v2", value: "only in b")
        try TestDelivery.all(from: a, to: b)
        switch change {
        case .nothing: break
        case .write: _ = try restored.put("s", "v3")
        case .reuseVersionID: _ = try restored.put("s", "v2")
        case .reuseVersionIDInParts:
            let value = String(repeating: "x", count: 60_000)
            for number in 2...6 { _ = try restored.put("s", "v\(number)", value: value, stages: ["L\(number)"]) }
        case .removeReplica: try restored.apply(.removeReplicas(.of("s"), regions: ["b"]))
        }
        try restored.introduce(to: b)
        for id in ["w1", "w2", "w3"] {
            try TestDelivery.all(from: restored, to: b)
            #expect(try b.content("s") == (change == .removeReplica ? nil : restored.content("s")))
            #expect(try recoverableValues(in: b).contains("only in b"))
            _ = try restored.put("s", id)
        }
    }

    @Test("a replica keeps no history for a successor that descends from it")
    func dropsKnownValues() throws {
        let restored = try a.fork()
        for id in ["v2", "v3"] { _ = try restored.put("s", id, value: id) }
        try restored.introduce(to: b)
        try TestDelivery.all(from: restored, to: b)
        #expect(try recoverableValues(in: b) == ["v2", "v3"])
    }

    @Test("an upgrade gives an unchanged replica its position, and keeps no retired value")
    func stampsAfterUpgrade() throws {
        try a.apply(.setLevel(.v0_10, region: "b"))
        try b.apply(.setMembers(RegionMembership(lastRemovalAt: a.fixture.now), region: "a"))
        _ = try a.put("s", "v2")
        try TestDelivery.all(from: a, to: b)
        for (one, other) in [(a, b), (b, a)] {
            try one.fixture.apply(Command(SuccessionCommand.recordTimeline(region: other.region, .founding)))
        }
        let position = TimelinePosition(timeline: .founding, index: a.fixture.index)
        try TestDelivery.all(from: a, to: b)
        #expect(try b.replication("s")?.origin?.position == position)
        for id in ["v3", "v4"] { _ = try a.put("s", id, value: id) }
        try TestDelivery.all(from: a, to: b)
        #expect(try recoverableValues(in: b) == ["v3", "v4"])
    }

    @Test("a version that lost its ID can be restored as a secret")
    func restoresDisplacedVersion() throws {
        let restored = try a.fork()
        _ = try a.put("s", "v2", value: "only in b")
        try TestDelivery.all(from: a, to: b)
        _ = try restored.put("s", "v2")
        try restored.introduce(to: b)
        try TestDelivery.all(from: restored, to: b)
        try b.apply(.promote(.of("s")))
        try b.fixture.apply(.deleteSecret(.of("s"), .immediately))
        try b.apply(.restoreReplaced(.of("s"))).throwIfRefused()
        #expect(try b.content("s")?.versions.mapValues(\.value) == ["v2": "only in b"])
    }

    // MARK: Roles

    @Test("a promotion supersedes a primary that no longer lists the replica")
    func supersedesUnlisted() throws {
        try a.apply(.removeReplicas(.of("s"), regions: ["b"]))
        try b.apply(.takeOver(.of("s")))
        try deliver(between: a, b)
        #expect(try a.replication("s")?.successor?.region == "b")
    }

    @Test("a forced copy that cannot overwrite the former primary supersedes it")
    func supersedesWhenForced() throws {
        try a.apply(.addReplicas(.of("s"), ReplicaRequest([.init(region: "c")])))
        try b.apply(.takeOver(.of("s")))
        try b.apply(.addReplicas(.of("s"), ReplicaRequest([.init(region: "a")], isForced: true)))
        try TestDelivery.all(from: b, to: a)
        #expect(try a.replication("s")?.successor?.region == "b")
    }

    @Test("a promotion right after a rejoin takes over")
    func promotesAfterRejoin() throws {
        try failOver(from: a, to: b)
        try a.apply(.takeOver(.of("s")))
        try deliver(between: a, b)
        #expect(try a.replication("s")?.promotionEpoch == 2 && b.replication("s")?.successor?.region == "a")
    }

    @Test("a replica that the new primary does not know is an orphan, until it is requested again")
    func reportsStrandedReplica() throws {
        try a.apply(.addReplicas(.of("s"), ReplicaRequest([.init(region: "c")])))
        try TestDelivery.all(from: a, to: c)
        try TestDelivery.all(from: c, to: a)
        try failOver(from: a, to: b)
        try deliver(between: a, c)
        #expect(try orphanState(in: c) == .noPrimary)
        try b.apply(.addReplicas(.of("s"), ReplicaRequest([.init(region: "c")])))
        try deliver(between: b, c)
        #expect(try orphanState(in: c) == nil && c.replication("s")?.primaryRegion == "b")
    }

    @Test("a removal reaches a replica that has yet to follow the takeover", arguments: [false, true])
    func removesThirdReplica(isRequestedAgain: Bool) throws {
        let request = RegionCommand.addReplicas(.of("s"), ReplicaRequest([.init(region: "c")]))
        try a.apply(request)
        for region in [b, c] { try TestDelivery.all(from: a, to: region) }
        try b.apply(.takeOver(.of("s")))
        try b.apply(.removeReplicas(.of("s"), regions: ["c"]))
        if isRequestedAgain { try b.apply(request) }
        try TestDelivery.all(from: b, to: c)
        #expect(try c.replication("s")?.primaryRegion == (isRequestedAgain ? "b" : nil))
    }

    @Test("a restored primary takes back the epoch that its replica knows")
    func recoversEpoch() throws {
        let restored = try a.fork()
        for (former, successor) in [(a, b), (b, a)] {
            try failOver(from: former, to: successor)
            try deliver(between: a, b)
        }
        try restored.introduce(to: b)
        try deliver(between: restored, b)
        #expect(try [restored, b].map { try $0.replication("s")?.promotionEpoch } == [2, 2])
    }

    @Test("of two regions that follow each other, the older one cannot overwrite the newer one")
    func protectsNewerOrphan() throws {
        let restored = try b.fork()
        try failOver(from: a, to: b)
        _ = try b.put("s", "v2")
        try deliver(between: a, b)
        try restored.introduce(to: a)
        try deliver(between: restored, a)
        #expect(try [a, restored].map(orphanState) == [.ahead, .behind])
        try restored.apply(.promote(.of("s")))
        try restored.apply(.addReplicas(.of("s"), ReplicaRequest([.init(region: "a")])))
        try deliver(between: restored, a)
        #expect(try a.content("s") == b.content("s") && orphanState(in: a) == .noPrimary)
    }

    // MARK: Deletions

    private func delete(in region: RegionFixture) throws {
        try region.apply(.removeReplicas(.of("s"), regions: ["a", "b"]))
        try region.fixture.apply(.deleteSecret(.of("s"), .immediately)).throwIfRefused()
    }

    @Test("a former primary does not bring back what its successor has deleted")
    func refusesStaleCopy() throws {
        try b.apply(.takeOver(.of("s")))
        try delete(in: b)
        _ = try a.put("s", "v2")
        try TestDelivery.all(from: a, to: b)
        #expect(try b.content("s") == nil && a.replication("s")?.successor?.region == "b")
    }

    @Test("a third region refuses a former primary's copy after the successor's deletion")
    func thirdRegionRefusesStaleCopy() throws {
        try a.apply(.addReplicas(.of("s"), ReplicaRequest([.init(region: "c")])))
        try TestDelivery.all(from: a, to: c)
        let deletion = SecretCopy<ReplicaValue>(
            account: StoreFixture.account, secret: .of("s"),
            change: .primaryDeleted(TakeoverClaim(requestIndex: 9, promotionEpoch: 1)))
        try c.apply(.deliver(from: "b", session: try TestDelivery(from: b, to: c).session, [deletion]))
        _ = try a.put("s", "v2")
        try TestDelivery.all(from: a, to: c)
        #expect(try c.content("s") == nil)
    }

    @Test("what a former primary has deleted returns only with its rejoin")
    func holdsDeletedSecret() throws {
        try delete(in: a)
        a.fixture.now = a.fixture.now.adding(days: 400)
        try b.apply(.takeOver(.of("s")))
        try deliver(between: b, a)
        #expect(try a.content("s") == nil && a.store.replicas.takenOverCountByRegion() == ["b": [.secret: 1]])
        try a.apply(.rejoin(region: "b"))
        try deliver(between: a, b)
        #expect(try a.content("s") == b.content("s"))
    }

    @Test("later deletions remove expired tombstones", arguments: zip([90, 180], [1, 0]))
    func prunesTombstones(days: Int, growth: Int) throws {
        try delete(in: a)
        let count = try a.fixture.rowCount("regions")
        a.fixture.now = a.fixture.now.adding(days: days)
        try a.create("s", "again", replicas: ReplicaRequest([.init(region: "b")]))
        try delete(in: a)
        #expect(try a.fixture.rowCount("regions") == count + growth)
    }

    @Test("a jump of the clocks removes no tombstone")
    func keepsTombstonesAfterJump() throws {
        try delete(in: a)
        let count = try a.fixture.rowCount("regions")
        a.fixture.jumpClock(days: 365)
        try a.create("s", "again", replicas: ReplicaRequest([.init(region: "b")]))
        try delete(in: a)
        #expect(try a.fixture.rowCount("regions") == count + 1)
    }

    // MARK: Formats

    @Test("a header and a replica's position have a stable encoding")
    func encodings() throws {
        let position = TimelinePosition(timeline: TimelineID(rawValue: 2), index: 3)
        let positionBytes: [UInt8] = [0, 0, 0, 0, 0, 0, 0, 2, 0, 0, 0, 0, 0, 0, 0, 3]
        let copy = SecretCopy<ReplicaValue>(
            account: StoreFixture.account, secret: .of("s"), change: .removed,
            header: CopyHeader(position: position, isEstablished: true, followedEpoch: 4))
        let mutation = Mutation.fixed(.region(.deliver(from: "r", session: 1, [copy])))
        let copyBytes: [UInt8] = [56] + positionBytes + [1, 1, 0, 0, 0, 4, 0, 3]
        #expect(Array(mutation.encode().suffix(copyBytes.count)) == copyBytes)
        #expect(try Mutation(decoding: mutation.encode().span.bytes) == mutation)

        var origin = SecretReplication.Origin(region: "r", requestIndex: 6, isRuleReplica: true)
        (origin.orphanState, origin.position) = (.behind, position)
        let resource = try #require(try a.fixture.record("s")).localResource.id
        let row = ReplicationRow(resource: resource, replication: .replica(origin))
        let rowBytes: [UInt8] = [7, 1, 114, 0, 0, 0, 0, 0, 0, 0, 6, 0, 0, 0, 0, 0, 0, 1, 1, 3] + positionBytes
        #expect(Array(row.encoded.suffix(rowBytes.count)) == rowBytes)
        #expect(try ReplicationRow(decoding: row.encoded.span.bytes) == row)
    }
}

extension RegionFixture {
    /// Returns a copy of the region's present state, on a timeline of its own.
    func fork() throws -> RegionFixture {
        let copy = try RegionFixture(region)
        for mutation in fixture.log.dropFirst() { try copy.fixture.apply(mutation) }
        copy.fixture.now = fixture.now.adding(days: 1)
        try copy.store.separateFromOriginal()
        try copy.fixture.apply(Command(TimelineCommand.declareSuccession))
        return copy
    }

    /// Stores what the two regions learn when they meet after this one's restore.
    func introduce(to other: RegionFixture) throws {
        let members = RegionMembership(lastRemovalAt: fixture.now)
        let command = SuccessionCommand.acceptSuccessor(
            region: region, try store.timeline(), replacing: try other.store.replicas.timeline(ofRegion: region)?.id,
            members: members, endpoints: [])
        try other.fixture.apply(Command(command)).throwIfRefused()
        try apply(.setHistoryID(of: other.region, to: 1))
    }
}
