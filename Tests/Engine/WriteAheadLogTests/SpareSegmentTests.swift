@testable import Raft
import SeededRandom
import SimulatedDisk
import Testing

@testable import WriteAheadLog

@Suite("Preallocating the next segment")
struct SpareSegmentTests {
    @Test func `the spare is zeroed in steps while the second half of the current segment fills`() throws {
        let disk = SimulatedDisk()
        var settings = LogSettings()
        settings.segmentByteCount = 4 << 20
        var nonces = SplitMix(seed: 1)
        let (log, _) = try WriteAheadLog.open(
            disk.open(), identity: LogIdentity(cluster: 1, node: 2), settings: settings, nonces: { nonces.next() })
        var zeroed: [Int] = []
        for index in 1... as PartialRangeFrom<UInt64> {
            let entry = Entry(
                id: EntryID(term: Term(1), index: LogIndex(index)),
                body: .command(Command([UInt8](repeating: 7, count: 100_000))))
            try log.append([
                LogWrite(
                    sequence: WriteSequence(index), hardState: index == 1 ? HardState(term: Term(1), vote: nil) : nil,
                    reset: nil, truncateFrom: nil,
                    entries: [entry], commit: .zero, endsRecovery: false)
            ])
            _ = try log.sync()
            guard log.segments.count == 1 else { break }
            if !log.hasRoom { try log.prepare() }
            #expect(log.hasRoom)
            zeroed.append(log.spare?.zeroedByteCount ?? 0)
        }
        #expect(zeroed.prefix(20).allSatisfy { $0 == 0 })
        let steps = zip(zeroed, zeroed.dropFirst()).map { $1 - $0 }
        #expect(steps.allSatisfy { (0...512 << 10).contains($0) }, "\(zeroed)")
        #expect((zeroed.last ?? 0) >= settings.segmentByteCount - 256 << 10)
        #expect(log.spare == nil, "it has become the segment")
    }

    @Test(arguments: [1, 3, 6, 9, 14] as [UInt64])
    func `a log in steady use zeroes no file, however late it is cut`(trailingCount: UInt64) throws {
        var settings = LogSettings()
        settings.segmentByteCount = 128 << 10
        var nonces = SplitMix(seed: 1)
        let (log, _) = try WriteAheadLog.open(
            SimulatedDisk().open(), identity: LogIdentity(cluster: 1, node: 2), settings: settings,
            nonces: { nonces.next() })
        var hardState: HardState? = HardState(term: Term(1), vote: nil)
        // A segment holds eleven entries.
        for index in UInt64(1)...120 {
            let entry = Entry(
                id: EntryID(term: Term(1), index: LogIndex(index)),
                body: .command(Command([UInt8](repeating: 7, count: 10_000))))
            try log.append([
                LogWrite(
                    sequence: WriteSequence(index), hardState: hardState.take(), reset: nil, truncateFrom: nil,
                    entries: [entry], commit: LogIndex(index), endsRecovery: false)
            ])
            _ = try log.sync()
            if index > trailingCount { try log.recycle(before: LogIndex(index - trailingCount)) }
            #expect(index < 50 || log.hasRoom, "entry \(index) needs zeros")
            if !log.hasRoom { try log.prepare() }
            #expect(log.segments.count <= 2 + trailingCount / 11)
        }
    }
}
