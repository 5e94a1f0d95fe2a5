import Foundation
import SeededRandom
import Synchronization
import Testing

@testable import LMDB

@Suite("Tables with checksums", .timeLimit(.minutes(3)))
struct ChecksumTests {
    private static let requests = [
        Environment.TableSpec(name: "mirrored", hasRowChecksums: true), .init(name: "plain", hasRowChecksums: false),
    ]

    private func verdict(_ environment: Environment) throws -> FileReader.Integrity {
        try environment.readFile { reader, _ in try reader.verify() }
    }

    private func change(_ tables: [RawTable], in txn: inout WriteTransaction, _ random: inout SplitMix) throws {
        for _ in 0..<Int.random(in: 1...60, using: &random) {
            let table = tables[Int.random(in: 0..<2, using: &random)]
            let number = UInt64.random(in: 0..<600, using: &random)
            let key = number.key + [UInt8](repeating: 7, count: Int(number % 7) * 80)
            let value = [UInt8](
                repeating: .random(in: 0...255, using: &random),
                count: [0, 9, 300, 2_100, 9_000].randomElement(using: &random) ?? 0)
            switch Int.random(in: 0..<1_000, using: &random) {
            case 0: try table.deleteAll(in: &txn)
            case 1..<400: try table.delete(key.span.bytes, in: &txn)
            case 400..<500:
                try table.put(key.span.bytes, byteCount: value.count, in: &txn) { $0.copyBytes(from: value) }
            default: try table.put(key, value, in: &txn)
            }
        }
    }

    /// Flips one bit in every occurrence of `bytes` in the data file, to simulate disk corruption.
    private func flip(_ bytes: [UInt8], in environment: Environment, at place: Int = 0) throws {
        let file = try FileHandle(forUpdating: URL(fileURLWithPath: environment.path + "/data.mdb"))
        let content = [UInt8](try file.readToEnd() ?? Data())
        for range in content.ranges(of: bytes) {
            try file.seek(toOffset: UInt64(range.lowerBound + place))
            try file.write(contentsOf: [bytes[place] ^ 1])
        }
    }

    @Test("random writes and aborts are never reported as damage", arguments: sampled(1...12))
    func noFalseAlarm(seed: UInt64) throws {
        try withEnvironment(mapSize: 256 << 20, { $0.durability = .noMetaSync }) { environment in
            let tables = try environment.openChecksummedTables(Self.requests)
            var random = SplitMix(seed: seed)
            for _ in 0..<60 {
                var txn = try environment.beginWrite()
                try change(tables, in: &txn, &random)
                if Int.random(in: 0..<5, using: &random) == 0 { txn.abort() } else { try txn.commit() }
                #expect(try verdict(environment) == .intact)
            }
            #expect(try FileReader(directory: environment.path)?.verify() == .intact)
            #expect(try environment.read { txn in try tables[0].entries(in: txn).count == tables[0].count(in: txn) })
        }
    }

    @Test("one transaction can grow and empty a tree repeatedly", arguments: sampled(1...12))
    func longTransaction(seed: UInt64) throws {
        try withEnvironment(mapSize: 256 << 20) { environment in
            let table = try environment.openChecksummedTables(Self.requests)[0]
            var random = SplitMix(seed: seed)
            var model: [UInt64: [UInt8]] = [:]
            // Long keys make the tree deep.
            func key(_ number: UInt64) -> [UInt8] { number.key + [UInt8](repeating: 7, count: 400) }
            var txn = try environment.beginWrite()
            for step in UInt64(0)..<5_500 {
                let isGrowing = step % 1_000 < 500
                let isAppended = isGrowing && Bool.random(using: &random)
                let nearby = step - .random(in: 0...min(step, 300), using: &random)
                let number = isAppended ? step : isGrowing ? nearby : model.keys.min() ?? nearby
                let (rowKey, value) = (key(number), step.key)
                if step == 2_250 {
                    try table.deleteAll(in: &txn)
                    model = [:]
                } else if isAppended {
                    try table.append(rowKey.span.bytes, value.span.bytes, in: &txn)
                    model[number] = value
                } else if isGrowing, Bool.random(using: &random) {
                    try table.put(rowKey, value, in: &txn)
                    model[number] = value
                } else {
                    let wasPresent = try table.delete(rowKey.span.bytes, in: &txn)
                    #expect(wasPresent == (model.removeValue(forKey: number) != nil))
                }
            }
            try txn.commit()
            #expect(try verdict(environment) == .intact)
            #expect(try environment.read { try table.count(in: $0) } == model.count)
            for (number, value) in model {
                #expect(try environment.read { try table.get(key(number), in: $0) } == value)
            }
        }
    }

    @Test("a bit flip in a key is reported as corruption, not as a missing or different row")
    func flippedKey() throws {
        try withEnvironment { environment in
            let table = try environment.openChecksummedTables(Self.requests)[0]
            let key = Array("policy-8".utf8)
            let value = Array("deny".utf8)
            try environment.write { txn in try table.put(key, value, in: &txn) }
            let reports = Counter()
            environment.onDamage { reports.value.add(1, ordering: .relaxed) }
            try flip(key + value, in: environment, at: 7)
            let corrupted = LMDBError(.corrupted, during: "")
            #expect(throws: corrupted) { try environment.read { txn in try table.get(key, in: txn) } }
            #expect(throws: corrupted) {
                try environment.read { txn in try table.get(Array("policy-9".utf8), in: txn) }
            }
            #expect(throws: corrupted) { try environment.read { txn in try table.entries(prefix: key, in: txn) } }
            #expect(throws: FileDamage.self) { try verdict(environment) }
            let count = reports.value.load(ordering: .relaxed)
            #expect(environment.hasSeenDamage && count == 3)
        }
    }

    @Test("lookups are skipped only until the first row is written, in any way", arguments: 0..<2, 0..<3)
    func firstRow(tableIndex: Int, way: Int) throws {
        try withEnvironment { environment in
            let table = try environment.openChecksummedTables(Self.requests)[tableIndex]
            let key: [UInt8] = [1]
            #expect(table.isKnownEmpty)
            try environment.write { txn in
                switch way {
                case 0: try table.put(key, key, in: &txn)
                case 1: try table.append(key.span.bytes, key.span.bytes, in: &txn)
                default: try table.put(key.span.bytes, byteCount: 1, in: &txn) { $0.copyBytes(from: key) }
                }
                let uncommitted = try table.get(key, in: txn)
                #expect(uncommitted == key)
            }
            var txn = try environment.beginWrite()
            try table.deleteAll(in: &txn)
            #expect(try environment.read { try table.get(key, in: $0) } == key)
            try txn.commit()
            #expect(!table.isKnownEmpty)
        }
    }

    @Test("a table that has lost its only row does not count as empty")
    func lostOnlyRow() throws {
        try withDirectory { path in
            let key: [UInt8] = [1]
            do {
                let environment = try Environment(at: path)
                let table = try environment.openChecksummedTables(Self.requests)[0]
                let unchecked = RawTable(database: table.database, environmentID: table.environmentID)
                try environment.write { txn in
                    try table.put(key, key, in: &txn)
                    try unchecked.deleteAll(in: &txn)
                }
            }
            let environment = try Environment(at: path)
            let tables = try environment.openChecksummedTables(Self.requests)
            #expect(tables.map(\.isKnownEmpty) == [false, true])
            #expect(throws: LMDBError(.corrupted, during: "")) {
                try environment.read { txn in try tables[0].get(key, in: txn) }
            }
        }
    }

    @Test("overwriting a damaged row does not hide the damage")
    func overwritten() throws {
        try withEnvironment { environment in
            let table = try environment.openChecksummedTables(Self.requests)[1]
            try environment.write { txn in try table.put([1], Array("the first value".utf8), in: &txn) }
            try flip(Array("the first value".utf8), in: environment)
            try environment.write { txn in try table.put([1], [2], in: &txn) }
            #expect(throws: FileDamage.self) { try verdict(environment) }
        }
    }

    @Test("rows written without checksums are not damage, and rebuild to the same checksum")
    func otherWriter() throws {
        let expected = try withEnvironment { environment in
            let tables = try environment.openChecksummedTables(Self.requests)
            try environment.write { txn in for key: UInt8 in [2, 1] { try tables[0].put([key], [key], in: &txn) } }
            return environment.contentChecksum
        }
        try withDirectory { path in
            do {
                let environment = try Environment(at: path)
                let tables = try environment.openChecksummedTables(Self.requests)
                try environment.write { txn in try tables[0].put([1], [1], in: &txn) }
                #expect(environment.contentChecksum != expected)
            }
            do {
                let environment = try Environment(at: path)
                let table = try environment.openRawTable("mirrored")
                try environment.write { txn in try table.put([2], [2], in: &txn) }
            }
            #expect(try FileReader(directory: path)?.verify() == .noChecksums)
            let environment = try Environment(at: path)
            let table = try environment.openChecksummedTables(Self.requests)[0]
            #expect(!environment.hasChecksums && !environment.checksummedTables.contains { $0.table.isKnownEmpty })
            try environment.rebuildChecksums()
            #expect(try verdict(environment) == .intact && environment.contentChecksum == expected)
            #expect(try environment.read { txn in try table.get([2], in: txn) } == [2])
        }
    }

    @Test("compaction keeps concurrent writes")
    func compaction() throws {
        try withEnvironment(mapSize: 256 << 20, { $0.durability = .noMetaSync }) { environment in
            let tables = try environment.openChecksummedTables(Self.requests)
            let stops = Counter()
            let writer = Worker {
                var count: UInt64 = 0
                repeat {
                    try environment.write { txn in
                        for table in tables {
                            try table.put(count.key, count.key, in: &txn)
                            if count % 3 == 2 { try table.delete(count - 1, in: &txn) }
                        }
                    }
                    count += 1
                } while stops.value.load(ordering: .relaxed) == 0
                return count
            }
            for _ in 0..<5 { try Compaction.run(environment) }
            stops.value.store(1, ordering: .relaxed)
            let count = try writer.value()
            let kept = (0..<count).filter { $0 % 3 != 1 || $0 == count - 1 }.map { Pair($0.key, $0.key) }
            for table in tables { #expect(try environment.read { txn in try table.entries(in: txn) } == kept) }
            #expect(try FileReader(directory: environment.path)?.verify() == .intact)
        }
    }

    @Test("compaction yields to a long-running reader, and does not copy damage")
    func refusedCompaction() throws {
        try withEnvironment { environment in
            let table = try environment.openChecksummedTables(Self.requests)[1]
            try environment.write { txn in try table.put([1], Array("the first value".utf8), in: &txn) }
            let isReading = Flag()
            let mayEnd = Flag()
            let reader = Worker {
                try environment.read { _ in
                    isReading.raise()
                    mayEnd.wait()
                }
            }
            isReading.wait()
            #expect(throws: Compaction.Failure.busy) { try Compaction.run(environment, timeout: .zero) }
            mayEnd.raise()
            try reader.value()
            try flip(Array("the first value".utf8), in: environment)
            #expect(throws: FileDamage.self) { try Compaction.run(environment) }
            #expect(
                try FileManager.default.contentsOfDirectory(atPath: environment.path).sorted() == [
                    "data.mdb", "lock.mdb",
                ])
        }
    }
}

private final class Counter: Sendable {
    let value = Atomic(0)
}
