import Foundation
import Keyring
import LMDB
import SeededRandom
import Testing

@testable import Operator
@testable import State
@testable import StateSupport

@Suite("A damaged state file is detected before it is read", .timeLimit(.minutes(20)))
struct DamageTests {
    private static let pageByteCount = Int(getpagesize())

    private let directory: SnapshotDirectory
    private let keyring = Keyring.forTesting()
    /// The file's bytes and its rows after each commit, oldest first.
    private var files: [[UInt8]] = []
    private var contents: [[DumpedRow]] = []

    private var data: DataDirectory { DataDirectory(path: directory.path) }
    private var file: URL { URL(fileURLWithPath: data.stateDirectory + "/data.mdb") }

    /// Builds a state in which every table has rows, some tables have branch pages, and some values have overflow
    /// pages.
    init() throws {
        directory = try SnapshotDirectory()
        let store = try open()
        var random = SplitMix(seed: 1)
        for round in 0..<4 {
            try store.environment.write { txn in
                try store.setLevel(.newest, in: &txn)
                for (place, table) in store.tables.all.dropLast().enumerated() {
                    for _ in 0..<(round == 0 && place % 8 == 0 ? 60 : 2) {
                        let key = (0..<Int.random(in: 1...40, using: &random)).map { _ in
                            UInt8.random(in: 0...3, using: &random)
                        }
                        let value = [UInt8](
                            repeating: UInt8(round), count: Int.random(in: 0..<50, using: &random) == 0 ? 5_000 : 90)
                        try table.raw.put(key.span.bytes, value.span.bytes, in: &txn)
                    }
                }
            }
            files.append(try content(of: file.path))
            contents.append(try store.dump())
        }
    }

    private func open() throws -> StateStore {
        try data.openStore(keyring: keyring, region: "eu-north-1", schema: .tested)
    }

    private func damaged(_ random: inout SplitMix) throws -> [UInt8] {
        var bytes = try #require(files.last)
        let size = Self.pageByteCount
        let start =
            size
            * (Int.random(in: 0..<8, using: &random) == 0
                ? Int.random(in: 0..<2, using: &random) : .random(in: 0..<bytes.count / size, using: &random))
        func flip(_ offset: Int) { bytes[start + offset] ^= 1 << UInt8.random(in: 0..<8, using: &random) }
        switch Int.random(in: 0..<7, using: &random) {
        // The first cases hit the page header and row offsets, then the rows at the end of the page, then any byte.
        case 0: flip(.random(in: 0..<24, using: &random))
        case 1: flip(.random(in: 0..<152, using: &random))
        case 2: flip(size - .random(in: 1...200, using: &random))
        case 3: flip(.random(in: 0..<size, using: &random))
        case 4: bytes.replaceSubrange(start..<start + size, with: repeatElement(0, count: size))
        case 5: bytes.removeLast(.random(in: 1..<bytes.count, using: &random))
        default:
            let older = try #require(files.dropLast().randomElement(using: &random))
            if start < older.count { bytes.replaceSubrange(start..<start + size, with: older[start..<start + size]) }
        }
        return bytes
    }

    @Test("random damage is detected, or the rows are intact and stay so after writes")
    func randomDamage() throws {
        var foundCount = 0
        let count: UInt64 = isLongRun ? 5_000 : 100
        for seed in 1...count {
            var random = SplitMix(seed: seed)
            try Data(try damaged(&random)).write(to: file)
            let store: StateStore
            do { store = try open() } catch is StateDamage {
                foundCount += 1
                continue
            }
            // Losing the last commit is acceptable: a crash can lose it too, and the log replays it.
            var rows = try store.dump()
            #expect(contents.suffix(2).contains(rows), "seed \(seed)")
            let added = DumpedRow(table: "secrets", key: [0xFF], value: [UInt8](repeating: 1, count: 9_000))
            for _ in 0..<2 {
                try store.environment.write { txn in
                    try store.tables.all[0].raw.put(added.key.span.bytes, added.value.span.bytes, in: &txn)
                }
            }
            rows.insert(added, at: rows.count { $0.table == "secrets" })
            #expect(try store.dump() == rows, "seed \(seed)")
            try store.verify()
        }
        #expect(foundCount > count / 4)
    }

    @Test("no snapshot is written from a damaged state")
    func snapshot() throws {
        let store = try open()
        let row = try #require(contents.last?.first { $0.table == "listing" && $0.key.count > 20 })
        let handle = try FileHandle(forWritingTo: file)
        for range in try content(of: file.path).ranges(of: row.key + row.value) {
            try handle.seek(toOffset: UInt64(range.upperBound - 1))
            try handle.write(contentsOf: [0xFF] as [UInt8])
        }
        #expect(throws: StateDamage.self) { try store.writeSnapshot(to: directory.image, attachment: []) }
        #expect(!FileManager.default.fileExists(atPath: directory.image))
    }

    @Test("at the newest level, missing checksums count as damage and are not rebuilt")
    func lostChecksums() throws {
        do {
            let environment = try Environment(Environment.Configuration(path: data.stateDirectory))
            let table = try environment.openRawTable("checksums")
            try environment.write { txn in try table.deleteAll(in: &txn) }
        }
        #expect(throws: StateDamage(cause: "its checksums are missing or outdated")) { try open() }
    }
}
