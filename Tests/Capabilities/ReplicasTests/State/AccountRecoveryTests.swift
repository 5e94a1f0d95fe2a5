import LMDB
import Operator
import Testing

@testable import Identities
@testable import Regions
@testable import Replicas
@testable import State
@testable import StateSupport

@Suite("Shared accounts through takeovers and restores")
struct AccountRecoveryTests {
    enum KeyChange { case deactivate, activate, delete, renameUser }

    private static let histories: [[KeyChange]] = [
        [], [.renameUser], [.deactivate], [.delete], [.deactivate, .activate], [.deactivate, .activate, .deactivate],
    ]
    private let account = StoreFixture.account
    /// The home.
    private let a: RegionFixture
    private let b: RegionFixture

    init() throws {
        (a, b) = (try RegionFixture("a"), try RegionFixture("b"))
        try a.pair(with: b)
        try a.apply(.setLevel(.newest, region: "b"))
        try a.apply(.accounts(.share(with: "b")))
        try b.apply(.accounts(.follow("a")))
        try a.edit {
            _ = try $0.createUser("app", id: "AIDAAPP", at: 0)
            _ = try $0.createAccessKey(of: .name("app"), id: "KEY", wrappedSecret: [1], at: 0)
        }
        try a.putRootKey("ROOT", isActive: true)
        try a.sendAccount(to: b)
    }

    private func promoteB() throws { try b.apply(.beginPromotion(from: "a", number: 1)) }

    private func rejoinA() throws {
        try b.announce(to: a)
        try a.apply(.rejoin(region: "b"))
    }

    @Test("two homes end with the stricter status of a key", arguments: histories, histories)
    func concurrentChanges(inFormerHome: [KeyChange], inNewHome: [KeyChange]) throws {
        try promoteB()
        try a.change(inFormerHome)
        try b.change(inNewHome)
        let expected = try a.isKeyActive().flatMap { inA in try b.isKeyActive().map { $0 && inA } }
        try rejoinA()
        try b.sendAccount(to: a)
        #expect(try a.isKeyActive() == expected)
        try a.sendRevocations(to: b)
        #expect(try a.rows() == b.rows())

        guard expected == false, !inNewHome.contains(.renameUser) else { return }
        try b.change([.activate])
        try a.sendRevocations(to: b)
        try b.sendAccount(to: a)
        #expect(try a.isKeyActive() == true && b.isKeyActive() == true)
    }

    @Test("a reactivation in a former home activates nothing in the new one")
    func lateReactivation() throws {
        try a.change([.deactivate])
        try a.sendAccount(to: b)
        try promoteB()
        try a.change([.activate])
        try a.sendRevocations(to: b)
        #expect(try b.isKeyActive() == false)
    }

    @Test("a home of an earlier release can reactivate a key")
    func earlierRelease() throws {
        try a.change([.deactivate])
        try a.sendAccount(to: b)
        try a.change([.activate])
        try a.sendAccount(to: b, isVersioned: false)
        #expect(try b.isKeyActive() == true)
        #expect(try b.store.sharedAccounts.keyRevocations(after: nil).revocations.map(\.status) == [.lifted])
    }

    @Test(
        "editing a key list gives the bytes that IAM writes", arguments: [["KEY"], ["id"], ["KEY", "id"]],
        [true, false])
    func keyList(ids: [String], deletes: Bool) throws {
        try a.edit { _ = try $0.createAccessKey(of: .name("app"), id: "id", wrappedSecret: [255, 255, 254], at: 1) }
        var list = try #require(try a.rows().compactMap(UserKeyList.init).first)
        for id in ids {
            let index = try #require(list.keys.firstIndex { $0.id == id })
            if deletes {
                list.keys.remove(at: index)
                try a.edit { try $0.deleteAccessKey(id, of: .name("app")) }
            } else {
                list.keys[index].isActive = false
                try a.edit { try $0.updateAccessKey(id, of: .name("app"), active: false) }
            }
        }
        #expect(try a.rows().map(\.content) == [list.content])
    }

    @Test("a former home's root key stays deactivated, and one that the new home lacks is removed")
    func rootKeys() throws {
        try promoteB()
        try a.putRootKey("ROOT", isActive: false)
        try a.putRootKey("LATE", isActive: true)
        try a.sendRevocations(to: b)
        #expect(try b.store.accessKey("ROOT")?.isActive == false)
        try rejoinA()
        try b.sendAccount(to: a)
        try a.putRootKey("OWN", isActive: true)
        for id in ["ROOT", "LATE", "OWN"] {
            try a.apply(.accounts(.removeRootKey(id, from: "b", session: a.session(of: b))))
        }
        #expect(try a.store.accessKeys().map(\.id) == ["OWN", "ROOT"])
    }

    @Test("revocations outside the home stay local, and a region that has left accepts none")
    func localRevocations() throws {
        try b.putRootKey("ROOT", isActive: false)
        try b.apply(.accounts(.leave))
        try a.change([.delete])
        #expect(try a.sendRevocations(to: b).failure != nil)
        try b.change([.delete])
        #expect(try b.store.sharedAccounts.keyRevocations(after: nil).revocations.isEmpty)
    }

    @Test(
        "a key that was revoked after leaving stays so when the account is replaced", arguments: histories,
        [true, false])
    func revocationAfterLeaving(history: [KeyChange], deletesUser: Bool) throws {
        try b.apply(.accounts(.leave))
        try b.change(history)
        if deletesUser, history == [.delete] { try b.edit { try $0.deleteUser("app") } }
        let isActive = try b.isKeyActive() == true
        try b.apply(.accounts(.follow("a")))
        try a.sendAccount(to: b)
        try b.sendRevocations(to: a)
        #expect(try a.isKeyActive() == true && (b.isKeyActive() == true) == isActive)
        #expect(try b.store.sharedAccounts.locallyRevokedKeyIDs() == (isActive ? [:] : [account: ["KEY"]]))

        try b.apply(.accounts(.replaceAccount))
        try a.sendAccount(to: b)
        #expect(try b.isKeyActive() == isActive)
        try b.sendRevocations(to: a)
        #expect(try a.rows() == b.rows())
        if !isActive { try a.change([.activate]) }
        try a.sendAccount(to: b)
        #expect(try b.isKeyActive() == true)
    }

    @Test("a home that shares its accounts again sends the revocations that it made meanwhile")
    func revocationBetweenSharings() throws {
        try a.apply(.accounts(.leave))
        try a.change([.delete])
        try a.apply(.accounts(.share(with: "b")))
        try a.sendRevocations(to: b)
        #expect(try b.isKeyActive() == false)
    }

    @Test("after an early rejoin, an account is read-only until the new home has sent all", arguments: [true, false])
    func earlyRejoin(homeHasAccount: Bool) throws {
        func isWritable() throws -> Bool { try a.edit { _ = try $0.createUser("new", id: "AIDANEW", at: 0) } == .done }
        try promoteB()
        try rejoinA()
        #expect(try !isWritable())
        if homeHasAccount { try b.sendAccount(to: a) }
        try a.apply(.accounts(.finishRejoin(from: "b", session: a.session(of: b))))
        #expect(try isWritable() == !homeHasAccount)
    }

    @Test("a former home's last user does not return before the rejoin")
    func emptiedAccount() throws {
        try promoteB()
        try a.change([.delete])
        try a.edit { try $0.deleteUser("app") }
        try b.sendAccount(to: a)
        #expect(try a.rows().isEmpty && a.store.replicas.rejoinPlan("b", keepingHistory: true).accounts == [account])
    }

    @Test("a restored home takes identities only if they are newer, whole, and replace no change of its own")
    func take() throws {
        let forkIndex = a.fixture.index
        func take(at index: UInt64, isFirst: Bool = true, isLast: Bool = true, fetchID: UInt64 = 1) throws -> Bool {
            let version = AccountVersion(region: "a", position: TimelinePosition(timeline: .founding, index: index))
            let part = AccountPart(isFirst: isFirst, isLast: isLast, rows: [], rootKeys: [], version: version)
            return try a.apply(.accounts(.takePart(part, from: "b", fetchID: fetchID))).failure == nil
        }
        try a.store.separateFromOriginal()
        #expect(try !take(at: forkIndex))
        #expect(try take(at: forkIndex + 2, isLast: false) && !take(at: forkIndex + 2, isFirst: false, fetchID: 2))
        #expect(try a.rows().count == 1)
        #expect(try take(at: forkIndex + 2, isFirst: false) && a.rows().isEmpty)
        #expect(try !take(at: forkIndex + 1))
        try a.edit { _ = try $0.createUser("new", id: "AIDANEW", at: 0) }
        #expect(try !take(at: forkIndex + 3))
        try a.store.separateFromOriginal()
        #expect(try !take(at: forkIndex + 3))
    }

    @Test("identities of an unknown version replace no recorded or undelivered change")
    func unknownVersion() throws {
        let other = StoreFixture.otherAccount
        func canTake(_ account: AccountID) throws -> Bool {
            try a.store.environment.read { try a.store.sharedAccounts.canTake(nil, of: account, in: $0) }
        }
        try a.fixture.apply(.createAccount, account: other)
        try a.store.separateFromOriginal()
        #expect(try !canTake(other))
        try a.fixture.apply(.putAccessKey(PutAccessKey(id: "NEW", wrappedSecret: [1], isActive: true)), account: other)
        #expect(try !canTake(other))
        try a.apply(.settleAccounts(region: "b", a.store.sharedAccounts.pending(for: "b")))
        #expect(try canTake(other) && !canTake(account))
    }

    @Test("a rejoin revokes a root key that was deactivated before the upgrade")
    func earlierDeactivation() throws {
        a.fixture.level = .v0_10
        try a.putRootKey("ROOT", isActive: false)
        a.fixture.level = .newest
        try promoteB()
        try rejoinA()
        try a.sendRevocations(to: b)
        #expect(try b.store.accessKey("ROOT")?.isActive == false)
    }

    @Test("regions that follow each other advise the same promotion, which ends both findings")
    func withoutHome() throws {
        let homeOfA = AccountsHome(region: "b", promotionEpoch: 1, sharedWithRegions: ["a"])
        let homeOfB = try #require(try b.store.sharedAccounts.home())
        try a.apply(.accounts(.announceHome(homeOfA, session: a.session(of: b))))
        try a.apply(.rejoin(region: "b"))
        try a.apply(.accounts(.setReportedHome(homeOfB, by: homeOfA)))
        try b.apply(.accounts(.setReportedHome(homeOfA, by: homeOfB)))
        func advice() throws -> [String] {
            try [a, b].flatMap { try $0.store.sharedAccounts.findings() }.map(\.advice)
        }
        let expected = ["DIRECTORY", "ITS_DIRECTORY"].map { "conclave region promote --from b --data-dir \($0)" }
        #expect(try advice() == expected)
        try a.apply(.beginPromotion(from: "b", number: 2))
        try a.announce(to: b)
        #expect(try advice().isEmpty)
    }
}

extension RegionFixture {
    @discardableResult
    func edit(_ change: (inout AccountIdentities) throws -> Void) throws -> Outcome {
        var (identities, revision) = try store.loadIdentities()
        try change(&identities)
        let rows = identities.takeChanges().map { ChangeIdentities.Row(key: $0.key, content: $0.content) }
        let basis = AuthorizationRevision(account: StoreFixture.account, revision: revision)
        return try fixture.apply(.changeIdentities(ChangeIdentities(basis: basis, rows: rows)))
    }

    func change(_ history: [AccountRecoveryTests.KeyChange]) throws {
        for change in history {
            try edit {
                switch change {
                case .activate, .deactivate:
                    try $0.updateAccessKey("KEY", of: .name("app"), active: change == .activate)
                case .delete: try $0.deleteAccessKey("KEY", of: .name("app"))
                case .renameUser: try $0.updateUser("app", newName: "renamed")
                }
            }.throwIfRefused()
        }
    }

    func putRootKey(_ id: String, isActive: Bool) throws {
        try fixture.apply(.putAccessKey(PutAccessKey(id: id, wrappedSecret: [1], isActive: isActive))).throwIfRefused()
    }

    /// Returns nil if the key is deleted.
    func isKeyActive() throws -> Bool? { try store.loadIdentities().identities.signingKey("KEY")?.isActive }

    func rows() throws -> [ChangeIdentities.Row] {
        try (store.identities(of: StoreFixture.account, after: 0)?.changedRows ?? []).map {
            ChangeIdentities.Row(key: $0.key, content: $0.content)
        }
    }

    func session(of sender: RegionFixture) throws -> UInt64 {
        try apply(.beginSession(from: sender.region))
        return try #require(try store.replicas.region(sender.region)).session
    }

    func announce(to other: RegionFixture) throws {
        let home = try #require(try store.sharedAccounts.home())
        try other.apply(.accounts(.announceHome(home, session: other.session(of: self))))
    }

    @discardableResult
    func sendRevocations(to other: RegionFixture) throws -> Outcome {
        let revocations = try store.sharedAccounts.keyRevocations(after: nil).revocations
        return try other.apply(
            .accounts(.mergeRevocations(revocations, from: region, session: other.session(of: self))))
    }

    func sendAccount(to other: RegionFixture, isVersioned: Bool = true) throws {
        try announce(to: other)
        if isVersioned { try sendRevocations(to: other) }
        let version =
            try store.environment.read { try store.sharedAccounts.accountVersion(of: StoreFixture.account, in: $0) }
            ?? .initial(in: store)
        let deletions = try other.rows().map { ChangeIdentities.Row(key: $0.key, content: nil) }
        for part in try AccountPart.split(deletions + rows(), store.accessKeys(), version: isVersioned ? version : nil)
        {
            try other.apply(.accounts(.storePart(part, from: region, session: other.session(of: self))))
        }
    }
}
