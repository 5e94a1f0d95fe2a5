import SeededRandom
import Testing

@testable import Identities
@testable import Replicas
@testable import Secrets
@testable import SecretsSupport
@testable import Standby
@testable import State
@testable import StateSupport

@Suite("What the plans of a resume and a rejoin name")
struct RecoveryPlanTests {
    enum Narrowing: CaseIterable {
        case inlinePolicy, groupPolicy, deletedGroup, renamedUser, deletedKey, deactivatedKey

        func apply(to identities: inout AccountIdentities) throws {
            let deny = #"{"Version":"2012-10-17","Statement":[{"Effect":"Deny","Action":"*","Resource":"*"}]}"#
            switch self {
            case .inlinePolicy: try identities.putInlinePolicy("deny", deny, on: .user("app"))
            case .groupPolicy: try identities.putInlinePolicy("deny", deny, on: .group("team"))
            case .deletedGroup: try identities.deleteGroup("team")
            case .renamedUser: try identities.updateUser("app", newName: "renamed")
            case .deletedKey: try identities.deleteAccessKey("KEY", of: .name("app"))
            case .deactivatedKey: try identities.updateAccessKey("KEY", of: .name("app"), active: false)
            }
        }

        var subject: String {
            switch self {
            case .inlinePolicy, .renamedUser: "user/app"
            case .groupPolicy, .deletedGroup: "group/team"
            case .deletedKey, .deactivatedKey: "KEY"
            }
        }
    }

    /// A home with its standby. `copy` has the home's entries up to the backup.
    private struct Scene {
        let home: RegionFixture
        let copy: RegionFixture
        let standby: RegionFixture

        init(level: FeatureLevel = .newest) throws {
            (home, copy, standby) = (try RegionFixture("a"), try RegionFixture("a"), try RegionFixture("b"))
            try standby.apply(.pair(home.regionInfo, token: nil))
            try standby.apply(.accounts(.follow("a")))
            for region in [home, copy] {
                region.fixture.level = level
                try region.apply(.pair(standby.regionInfo, token: nil))
                try region.apply(.accounts(.share(with: "b")))
                try region.edit {
                    _ = try $0.createGroup("team", id: "AGPATEAM", at: 0)
                    _ = try $0.createUser("app", id: "AIDAAPP", at: 0)
                    _ = try $0.createAccessKey(of: .name("app"), id: "KEY", wrappedSecret: [1], at: 0)
                }
                try region.putRootKey("ROOT", isActive: true)
            }
            try home.sendAccount(to: standby, isVersioned: level == .newest)
        }

        func restore() throws {
            copy.fixture.level = .newest
            try copy.store.separateFromOriginal()
            try copy.apply(.setPaused(true, region: "b"))
        }

        func plan(_ policy: ResumeHold.Policy = .takeNewer) throws -> ResumeChanges {
            try ResumeChanges(copy.compare(with: standby, for: .resume), with: "b", policy, in: copy.store)
        }
    }

    @Test(
        "a write in the copy hides no narrowing, even one from before the upgrade", arguments: Narrowing.allCases,
        [FeatureLevel.v0_10, .newest])
    func identityWrittenInCopy(narrowing: Narrowing, level: FeatureLevel) throws {
        let scene = try Scene(level: level)
        try scene.home.edit(narrowing.apply).throwIfRefused()
        try scene.home.sendAccount(to: scene.standby)
        try scene.restore()
        try scene.copy.createKey("NEW")
        // `conclave region resume` uses `leaveOrphans`, and refuses if anything is lost.
        for policy in [ResumeHold.Policy.takeNewer, .keepRestored, .leaveOrphans] {
            let plan = try scene.plan(policy)
            let named = plan.lost + plan.notes.filter { $0.effects == [.accessKeyStaysRevoked] }
            #expect(plan.taken.isEmpty && named.contains { $0.name.hasSuffix(narrowing.subject) })
            #expect(!named.contains { $0.name == "NEW" })
        }
    }

    @Test("a write in the copy is no loss if the standby has nothing newer", arguments: [FeatureLevel.v0_10, .newest])
    func standbyIsNotAhead(level: FeatureLevel) throws {
        let scene = try Scene(level: level)
        try scene.home.sendAccount(to: scene.standby)
        try scene.restore()
        try scene.copy.edit(Narrowing.inlinePolicy.apply)
        #expect(try scene.plan() == ResumeChanges())
    }

    @Test("keys that are revoked in a region that has left are named", arguments: [true, false])
    func standbyHasLeft(isRevokedByHome: Bool) throws {
        let scene = try Scene()
        if !isRevokedByHome { try scene.standby.apply(.accounts(.leave)) }
        let revoker = isRevokedByHome ? scene.home : scene.standby
        try revoker.change([.delete])
        try revoker.putRootKey("ROOT", isActive: false)
        try scene.home.sendAccount(to: scene.standby)
        try scene.standby.apply(.accounts(.leave))
        try scene.restore()
        #expect(try scene.plan().notes.names(with: .accessKeyRevokedElsewhere) == ["ROOT", "KEY"])
    }

    @Test("a resume names the root keys that were created or deactivated before the upgrade")
    func earlierRootKeys() throws {
        let scene = try Scene(level: .v0_10)
        scene.standby.fixture.level = .v0_10
        try scene.home.putRootKey("ROOT", isActive: false)
        try scene.home.putRootKey("LATE", isActive: true)
        try scene.home.sendAccount(to: scene.standby, isVersioned: false)
        try scene.restore()
        let notes = try scene.plan().notes
        #expect(notes.names(with: .accessKeyStaysRevoked) == ["ROOT"])
        #expect(notes.names(with: .rootKeyStaysLocal) == ["LATE"])
    }

    @Test("a rejoin names the keys that it cannot reconcile", arguments: [FeatureLevel.v0_10, .newest])
    func rejoin(level: FeatureLevel) throws {
        let scene = try Scene(level: level)
        try scene.home.change([.delete])
        try scene.home.putRootKey("LATE", isActive: true)
        scene.home.fixture.level = .newest
        try scene.home.edit(Narrowing.groupPolicy.apply)
        try scene.standby.apply(.beginPromotion(from: "a", number: 1))
        try scene.standby.createKey("NEW")
        try scene.standby.announce(to: scene.home)
        let differences = try scene.home.compare(with: scene.standby, for: .rejoin)
        #expect(differences.names(with: .accessKeyRevived) == (level == .newest ? [] : ["KEY", "NEW"]))
        #expect(differences.names(with: level == .newest ? .accessKeyLost : .rootKeyStaysLocal) == ["LATE"])
    }

    @Test("the standby's own secret hides no deletion, and a name conflict is none", arguments: [true, false])
    func standbyHasOwnSecret(wasReplicated: Bool) throws {
        let scene = try Scene()
        if !wasReplicated { try scene.standby.create("s", "own", suffix: "Own123") }
        for region in [scene.copy, scene.home] {
            try region.create("s", "one", replicas: ReplicaRequest([.init(region: "b")]))
            // The two stand for one cluster, so the home has sent what the copy has.
            let checkpoint = try scene.standby.store.comparisons.checkpoint(.received, of: "a")
            _ = try region.fixture.apply(Command(ComparisonCommand.recordSentCheckpoint(region: "b", checkpoint)))
            try TestDelivery.all(from: region, to: scene.standby)
        }
        if wasReplicated {
            try scene.home.apply(.removeReplicas(.of("s"), regions: ["b"]))
            try TestDelivery.all(from: scene.home, to: scene.standby)
            try scene.standby.create("s", "own", suffix: "Own123").throwIfRefused()
        }
        try scene.restore()
        let plan = try scene.plan()
        #expect(plan.lost.names(with: .deletionReverted).map { $0.suffix(8) } == (wasReplicated ? ["s-AbC123"] : []))
        #expect((plan.lost + plan.notes).names(with: .primaryDiffers).count == 1)
    }
}

extension [Difference] {
    fileprivate func names(with effect: Difference.Effect) -> [String] {
        filter { $0.effects.contains(effect) }.map(\.name)
    }
}

extension RegionFixture {
    fileprivate func createKey(_ id: String) throws {
        try edit { _ = try $0.createAccessKey(of: .name("app"), id: id, wrappedSecret: [1], at: 0) }.throwIfRefused()
    }

    func compare(with other: RegionFixture, for purpose: ComparisonPurpose) throws -> [Difference] {
        var random = SplitMix(seed: 0)
        var comparison = RegionComparison(of: store, with: other.region, for: purpose, using: &random)
        while !comparison.isFinished {
            try comparison.handleResponse(
                other.store.comparisons.answerComparison(comparison.nextRequest(), from: region))
        }
        return try comparison.differences()
    }
}
