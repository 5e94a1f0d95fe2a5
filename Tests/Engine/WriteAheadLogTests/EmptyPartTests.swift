@testable import Raft
import SeededRandom
import SimulatedDisk
import Testing

@testable import WriteAheadLog

@Suite("Reading the empty part of a segment through a small buffer")
struct EmptyPartTests {
    private static let segmentByteCount = 1 << 20
    private static let bufferByteCount = 64 << 10

    private let disk = SimulatedDisk()
    private var random = SplitMix(seed: 1)

    private mutating func open() throws -> (log: WriteAheadLog<SimulatedDirectory>, recovered: RecoveredLog) {
        var settings = LogSettings()
        settings.segmentByteCount = Self.segmentByteCount
        var nonces = SplitMix(seed: random.next())
        return try WriteAheadLog.open(
            disk.open(), identity: LogIdentity(cluster: 1, node: 2), settings: settings, nonces: { nonces.next() })
    }

    /// Appends an entry whose payload is all zeros, and syncs it.
    private func append(_ index: UInt64, zeroCount: Int, to log: WriteAheadLog<SimulatedDirectory>) throws {
        let entry = Entry(
            id: EntryID(term: Term(1), index: LogIndex(index)),
            body: .command(Command([UInt8](repeating: 0, count: zeroCount))))
        try log.append([
            LogWrite(
                sequence: WriteSequence(index), hardState: nil, reset: nil, truncateFrom: nil, entries: [entry],
                commit: .zero, endsRecovery: false)
        ])
        _ = try log.sync()
    }

    @Test mutating func `a nearly empty segment is not held in memory, and keeps its size`() throws {
        let first = try open().log
        try append(1, zeroCount: 100, to: first)
        disk.crash(.powerKeepingAll, rng: &random)
        let file = try open().log.segments[0].file
        let usedCount = try file.readUsedBytes(from: 0).count
        #expect(usedCount < 2 * Self.bufferByteCount)
        #expect(file.byteCount == Self.segmentByteCount)
    }

    @Test mutating func `a last record that ends in several buffers of zeros is whole`() throws {
        let log = try open().log
        try append(1, zeroCount: 300_000, to: log)
        disk.crash(.powerKeepingAll, rng: &random)
        let recovered = try open().recovered
        #expect(recovered.lastIndex == LogIndex(1) && !recovered.wasTorn && !recovered.isDamaged)
    }

    /// The record that proves the damage begins before, across, at or behind a border between two buffers.
    @Test(arguments: [-48, -40, -32, -8, 0, 8])
    mutating func `a record far behind a wiped one still shows the damage`(distance: Int) throws {
        let log = try open().log
        try append(1, zeroCount: 0, to: log)
        let wipedStart = log.position
        let overhead = Record.headerByteCount + EntryCoding.commandPrefixByteCount
        let wipedEnd = 12 * Self.bufferByteCount + distance
        try append(2, zeroCount: wipedEnd - wipedStart - overhead, to: log)
        #expect(log.position == wipedEnd)
        try append(3, zeroCount: 100_000, to: log)
        let file = log.segments[0].file
        try file.write([UInt8](repeating: 0, count: wipedEnd - wipedStart), at: wipedStart)
        // Without the status slots, only the last record says that the wiped one had been synced.
        for offset in StatusSlot.offsets { try file.write([UInt8](repeating: 0, count: 64), at: offset) }
        try file.sync()
        disk.crash(.powerKeepingAll, rng: &random)
        let recovered = try open().recovered
        #expect(recovered.isDamaged && recovered.lastIndex == LogIndex(1))
    }

    @Test(arguments: 1...8 as ClosedRange<UInt64>)
    mutating func `the used bytes have every record that the whole file has, whatever is wiped`(seed: UInt64) throws {
        random = SplitMix(seed: seed)
        let log = try open().log
        for index in 1...5 as ClosedRange<UInt64> {
            try append(index, zeroCount: Int(random.next() % 150_000), to: log)
        }
        let file = log.segments[0].file
        for _ in 0..<3 {
            let zeros = [UInt8](repeating: 0, count: Int(random.next() % 200_000))
            try file.write(zeros, at: Int(random.next() % UInt64(log.position)))
        }
        func recordOffsets(in bytes: [UInt8]) -> [Int] {
            bytes.withUnsafeBytes { bytes in
                stride(from: 0, to: bytes.count, by: 8).filter { offset in
                    Record.header(at: offset, in: bytes).map { offset + $0.byteCount <= bytes.count } ?? false
                }
            }
        }
        let whole = try file.read(at: 0, byteCount: file.byteCount)
        let used = try file.readUsedBytes(from: 0)
        let isSame = used + [UInt8](repeating: 0, count: whole.count - used.count) == whole
        #expect(isSame && used.count < whole.count)
        #expect(recordOffsets(in: used) == recordOffsets(in: whole))
    }

    @Test(arguments: [5 * 65_536 - 1, 5 * 65_536, 1_048_575] as [Int])
    mutating func `a single byte far into the empty part is read`(offset: Int) throws {
        let file = try open().log.segments[0].file
        try file.write([1] as [UInt8], at: offset)
        let bytes = try file.readUsedBytes(from: 0)
        #expect(bytes.lastIndex(of: 1) == offset)
    }
}
