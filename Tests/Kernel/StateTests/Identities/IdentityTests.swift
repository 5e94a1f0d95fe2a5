import Keyring
import Testing

@testable import Secrets
@testable import SecretsSupport

@testable import State
@testable import StateSupport

@Suite("Identity changes are checked against the account's revision")
struct IdentityTests {
    private let account = StoreFixture.account

    private func fixture() throws -> StoreFixture {
        let fixture = try StoreFixture()
        #expect(try fixture.apply(.createAccount) == .done)
        return fixture
    }

    private func revision(_ fixture: StoreFixture, of account: AccountID = StoreFixture.account) throws -> UInt64 {
        try #require(try fixture.store.identities(of: account, after: .max)).revision
    }

    /// Writes text rows by key, based on `revision` or by default on the newest revision.
    private func change(_ fixture: StoreFixture, _ rows: [String: String?], on revision: UInt64? = nil) throws
        -> Outcome
    {
        let basis = AuthorizationRevision(account: account, revision: try revision ?? self.revision(fixture))
        let rows = rows.sorted { $0.key < $1.key }.map { row in
            ChangeIdentities.Row(key: [UInt8](row.key.utf8), content: row.value.map { [UInt8]($0.utf8) })
        }
        return try fixture.apply(.changeIdentities(ChangeIdentities(basis: basis, rows: rows)))
    }

    private func contents(_ fixture: StoreFixture, after revision: UInt64 = 0) throws -> [String: String] {
        let rows = try #require(try fixture.store.identities(of: account, after: revision))
        return Dictionary(
            uniqueKeysWithValues: rows.changedRows.map {
                (String(decoding: $0.key, as: UTF8.self), String(decoding: $0.content, as: UTF8.self))
            })
    }

    @Test("rows are written, replaced and deleted, and only newer rows are read again")
    func rows() throws {
        let fixture = try fixture()
        #expect(try change(fixture, ["user/ann": "1", "user/bob": "1", "role/app": "1"]) == .done)
        #expect(try contents(fixture) == ["user/ann": "1", "user/bob": "1", "role/app": "1"])
        let known = try revision(fixture)
        #expect(try change(fixture, ["user/ann": "2", "user/bob": nil]) == .done)
        #expect(try contents(fixture, after: known) == ["user/ann": "2"])
        let rows = try #require(try fixture.store.identities(of: account, after: known))
        #expect(Set(rows.keys.map { String(decoding: $0, as: UTF8.self) }) == ["user/ann", "role/app"])
    }

    @Test("the second of two changes on one revision is refused and changes nothing")
    func conflict() throws {
        let fixture = try fixture()
        let known = try revision(fixture)
        #expect(try change(fixture, ["user/ann": "1"], on: known) == .done)
        #expect(try change(fixture, ["user/ann": "2", "user/bob": "1"], on: known) == .failed(.accessChanged))
        #expect(try contents(fixture) == ["user/ann": "1"])
    }

    @Test("a change does not affect another account")
    func accounts() throws {
        let fixture = try fixture()
        #expect(try fixture.apply(.createAccount, account: StoreFixture.otherAccount) == .done)
        let other = try revision(fixture, of: StoreFixture.otherAccount)
        #expect(try change(fixture, ["user/ann": "1"]) == .done)
        let rows = try #require(try fixture.store.identities(of: StoreFixture.otherAccount, after: 0))
        #expect(rows.revision == other && rows.changedRows.isEmpty)
        #expect(try fixture.store.identities(of: .nobody, after: 0) == nil)
    }

    /// Returns a permit for writing `db`, based on the current state.
    private func permit(_ fixture: StoreFixture) throws -> Permit {
        Permit(
            accountRevisions: [AuthorizationRevision(account: account, revision: try revision(fixture))],
            resourceFingerprint: try fixture.store.secrets.accessAttributes(of: .of("db"))?.fingerprint)
    }

    private func put(_ token: String, by permit: Permit, in fixture: StoreFixture) throws -> Outcome {
        let command = Command.putSecretValue(PutSecretValue(secret: .of("db"), version: .of(token, "v", in: "db")))
        let keyTerm = fixture.store.keyring.currentTerm
        return try fixture.apply(
            Mutation(
                account: account, at: fixture.now, keyTerm: keyTerm, level: fixture.level, permit: permit,
                command: command))
    }

    private static func policyAndTagChanges(_ name: String) -> [Command] {
        [
            .putResourcePolicy(.of(name), policy: "{}"), .deleteResourcePolicy(.of(name)),
            .tagResource(.of(name), [SecretTag(key: TagKey("a"), value: "b")]),
            .untagResource(.of(name), [TagKey("a")]),
        ]
    }

    /// Runs at the feature levels of releases 0.4.0 and 0.5.0.
    @Test(
        "a write with an outdated permit is refused, and accepted with a fresh one",
        arguments: [FeatureLevel.v0_4, .v0_5])
    func authorizedWrites(level: FeatureLevel) throws {
        let fixture = try StoreFixture(layout: level)
        fixture.level = level
        #expect(try fixture.apply(.createAccount) == .done)
        _ = try fixture.create("db", token: "1")
        let changes =
            Self.policyAndTagChanges("db") + [
                .putAccessKey(PutAccessKey(id: "AKIA1", wrappedSecret: [1], isActive: false))
            ]
        for (number, command) in changes.enumerated() {
            let known = try permit(fixture)
            #expect(try put("before-\(number)", by: known, in: fixture).failure == nil)
            #expect(try fixture.apply(command).failure == nil)
            #expect(try put("late-\(number)", by: known, in: fixture) == .failed(.accessChanged))
            #expect(try put("again-\(number)", by: permit(fixture), in: fixture).failure == nil)
        }
        #expect(try fixture.record("db")?.versions.contains { $0.id.rawValue.hasPrefix("late") } == false)
    }

    @Test("tag and policy changes on other secrets do not invalidate a permit")
    func otherSecrets() throws {
        let fixture = try fixture()
        for name in ["db", "web"] { _ = try fixture.create(name, token: "1") }
        let known = try permit(fixture)
        for (number, command) in Self.policyAndTagChanges("web").enumerated() {
            #expect(try fixture.apply(command).failure == nil)
            #expect(try put("\(number)", by: known, in: fixture).failure == nil)
        }
    }

    /// From level 0.5 on, an account's revision no longer covers the tags and policies of its secrets.
    @Test("a write authorized at the previous level must be authorized again")
    func lateProposer() throws {
        let fixture = try fixture()
        _ = try fixture.create("db", token: "1")
        fixture.level = .v0_4
        #expect(try put("late", by: permit(fixture), in: fixture) == .failed(.accessChanged))
        fixture.level = .v0_5
        #expect(try put("again", by: permit(fixture), in: fixture).failure == nil)
    }

    @Test("writing a secret's value does not change the account's revision")
    func valuesDoNotCount() throws {
        let fixture = try fixture()
        let known = try revision(fixture)
        _ = try fixture.create("db", token: "1")
        _ = try fixture.put("db", "2")
        #expect(try revision(fixture) == known)
    }

    @Test("mutations round-trip with their permits")
    func codec() throws {
        let change = ChangeIdentities(
            basis: AuthorizationRevision(account: account, revision: 7),
            rows: [.init(key: [1, 2], content: [3]), .init(key: [1], content: nil)])
        let accounts = [
            AuthorizationRevision(account: account, revision: 5),
            AuthorizationRevision(account: StoreFixture.otherAccount, revision: 6),
        ]
        for permit in [
            nil, Permit(accountRevisions: accounts),
            Permit(accountRevisions: accounts, resourceFingerprint: .of("abc")),
        ] {
            let mutation = Mutation(
                account: account, at: StoreFixture.start, keyTerm: 1, basis: 9, permit: permit,
                command: .changeIdentities(change))
            #expect(try Mutation(decoding: mutation.encode().span.bytes) == mutation)
        }
    }

    @Test(
        "earlier levels omit the permit fields that they do not support",
        arguments: [FeatureLevel.v0_1, .v0_2, .v0_3, .v0_4])
    func earlierLevels(level: FeatureLevel) throws {
        let accounts = [AuthorizationRevision(account: account, revision: 5)]
        var mutation = Mutation(
            account: account, at: StoreFixture.start, keyTerm: 1, basis: 9, level: level,
            permit: Permit(accountRevisions: accounts, resourceFingerprint: .of("abc")),
            command: .createAccount)
        let written = mutation.encode()
        mutation.permit = level < .v0_4 ? nil : Permit(accountRevisions: accounts)
        #expect(written == mutation.encode())
        #expect(try Mutation(decoding: written.span.bytes) == mutation)
    }
}
