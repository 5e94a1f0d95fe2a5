import Keyring
import Testing

@testable import KMS

@testable import State
@testable import StateSupport

@Suite("Journal of an account's changed rows")
struct AccountJournalTests {
    private let account = StoreFixture.account
    private let fixture: StoreFixture

    init() throws {
        fixture = try StoreFixture()
        try fixture.apply(.createAccount)
    }

    private func basis() throws -> AuthorizationRevision {
        AuthorizationRevision(
            account: account, revision: try #require(try fixture.store.identities(of: account, after: .max)).revision)
    }

    private func write(_ name: UInt8, _ content: [UInt8]?) throws {
        try fixture.apply(
            .changeIdentities(ChangeIdentities(basis: try basis(), rows: [.init(key: [3, name], content: content)])))
    }

    @Test func `only changed rows are read, with their current content`() throws {
        for name in UInt8(1)...20 { try write(name, [0]) }
        let known = try basis().revision
        #expect(try fixture.store.identityChanges(of: account, after: known)?.rows == [])
        try write(1, [1])
        try write(2, nil)
        try write(1, [2])
        let changes = try #require(try fixture.store.identityChanges(of: account, after: known))
        #expect(changes.revision == fixture.index)
        #expect(
            changes.rows.sorted { $0.key[1] < $1.key[1] } == [
                .init(key: [3, 1], content: [2]), .init(key: [3, 2], content: nil),
            ])
    }

    @Test func `destroying a key also removes its aliases and grants`() throws {
        let key = KeyRecord(id: .random(in: account), createdAt: StoreFixture.start, policy: "{}")
        var grant = KeyGrant(
            key: key.id, issuer: account, createdAt: key.createdAt, grantee: "AIDA",
            scope: .init(operations: [], constraint: nil))
        grant.id = "1"
        let alias = KeyAlias(name: "alias/a", key: key.id, createdAt: key.createdAt, changedAt: key.createdAt)
        try fixture.apply(
            .changeKeys(ChangeKeys(basis: try basis(), changes: [.key(key), .alias(alias), .grant(grant)])))
        let known = try basis()
        try fixture.apply(.changeKeys(ChangeKeys(basis: known, changes: [.destroy(key.id)])))
        let changes = try #require(try fixture.store.kms.keyChanges(of: account, after: known.revision)).changes
        let expected: [KeyChange] = [.destroy(key.id), .removeAlias("alias/a"), .removeGrant(key.id, id: "1")]
        #expect(changes.count == 3 && expected.allSatisfy { changes.contains($0) })
    }

    @Test func `a revision that bypassed the journal is a gap`() {
        let journal = AccountJournal()
        journal.recordChange(KeyJournalRow.alias("a"), of: account, at: 5)
        journal.recordRevision(5, after: 2, of: account)
        #expect(journal.rows(KeyJournalRow.self, of: account, after: 2, through: 5) == [.alias("a")])
        #expect(journal.rows(KeyJournalRow.self, of: account, after: 1, through: 5) == nil)
        // A snapshot or a rotation of the cluster's keys changes the revision without a journal entry.
        #expect(journal.rows(KeyJournalRow.self, of: account, after: 5, through: 7) == nil)
        journal.recordChange(KeyJournalRow.alias("b"), of: account, at: 9)
        journal.recordRevision(9, after: 7, of: account)
        #expect(journal.rows(KeyJournalRow.self, of: account, after: 5, through: 9) == nil)
        #expect(journal.rows(KeyJournalRow.self, of: account, after: 7, through: 9) == [.alias("b")])
    }

    @Test func `rows evicted from the journal are a gap`() {
        let journal = AccountJournal()
        let last = UInt64(AccountJournal.rowCountMax) + 10
        for index in 2...last {
            journal.recordChange(KeyJournalRow.alias("\(index)"), of: account, at: index)
            journal.recordRevision(index, after: index - 1, of: account)
        }
        let oldest = UInt64(AccountJournal.rowCountMax / 2) + 1
        #expect(journal.rows(KeyJournalRow.self, of: account, after: oldest - 1, through: last) == nil)
        #expect(
            journal.rows(KeyJournalRow.self, of: account, after: oldest, through: last)?.count == Int(last - oldest))
    }
}
