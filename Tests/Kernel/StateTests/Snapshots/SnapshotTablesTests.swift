import Keyring
import Testing

@testable import State
@testable import StateSupport

@Suite("Snapshots name their tables from release 0.2 on")
struct SnapshotTablesTests {
    let keyring = Keyring.forTesting()
    let directory: SnapshotDirectory

    init() throws { directory = try SnapshotDirectory() }

    @Test("a snapshot names its non-empty tables and installs at either level")
    func roundTrip() throws {
        let source = try StoreFixture.rich(keyring: keyring, layout: .v0_1, largeValues: 9)
        try source.passMembership([1], level: .v0_2, at: source.index + 1, term: 1)
        let written = try source.store.writeSnapshot(to: directory.image, attachment: [7])
        #expect(written.head.header.level == .v0_2 && written.head.attachment == [7])
        let filled = Set(try source.dump().map(\.table))
        #expect(written.tables.map(\.name) == source.store.tables.all.map(\.name).filter(filled.contains))
        #expect(try SnapshotFile.verify(directory.image, keyring: keyring) == written)
        let old = try StoreFixture.rich(keyring: keyring, seed: 2)
        for target in [old, try StoreFixture(keyring: keyring)] {
            #expect(try target.store.install(snapshot: directory.image) == written)
            #expect(try target.dump() == source.dump())
        }
        // A snapshot in the older format installs again afterwards.
        let older = try StoreFixture.rich(keyring: keyring, seed: 3)
        try older.store.writeSnapshot(to: directory.image, attachment: [])
        try old.store.install(snapshot: directory.image)
        #expect(try old.dump() == older.dump())
    }

    private typealias Row = (table: Int, key: [UInt8], value: [UInt8])

    /// Writes a sealed snapshot with the given tables and rows, plus the `meta` rows that identify the state.
    private func image(_ tables: [String], _ rows: [Row] = []) throws -> [UInt8] {
        let position = MachinePosition.initial.snapshotPosition
        let writer = try SnapshotWriter(
            to: SnapshotOutput(path: directory.image), keyring: keyring, scope: StoreFixture.scope, position: position,
            level: .v0_2,
            tables: tables,
            attachment: []
        ) { false }
        let identity =
            StateStore.identity(clusterID: keyring.clusterID, scope: StoreFixture.scope) + [
                ("format", "\(FeatureLevel.v0_2.format)")
            ]
        let meta = tables.firstIndex(of: "meta") ?? 0
        let all = rows + identity.sorted { $0.what < $1.what }.map { (meta, Array($0.what.utf8), Array($0.value.utf8)) }
        for row in all.sorted(by: { $0.table < $1.table }) {
            try writer.add(table: row.table, key: row.key.span.bytes, value: row.value.span.bytes)
        }
        _ = try writer.finish()
        return try content(of: directory.image)
    }

    @Test("rows are matched to tables by name, in any order")
    func order() throws {
        let file = try directory.file(try image(["values", "meta", "accounts"], [(0, [1], [2]), (2, [3], [4])]))
        let target = try StoreFixture(keyring: keyring)
        let summary = try target.store.install(snapshot: file)
        #expect(
            summary.tables.map(\.name) == ["values", "meta", "accounts"] && summary.tables.map(\.rowCount) == [1, 4, 1])
        let rows = try target.dump().filter { $0.table != "meta" }
        #expect(
            rows == [
                DumpedRow(table: "values", key: [1], value: [2]), DumpedRow(table: "accounts", key: [3], value: [4]),
            ])
    }

    @Test("an unknown or duplicate table is refused")
    func names() throws {
        for (tables, what) in [
            (["meta", "other"], "it has a table 'other', which does not exist"),
            (["meta", "meta"], "it names a table twice"),
        ] {
            let file = try directory.file(try image(tables))
            let target = try StoreFixture(keyring: keyring)
            #expect(throws: SnapshotError.contradictory(what)) { try target.store.verify(snapshot: file) }
            #expect(throws: SnapshotError.contradictory(what)) { try target.store.install(snapshot: file) }
        }
    }
}
