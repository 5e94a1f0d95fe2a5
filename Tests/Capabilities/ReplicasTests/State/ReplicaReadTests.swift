import Raft
import Testing

@testable import Replicas

@testable import Secrets
@testable import SecretsSupport

@testable import State
@testable import StateSupport

@Suite("A primary knows when its replicas were last read")
struct ReplicaReadTests {
    let home: RegionFixture
    let away: RegionFixture
    let today = StoreFixture.start.day
    let tomorrow = StoreFixture.start.adding(days: 1).day

    init() throws {
        home = try RegionFixture("eu-north-1")
        away = try RegionFixture("us-east-1")
        try home.pair(with: away)
        try home.create("s", "one", replicas: ReplicaRequest([.init(region: away.region)]))
        try TestDelivery.all(from: home, to: away)
    }

    private func read(in place: RegionFixture, on day: UTCDay, version: String = "v1") throws {
        try place.fixture.apply(.recordAccess([AccessMark(secret: .of("s"), version: VersionID(version))], day: day))
    }

    private var days: [UTCDay?] { get throws { try home.replication("s")?.replicas.map(\.lastAccessedDay) ?? [] } }

    @Test("a read day is sent once, survives changes, and neither reads nor changes the primary")
    func reported() throws {
        let before = try #require(try home.fixture.record("s"))
        try read(in: away, on: today)
        #expect(try days == [nil])
        #expect(try TestDelivery.all(from: away, to: home) == 1)
        #expect(try days == [today])
        let after = try #require(try home.fixture.record("s"))
        #expect(after.lastAccessedDay == nil && after.changedAt == before.changedAt)
        #expect(try TestDelivery.all(from: home, to: away) == 0)

        _ = try home.put("s", "v2", value: "two")
        try TestDelivery.all(from: home, to: away)
        try read(in: away, on: today, version: "v2")
        #expect(try TestDelivery.all(from: away, to: home) == 0 && days == [today])
        try read(in: away, on: tomorrow, version: "v2")
        #expect(try TestDelivery.all(from: away, to: home) == 1 && days == [tomorrow])
    }

    @Test("the day never moves back, or past tomorrow")
    func bounds() throws {
        let session = try TestDelivery(from: away, to: home).session
        for day in [tomorrow, today, StoreFixture.start.adding(days: 2).day, UTCDay(daysSince1970: .max)] {
            let readReport = SecretCopy<ReplicaValue>(
                account: StoreFixture.account, secret: .of("s"), change: .read(day))
            try home.apply(.deliver(from: away.region, session: session, [readReport]))
            #expect(try days == [tomorrow])
        }
    }

    @Test("a read of the primary is not reported")
    func primary() throws {
        try read(in: home, on: today)
        #expect(try TestDelivery.all(from: home, to: away) == 0 && days == [nil])
    }

    @Test("a pending read report does not count as lag, even for a later promotion")
    func noLag() throws {
        try read(in: away, on: today)
        #expect(try away.store.replicas.backlog(of: home.region) == (0, nil))
        let later = StoreFixture.start.adding(days: 3)
        try away.fixture.apply(.region(.takeOver(.of("s"))), at: later)
        #expect(try away.store.replicas.backlog(of: home.region) == (1, later))
    }

    @Test("a read report does not replace a pending request for the secret")
    func pendingRequest() throws {
        try away.apply(.takeOver(.of("s")))
        try TestDelivery.all(from: away, to: home)
        try home.apply(.rejoin(region: away.region))
        try read(in: home, on: today)
        #expect(
            try home.store.replicas.pendingDeliveries(to: away.region, after: 0).map(\.copy.change) == [
                .resendRequested
            ])
    }

    @Test("a read report is not audited and changes no permissions")
    func notAudited() throws {
        func leavesRecord(_ command: RegionCommand, in place: RegionFixture) throws -> Bool {
            var mutation = Mutation(account: .nobody, at: StoreFixture.start, keyTerm: 1, command: .region(command))
            mutation.origin = MutationOrigin(node: NodeID(1), trailLength: 0, callRecord: nil)
            _ = try place.fixture.apply(mutation)
            return try !place.store.pendingAuditRecords(of: NodeID(1), limit: 1).isEmpty
        }
        try read(in: away, on: today)
        let delivery = try TestDelivery(from: away, to: home)
        let pending = try away.store.replicas.pendingDeliveries(to: home.region, after: 0)
        let batch = try #require(try delivery.next())
        #expect(try !leavesRecord(batch.command, in: home) && days == [today])
        #expect(
            try !leavesRecord(
                .settleDeliveries(region: home.region, pending.map { Settlement($0, .done) }), in: away))
        #expect(try away.fixture.rowCount("deliveries") == 0)
        #expect(batch.command.effects(in: .tested).permissions == .unchanged)
    }

    @Test("a region can report reads only of its own replica of the same secret")
    func otherSenders() throws {
        let third = try RegionFixture("ap-south-1")
        try home.pair(with: third)
        for (sender, suffix) in [(third, "AbC123"), (away, "XyZ789")] {
            let readReport = SecretCopy<ReplicaValue>(
                account: StoreFixture.account, secret: .of("s", suffix: suffix), change: .read(today))
            let session = try TestDelivery(from: sender, to: home).session
            #expect(
                try home.apply(.deliver(from: sender.region, session: session, [readReport])) == .deliveries([.done]))
        }
        #expect(try days == [nil])
    }

    @Test("read reports are not stored below level 0.7")
    func level() throws {
        away.fixture.level = .v0_6
        try read(in: away, on: today)
        #expect(try away.fixture.rowCount("deliveries") == 0)
    }
}
