import Raft
import WriteAheadLog

/// The log alone: writers that each submit one entry and wait until it is on disk, beside the bare loop on the same disk.
///
/// What waits while the disk syncs goes out together, so with everybody always waiting one batch holds one entry of each writer, and is
/// synced once. The bare loop writes as many bytes for each batch as the log does, records' headers included, and syncs once too, into
/// 64 MiB that are there and full of zeros, as the log's segments are; both in the thread that measures. What it does not do is the log's
/// own work and all of it counts: encoding, checksums, the places and the newest entries kept in memory, hints of what is committed, turning
/// from one segment to the next, and dropping old ones as often as a checkpoint would. Only the first two segments are made before the clock
/// starts: a log that is compacted uses its files again.
///
/// A shared disk changes its mind from one moment to the next, and so does a processor. So the two take turns every few batches, and a
/// row tells the medians of several rounds, each long enough for all that a log does now and then, where that is of any weight.
struct LogRun {
    struct Round {
        var entries = 0
        var nanoseconds: UInt64 = 0
        /// For as many batches of as many bytes.
        var bareNanoseconds: UInt64 = 0
    }

    struct Outcome {
        var rounds: [Round] = []
        /// For each batch, how long its writers waited; ascending.
        var waits: [UInt64] = []
    }

    private static let rounds = 15
    /// Batches are made before the clock starts: making them is the core's work.
    private static let batchesInTurn = 8
    /// The state machine's checkpoints come at this distance at least (`spec/raft.md` §2.7), and the log is cut there.
    private static let checkpointByteCount = 8 << 20

    /// Said below the table.
    static let explanation = """
        The log beside a bare loop of pwrite and fdatasync: each batch holds one entry of every writer. The log is given entries, the bare loop a
        buffer that is ready and has as many bytes as the log's records. Both sync once for each batch, in one thread, and write to files of
        64 MiB that are there. They take turns every \(batchesInTurn) batches; rates and ratio are medians of \(rounds) rounds.
        """

    private let writers: Int
    private let log: WriteAheadLog<PosixLogDirectory>
    private let bare: BareLoop
    private var source: WriteSource
    private let batchByteCount: Int
    private var byteCountSinceCheckpoint = 0

    init(writers: Int, payloadByteCount: Int, directory: String) throws {
        self.writers = writers
        // A record's header and what stands before a command surround each payload; the hint of what is committed is a record, too.
        batchByteCount = writers * (40 + 16 + (payloadByteCount + 7) / 8 * 8) + 40
        var random = SystemRandomNumberGenerator()
        let identity = LogIdentity(cluster: 1, node: 1)
        log = try WriteAheadLog.open(PosixLogDirectory(path: directory), identity: identity, settings: LogSettings(), nonces: { random.next() }).0
        bare = try BareLoop(directory: directory, batchByteCount: batchByteCount)
        source = try WriteSource(payloadByteCount: payloadByteCount)
        try log.append(source.election())
        _ = try log.sync()
        try log.prepare()
    }

    mutating func run(nanoseconds: UInt64) throws -> Outcome {
        var outcome = Outcome()
        let roundNanoseconds = nanoseconds / UInt64(Self.rounds)
        _ = try round(nanoseconds: roundNanoseconds, &outcome.waits)
        // It only warmed up.
        outcome.waits = []
        for _ in 0..<Self.rounds { outcome.rounds.append(try round(nanoseconds: roundNanoseconds, &outcome.waits)) }
        outcome.waits.sort()
        return outcome
    }

    private mutating func round(nanoseconds: UInt64, _ waits: inout [UInt64]) throws -> Round {
        var round = Round()
        while round.nanoseconds + round.bareNanoseconds < nanoseconds {
            round.nanoseconds += try takeTurn(&waits)
            round.bareNanoseconds += try bare.run(batches: Self.batchesInTurn)
            round.entries += Self.batchesInTurn * writers
        }
        return round
    }

    private mutating func takeTurn(_ waits: inout [UInt64]) throws -> UInt64 {
        let batches = (0..<Self.batchesInTurn).map { _ in source.next(entryCount: writers) }
        let clock = ContinuousClock()
        let start = clock.now
        for batch in batches {
            let start = clock.now
            try log.append(batch)
            _ = try log.sync()
            waits.append((clock.now - start).nanoseconds)
            byteCountSinceCheckpoint += batchByteCount
            if byteCountSinceCheckpoint >= Self.checkpointByteCount, let entry = batch.last(where: { !$0.entries.isEmpty })?.entries.last {
                byteCountSinceCheckpoint = 0
                try log.compact(before: entry.index)
            }
        }
        return (clock.now - start).nanoseconds
    }
}

extension LogRun.Outcome {
    func cells(writers: Int, payloadByteCount: Int) -> [String] {
        func median(_ value: (LogRun.Round) -> Double) -> Double { rounds.map(value).sorted()[rounds.count / 2] }
        func microseconds(_ share: Double) -> String { Report.whole(Double(waits[Int(Double(waits.count - 1) * share)]) / 1_000) }
        return [
            "log", Report.bytes(payloadByteCount), "\(writers)", Report.whole(median { Double($0.entries) / Double($0.nanoseconds) * 1e9 }),
            microseconds(0.5), microseconds(0.99), Report.whole(median { Double($0.entries) / Double($0.bareNanoseconds) * 1e9 }),
            Report.hundredths(median { Double($0.bareNanoseconds) / Double($0.nanoseconds) }), "", "",
        ]
    }
}
