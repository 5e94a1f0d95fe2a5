import ClusterIdentity
import Testing

@testable import Crypto
@testable import Identities
@testable import RegionLinks
@testable import Replicas
@testable import Secrets
@testable import SecretsSupport
@testable import Standby
@testable import State
@testable import StateSupport

@Suite("A primary whose disks were rolled back")
struct RollbackTests {
    /// What the primary has delivered, and then forgotten.
    enum LostChange: CaseIterable { case value, tag, deletion, userDeletion }
    /// What would overwrite the standby.
    enum Trigger: CaseIterable { case newSession, write, requeue, deletion }

    let original: RegionFixture
    let standby: RegionFixture

    init() throws {
        (original, standby) = try (RegionFixture("a"), RegionFixture("b"))
        try original.addStandbys(standby)
    }

    @discardableResult
    private func connect(_ primary: RegionFixture) throws -> TestDelivery {
        let link = try TestDelivery(
            from: primary, to: standby, channelTypes: [ParameterChannel.self, ComparisonChannel.self])
        try link.drain()
        return link
    }

    /// Returns the primary from before `change`, with a log that has passed the original's. The image is taken in the
    /// middle of a session.
    private func rollBack(_ change: () throws -> Void) throws -> RegionFixture {
        let link = try connect(original)
        let primary = try RegionFixture("a")
        try primary.fixture.apply(Array(original.fixture.log.dropFirst()))
        try change()
        link.advanceTime(by: RollbackGuard.checkpointInterval)
        if try standby.store.replicas.region("a")?.session == link.session { try link.drain() }
        primary.fixture.now = original.fixture.now.adding(days: 1)
        while primary.fixture.index <= original.fixture.index { try primary.apply(.setPaused(false, region: "b")) }
        return primary
    }

    private func editIdentities(_ change: (inout AccountIdentities) throws -> Void) throws {
        var (identities, revision) = try original.store.loadIdentities()
        try change(&identities)
        let rows = identities.takeChanges().map { ChangeIdentities.Row(key: $0.key, content: $0.content) }
        let basis = AuthorizationRevision(account: StoreFixture.account, revision: revision)
        try original.fixture.apply(.changeIdentities(ChangeIdentities(basis: basis, rows: rows))).throwIfRefused()
    }

    private func contents(_ kind: ItemKind, in region: RegionFixture) throws -> [String?] {
        try [region.item(kind)?.content] + region.store.loadIdentities().identities.users.all.map(\.name)
    }

    @Test(
        "overwrites nothing, and becomes a copy whose plan names the change",
        arguments: ItemKind.allCases,
        Trigger.allCases.map { (LostChange.value, $0) } + [
            (.tag, .write), (.deletion, .write), (.userDeletion, .newSession),
        ])
    func holdsDeliveries(kind: ItemKind, scenario: (lost: LostChange, trigger: Trigger)) throws {
        try original.write(kind, "one")
        try editIdentities { _ = try $0.createUser("leaver", id: "AIDAEXAMPLE", at: 0) }
        let primary = try rollBack {
            switch scenario.lost {
            case .value: try original.write(kind, "lost")
            case .tag: try original.tag(kind)
            case .deletion: try original.delete(kind)
            case .userDeletion:
                try editIdentities { try $0.deleteUser("leaver") }
                // Only a new session notices a fixture's change of accounts.
                try original.deliver(to: standby)
            }
        }
        switch scenario.trigger {
        case .newSession: break
        case .write: try primary.write(kind, "two")
        case .requeue: try primary.apply(.setHistoryID(of: "b", to: 1))
        case .deletion: try primary.delete(kind)
        }

        try connect(primary)
        #expect(try contents(kind, in: standby) == contents(kind, in: original))
        #expect(try primary.store.revert()?.region == "b")
        #expect(try primary.store.timeline().role == .copy)

        let plan = try ResumeChanges(
            primary.compare(with: standby, for: .resume), with: "b", .takeNewer, in: primary.store)
        let isChangedHere = scenario.trigger == .write || scenario.trigger == .deletion
        #expect([plan.taken.count, plan.lost.count] == (isChangedHere ? [0, 1] : [1, 0]))
    }

    @Test("forks once, needs consent to all its evidence, and leaves none in a restored copy")
    func record() throws {
        func apply(_ command: TimelineCommand) throws -> Outcome { try original.fixture.apply(Command(command)) }
        let now = original.fixture.now
        let backup = RevertRecord.NewerBackup(series: "s", sharedIndex: 2, from: now, until: now)
        #expect(try apply(.recordRevert(.region("b", isContested: false), sharedIndex: 1)) == .done)
        #expect(try apply(.acceptRevert(backup: nil)) == .done)
        #expect(try apply(.recordRevert(.backup(backup), sharedIndex: 2)) == .done)
        #expect(try original.store.timeline().ancestors == [TimelinePosition(timeline: .founding, index: 1)])
        #expect(try original.store.revert()?.isAccepted == false)
        #expect(try apply(.acceptRevert(backup: nil)) == .failed(.expired))

        try original.store.separateFromOriginal()
        #expect(try apply(.recordRevert(.backup(backup), sharedIndex: 2)) == .done)
        #expect(try original.store.revert() == nil)
    }

    @Test("goes on by itself if it has lost nothing that it shares", arguments: ItemKind.allCases)
    func resumesWithoutLoss(kind: ItemKind) throws {
        try original.write(kind, "one")
        let primary = try rollBack { try connect(original) }
        try primary.write(kind, "two")
        try connect(primary)
        #expect(try standby.item(kind)?.currentValue == "two")
    }

    @Test("does not pass for its original when it greets over a link from before its revert", .timeLimit(.minutes(1)))
    func answersNoChallenge() async throws {
        let (primary, standby) = (try await TestRegion("us-east-1"), try await TestRegion("eu-west-1"))
        try await primary.add(standby, try await standby.token())
        let record = try #require(try primary.store.replicas.region(standby.name))
        var greeting = GreetingRequest(
            members: try primary.home.membership(), level: .newest,
            introduction: try primary.home.introduction(to: record))
        let certificate = try Certificate(pem: await primary.home.credential().certificatePEM)
        await primary.stop()
        let link = InboundRegionConnection(certificate, of: standby.home)
        func isChallengedAfterGreeting() async throws -> Bool {
            try await standby.propose(Command(SuccessionCommand.setChallenged(region: primary.name, true)))
            #expect(await link.answer(RegionFrame(kind: .greet, body: greeting.body))?.kind == .greeted)
            return try standby.store.replicas.succession(ofRegion: primary.name).isChallenged
        }
        _ = await link.answer(RegionFrame(kind: .greet, body: greeting.body))
        try await standby.propose(.region(.setEndpoints([], region: primary.name)))
        #expect(try await !isChallengedAfterGreeting())

        greeting.introduction.timeline = ClusterTimeline.founding.forked(as: TimelineID(rawValue: 1), at: 1)
        greeting.introduction.claimsRegion = false
        #expect(try await isChallengedAfterGreeting())
        await standby.stop()
    }

    @Test("reports a replica whose deletion the standby has forgotten, even if a third region has reused its name")
    func findsOrphanBehindNamesake() throws {
        let secret = SecretReference.of("n", suffix: "AbC123")
        try original.create("n", "deleted", replicas: ReplicaRequest([.init(region: "b")], isForced: false))
        try connect(original)
        let olderStandby = try RegionFixture("b")
        try olderStandby.fixture.apply(Array(standby.fixture.log.dropFirst()))
        try original.apply(.removeReplicas(secret, regions: ["b"])).throwIfRefused()
        try original.fixture.apply(.deleteSecret(secret, .immediately)).throwIfRefused()
        try connect(original)
        #expect(try original.compare(with: olderStandby, for: .verification).map(\.isOrphan) == [true])

        let third = try RegionFixture("c")
        try third.pair(with: original)
        try third.create(
            "n", "other", suffix: "XyZ789", replicas: ReplicaRequest([.init(region: "a")], isForced: false))
        try TestDelivery.all(from: third, to: original)
        #expect(try original.replication("n")?.primaryRegion == "c")
        #expect(try original.compare(with: olderStandby, for: .verification).map(\.isOrphan) == [true])
        #expect(try original.compare(with: standby, for: .verification) == [])
    }

    @Test("is not suspected after a lost response")
    func deliversAfterLostResponse() throws {
        try original.write(.secret, "one")
        try standby.apply(try #require(try TestDelivery(from: original, to: standby).next()).command)
        try original.tag(.secret)
        try connect(original)
        #expect(try contents(.secret, in: standby) == contents(.secret, in: original))
    }
}
