import Testing

@testable import Identities
@testable import Replicas
@testable import Secrets
@testable import SecretsSupport
@testable import State
@testable import StateSupport

@Suite("The plan of a promotion, when two regions follow each other")
struct PromotionPlanTests {
    /// What changes between two moments.
    enum Change: CaseIterable {
        case secretValue, secretTags, parameterValue, parameterTags, userPolicy

        var subject: String {
            switch self {
            case .secretValue, .secretTags: ItemKind.secret.name
            case .parameterValue, .parameterTags: ItemKind.parameter.name
            case .userPolicy: "user/app"
            }
        }

        var effect: Difference.Effect { self == .secretValue || self == .parameterValue ? .valueLost : .accessMayWiden }

        func apply(in region: RegionFixture) throws {
            switch self {
            case .secretValue: try region.write(.secret, "two")
            case .secretTags: try region.tag(.secret)
            case .parameterValue: try region.write(.parameter, "two")
            case .parameterTags: try region.tag(.parameter)
            case .userPolicy: try region.edit(RecoveryPlanTests.Narrowing.inlinePolicy.apply).throwIfRefused()
            }
        }
    }

    let a: RegionFixture
    let b: RegionFixture

    /// `a` is the primary, and `b` its standby.
    init() throws {
        (a, b) = try (RegionFixture("a"), RegionFixture("b"))
        try a.addStandbys(b)
        try a.edit { _ = try $0.createUser("app", id: "AIDAAPP", at: 0) }.throwIfRefused()
        for kind in ItemKind.allCases { try a.write(kind, "one") }
        try deliver(between: a, b)
    }

    private func deliver(between one: RegionFixture, _ other: RegionFixture) throws {
        for _ in 0..<3 {
            try one.deliver(to: other)
            try other.deliver(to: one)
        }
    }

    /// Ends before `former` has received anything from `successor`.
    private func failOver(from former: RegionFixture, to successor: RegionFixture) throws {
        let epoch = try successor.store.replicas.promotionPlan(from: former.region).epoch
        try successor.apply(.beginPromotion(from: former.region, number: epoch)).throwIfRefused()
        for kind in ItemKind.allCases { try successor.takeOver(kind, from: former) }
        try successor.deliver(to: former)
        try former.apply(.rejoin(region: successor.region)).throwIfRefused()
    }

    private func plan(of region: RegionFixture, from other: RegionFixture) throws -> PromotionPlan {
        var plan = try region.store.replicas.promotionPlan(from: other.region)
        try #require(plan.mayBeFollowed)
        plan.differences = try region.compare(with: other, for: .promotion)
        return plan
    }

    /// Expects that the plan of `older` names the change, and that only this plan advises the other promotion.
    private func expect(_ change: Change, onlyIn newer: RegionFixture, notIn older: RegionFixture) throws {
        let losing = try plan(of: older, from: newer)
        #expect(losing.differences?.map { $0.name.contains(change.subject) ? $0.effects : [] } == [[change.effect]])
        #expect(losing.revertsLostChanges(of: older.region))
        #expect(try losing.digest != older.store.replicas.promotionPlan(from: newer.region).digest)
        #expect(try !plan(of: newer, from: older).revertsLostChanges(of: newer.region))
    }

    @Test("a successor that was restored to before its takeover is older", arguments: Change.allCases)
    func successorRestored(change: Change) throws {
        let restored = try b.fork()
        try failOver(from: a, to: b)
        try change.apply(in: b)
        try deliver(between: a, b)
        try restored.introduce(to: a)
        try deliver(between: restored, a)
        try expect(change, onlyIn: a, notIn: restored)
        #expect(try plan(of: a, from: restored).differences == [])
    }

    /// Restores `a` to before the change, and `b` to after it. In between, `b` takes over, and `a` rejoins.
    ///
    /// - Parameter ownChange: What the restored `a` changes before it hears of the takeover.
    private func restoreBoth(around change: Change, ownChange: Change? = nil) throws -> (
        older: RegionFixture, newer: RegionFixture
    ) {
        let restoredA = try a.fork()
        try ownChange?.apply(in: restoredA)
        try change.apply(in: a)
        try deliver(between: a, b)
        let restoredB = try b.fork()
        for standby in [b, restoredB] { try restoredA.introduce(to: standby) }
        try failOver(from: restoredA, to: b)
        try restoredB.introduce(to: restoredA)
        try deliver(between: restoredA, restoredB)
        return (restoredA, restoredB)
    }

    @Test("a restored primary that has only rejoined is older, despite its epoch", arguments: Change.allCases)
    func bothRestored(change: Change) throws {
        let (older, newer) = try restoreBoth(around: change)
        try expect(change, onlyIn: newer, notIn: older)
        let alternative = try plan(of: newer, from: older)
        #expect(alternative.holdsLostChanges || alternative.differences == [])
        #expect(try !plan(of: older, from: newer).holdsLostChanges)
    }

    @Test("the newer region's plan names what the older one has changed since its restore", arguments: Change.allCases)
    func bothHaveChanged(change: Change) throws {
        let (older, newer) = try restoreBoth(
            around: change == .secretTags ? .secretValue : .secretTags, ownChange: change)
        #expect(try plan(of: newer, from: older).differences?.contains { $0.name.contains(change.subject) } == true)
    }

    @Test("a restored standby names what its restored primary lacks", arguments: Change.allCases)
    func standbyIsNewer(change: Change) throws {
        let earlier = try a.fork()
        try change.apply(in: a)
        try deliver(between: a, b)
        let subject = change == .userPolicy ? ":root" : change.subject
        let lacking = try b.store.replicas.changesReceived(from: "a", outside: earlier.store.timeline())
        #expect(lacking.map { $0.contains(subject) } == [true])
        #expect(try b.store.replicas.changesReceived(from: "a", outside: a.fork().store.timeline()) == [])
    }

    @Test("an older item that is made independent does not overwrite the newer one", arguments: ItemKind.allCases)
    func detachesOlderItem(kind: ItemKind) throws {
        let (older, newer) = try restoreBoth(around: kind == .secret ? .secretValue : .parameterValue)
        let values = try newer.item(kind)?.values
        try older.fixture.apply(.standby(.addRules(region: "b", [StandbyRule(prefix: "")])))
        try older.detach(kind)
        try deliver(between: older, newer)
        #expect(try newer.item(kind)?.values == values && values?.contains("two") == true)
        #expect(try older.item(kind)?.replica(in: "b")?.status == .failed(.nameTaken))
    }

    @Test("a backup of an abandoned history is older, despite its epoch", arguments: Change.allCases)
    func abandonedHistory(change: Change) throws {
        let (restoredA, restoredB) = try (a.fork(), b.fork())
        try failOver(from: a, to: b)
        try deliver(between: a, b)
        try restoredA.introduce(to: restoredB)
        try restoredB.introduce(to: restoredA)
        try change.apply(in: restoredA)
        try deliver(between: restoredA, restoredB)
        let abandoned = try a.fork()
        try abandoned.introduce(to: restoredB)
        try restoredB.introduce(to: abandoned)
        try deliver(between: abandoned, restoredB)
        let plan = try plan(of: abandoned, from: restoredB)
        #expect(plan.differences?.contains { $0.name.contains(change.subject) } == true)
        #expect(plan.revertsLostChanges(of: "a"))
    }

    @Test("a restored primary that has received its successor's data is newer", arguments: Change.allCases)
    func bothRestoredAfterDelivery(change: Change) throws {
        let restoredA = try a.fork()
        try a.write(.secret, "lost")
        try a.write(.parameter, "lost")
        try a.edit { try $0.updateUser("app", newName: nil, newPath: "/lost/") }.throwIfRefused()
        try deliver(between: a, b)
        let restoredB = try b.fork()
        for standby in [b, restoredB] { try restoredA.introduce(to: standby) }
        try failOver(from: restoredA, to: b)
        try change.apply(in: b)
        try deliver(between: restoredA, b)
        try restoredB.introduce(to: restoredA)
        try deliver(between: restoredA, restoredB)
        #expect(try !plan(of: restoredA, from: restoredB).revertsLostChanges(of: "a"))
        #expect(try plan(of: restoredB, from: restoredA).revertsLostChanges(of: "b"))
    }

    @Test("a standby's plan needs a comparison only between a restore and the primary's answers")
    func plainStandby() throws {
        #expect(try !b.store.replicas.promotionPlan(from: "a").mayBeFollowed)
        let restored = try b.fork()
        try restored.introduce(to: a)
        #expect(try restored.store.replicas.promotionPlan(from: "a").mayBeFollowed)
        try deliver(between: a, restored)
        #expect(try !restored.store.replicas.promotionPlan(from: "a").mayBeFollowed)
    }

    @Test("a paused copy, which overwrites nothing, is not compared")
    func rehearsal() throws {
        let (older, _) = try restoreBoth(around: .secretValue)
        try older.store.separateFromOriginal()
        try older.apply(.setPaused(true, region: "b"))
        #expect(try !older.store.replicas.promotionPlan(from: "b").mayBeFollowed)
    }

    @Test("a region that also has a primary of its own is no mere follower")
    func followerWithOwnPrimary() throws {
        let (older, newer) = try restoreBoth(around: .secretValue)
        #expect(try plan(of: older, from: newer).isFollowed)
        try newer.create("own", "one", replicas: ReplicaRequest([.init(region: "a")])).throwIfRefused()
        try deliver(between: older, newer)
        #expect(try !plan(of: older, from: newer).isFollowed)
    }

    @Test("a primary loses nothing before its rejoin, whose plan names the losses", arguments: Change.allCases)
    func successorIsPrimary(change: Change) throws {
        try failOver(from: a, to: b)
        try change.apply(in: b)
        #expect(try plan(of: a, from: b).differences == [])
    }
}
