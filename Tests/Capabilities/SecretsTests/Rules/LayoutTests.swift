import ByteCodec
import Keyring
import LMDB
import SeededRandom
import Testing

@testable import API
@testable import Secrets
@testable import SecretsSupport

@testable import State
@testable import StateSupport

@Suite("Migrating secrets to the layout of release 0.3")
struct LayoutTests {
    let keyring = Keyring.forTesting()

    /// Returns every secret as queries see it, independent of the row layout.
    private func contents(_ fixture: StoreFixture) throws -> [SecretRecord] {
        try [StoreFixture.account, StoreFixture.otherAccount].flatMap { account in
            var query = ListQuery(account: account)
            query.includesScheduled = true
            return try fixture.store.secrets.list(query, through: .unrestricted).records.map { listed in
                let address = SecretAddress(key: listed.key)
                var record = try #require(try fixture.store.secrets.record(at: address, withDeprecated: true))
                for version in record.versions where record.deletion == nil {
                    let value = try fixture.store.secrets.value(at: address, VersionSelector(id: version.id)).get()
                        .version
                    #expect(
                        value.versionID == version.id && value.labels == version.labels
                            && value.versionLastAccessedDay == version.lastAccessedDay)
                }
                for index in record.versions.indices {
                    record.versions[index].rowNumber = nil
                    // Value numbers differ between layouts, since version rows use up numbers too.
                    record.versions[index].valueNumber = 0
                }
                record.others = .inRecord([])
                return record
            }
        }
    }

    private func raise(_ fixture: StoreFixture) throws {
        try fixture.store.environment.write { txn in try fixture.store.raiseLevel(to: .v0_3, in: &txn) }
    }

    @Test("migration preserves the contents after any history", arguments: sampled(1...4))
    func migration(seed: UInt64) throws {
        var generator = CommandGenerator(seed: seed, keyTerm: keyring.currentTerm)
        let fixture = try StoreFixture(keyring: keyring, layout: .v0_2)
        try fixture.apply((0..<1_000).map { _ in generator.mutation() })
        let before = try contents(fixture)
        #expect(before.contains { $0.versions.contains { !$0.isLabelled } } && before.contains { $0.tags != nil })
        try raise(fixture)
        #expect(try fixture.store.isMigrating() && contents(fixture) == before)
        while try fixture.store.isMigrating() { try fixture.apply(.migrate) }
        #expect(try contents(fixture) == before)
        for row in try fixture.dump() where row.table == "secrets" {
            #expect(
                try keyring.openRecord(row.value.span.bytes, table: row.table, key: row.key.span.bytes)[0] & 0x7F
                    == SecretRecord.format)
        }
    }

    @Test("writes behave the same before, during and after migration", arguments: sampled(1...4))
    func writesMeanwhile(seed: UInt64) throws {
        var generator = CommandGenerator(seed: seed, keyTerm: keyring.currentTerm)
        let mutations = (0..<1_200).map { _ in generator.mutation() }
        let old = try StoreFixture(keyring: keyring, layout: .v0_2)
        let migrating = try StoreFixture(keyring: keyring, layout: .v0_2)
        for (number, mutation) in mutations.enumerated() {
            if number == 400 { try raise(migrating) }
            #expect(try old.apply(mutation) == migrating.apply(mutation), "entry \(number)")
            // Migrates at the same index in both logs, since the index is part of what is stored.
            if number == 800 { for fixture in [old, migrating] { try fixture.apply(.migrate) } }
        }
        #expect(try !migrating.store.isMigrating() || migrating.apply(.migrate) == .done)
        #expect(try contents(old) == contents(migrating))
    }

    @Test("only unlabelled versions have their own row")
    func rows() throws {
        let fixture = try StoreFixture()
        for number in 1...4 {
            _ = number == 1 ? try fixture.create("s", token: "v1") : try fixture.put("s", "v\(number)")
        }
        #expect(try fixture.rowCount("versions") == 2)
        _ = try fixture.move("s", "KEEP", to: "v1")
        #expect(try fixture.rowCount("versions") == 1 && fixture.labels("s")["v1"] == ["KEEP"])
        _ = try fixture.move("s", "KEEP", from: "v1")
        #expect(
            try fixture.rowCount("versions") == 2
                && fixture.record("s")?.versions.map(\.id.rawValue) == ["v1", "v2", "v3", "v4"])
        try fixture.apply(.deleteSecret(.of("s"), .immediately))
        #expect(try fixture.rowCount("versions") == 0 && fixture.rowCount("values") == 0)
    }

    @Test("a removed, swapped or altered row is detected before it is used", arguments: 0..<3)
    func altered(variant: Int) throws {
        let fixture = try StoreFixture()
        for number in 1...5 {
            _ = number == 1 ? try fixture.create("s", token: "v1") : try fixture.put("s", "v\(number)")
        }
        let versions = fixture.store.tables.versions.raw
        let keys = try fixture.dump().filter { $0.table == "versions" }.map(\.key)
        let key = keys[0]
        let other = keys[1]
        try fixture.store.environment.write { txn in
            let found = try versions.get((variant == 1 ? other : key).span.bytes, in: txn)?.withUnsafeBytes {
                [UInt8]($0)
            }
            var row = try #require(found)
            if variant == 2 { row[row.count - 1] ^= 1 }
            if variant == 0 {
                try versions.delete(key.span.bytes, in: &txn)
            } else {
                try versions.put(key.span.bytes, row.span.bytes, in: &txn)
            }
        }
        #expect(throws: (any Error).self) { try fixture.store.secrets.record(at: .of("s"), withDeprecated: true) }
        #expect(throws: (any Error).self) {
            try fixture.store.secrets.value(at: .of("s"), VersionSelector(id: VersionID("v1")))
        }
        #expect(throws: (any Error).self) { try fixture.put("s", "v1") }
        #expect(
            try fixture.store.secrets.value(at: .of("s"), VersionSelector()).get().version.versionID == VersionID("v5"))
    }
}
