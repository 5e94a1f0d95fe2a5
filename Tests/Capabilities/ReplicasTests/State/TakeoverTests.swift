import Testing

@testable import RegionLinks
@testable import Replicas
@testable import Secrets
@testable import SecretsSupport
@testable import Standby
@testable import State
@testable import StateSupport

@Suite("A region whose standby has taken over")
struct TakeoverTests {
    /// The first that the region hears of it.
    enum Sign: CaseIterable { case newHome, claim, answer }

    let primary: RegionFixture
    let standby: RegionFixture

    init() throws {
        (primary, standby) = try (RegionFixture("a"), RegionFixture("b"))
        try primary.addStandbys(standby)
        for name in ["first", "second"] { try primary.create(name, "old").throwIfRefused() }
        try primary.deliver(to: standby)
    }

    private func show(_ sign: Sign) throws {
        switch sign {
        case .newHome: try standby.apply(.beginPromotion(from: "a", number: 1)).throwIfRefused()
        case .claim: try standby.apply(.takeOver(.of("first"))).throwIfRefused()
        case .answer:
            try primary.fixture.apply(Command(StandbyRotationCommand.recordTakeover(region: "b"))).throwIfRefused()
        }
        try standby.deliver(to: primary)
    }

    private func askStandby() throws {
        try TestDelivery(from: primary, to: standby, channelTypes: [TakeoverCheckChannel.self]).drain()
    }

    private func isRefused(_ name: String) throws -> Bool {
        let key = SecretKey(account: StoreFixture.account, name: SecretReference.of(name).name)
        return try primary.store.standby(thatTookOver: [ItemSelector(.secret, key.resource)]) != nil
    }

    @Test("refuses an unclaimed item until the standby has no more claims", arguments: Sign.allCases)
    func refusesUnclaimedItem(sign: Sign) throws {
        #expect(try !isRefused("second"))
        try show(sign)
        #expect(try isRefused("second"))
        try askStandby()
        #expect(try !isRefused("second"))
    }

    @Test("applies no creation under the rule, except in a restored copy", arguments: Sign.allCases, ItemKind.allCases)
    func refusesNewName(sign: Sign, kind: ItemKind) throws {
        try show(sign)
        if sign != .answer { try askStandby() }
        #expect(throws: (any Error).self) { try primary.write(kind, "new") }
        #expect(try primary.item(kind) == nil)
        try primary.store.separateFromOriginal()
        try primary.write(kind, "new")
    }

    @Test("ignores an answer to a question from before the last claim")
    func ignoresEarlyAnswer() throws {
        try show(.newHome)
        let index = try primary.store.standby.takeoverCheck(with: "b").requestedIndex
        try show(.claim)
        try primary.fixture.apply(Command(StandbyRotationCommand.confirmNoTakeover(region: "b", upToIndex: index)))
            .throwIfRefused()
        #expect(try isRefused("second"))
    }

    @Test("learns of a forgotten takeover from any page of its question")
    func asksInPages() throws {
        for number in 1...400 { try primary.create("item-\(number)", "old").throwIfRefused() }
        try primary.deliver(to: standby)
        let reverted = try RegionFixture("a")
        try reverted.fixture.apply(Array(primary.fixture.log.dropFirst()))
        reverted.fixture.now = primary.fixture.now
        try standby.apply(.takeOver(.of("item-400"))).throwIfRefused()
        try show(.newHome)

        try reverted.fixture.apply(Command(StandbyRotationCommand.requestTakeoverCheck)).throwIfRefused()
        try TestDelivery(from: reverted, to: standby, channelTypes: [TakeoverCheckChannel.self]).drain()
        #expect(try reverted.store.permissions().takenOverBy == ["b"])
    }
}
