import CommandLine
import Testing

@testable import Backups
@testable import State

/// Plans restores and pruning from names alone. Times are seconds after the schedule's start.
struct BackupSeriesTests {
    private static let start: Int64 = 1_770_000_000
    private let schedule = SnapshotName(cluster: "0123abcd", scheduledAt: time(0))
    private let keys = KeyringVersion(terms: 1...1, seals: "ab")

    private static func time(_ seconds: Int64) -> Timestamp {
        Timestamp(millisecondsSince1970: (start + seconds) * 1_000)
    }

    private func segment(_ range: ClosedRange<UInt64>, at seconds: Int64, in schedule: SnapshotName? = nil) -> String {
        SegmentName(firstIndex: range.lowerBound, lastIndex: range.upperBound, time: Self.time(seconds))
            .text(in: schedule ?? self.schedule)
    }

    private func base(_ index: UInt64, at seconds: Int64) -> String {
        BaseName(index: index, time: Self.time(seconds), savedAt: Self.time(seconds), keys: keys).text(in: schedule)
    }

    private func keyring(_ index: UInt64) -> String { KeyringName(index: index, keys: keys).text(in: schedule) }

    private func snapshot(_ seconds: Int64) -> String { schedule.fileName(at: Self.time(seconds)) }

    private func catalog(_ snapshots: [String], _ files: [String]) -> BackupCatalog {
        BackupCatalog(DirectoryStore(address: "/backups"), snapshots: snapshots, changeFiles: files)
    }

    @Test func overlappingSegmentsOfTwoLeadersFormOneChain() {
        let names = [segment(6...9, at: 1), segment(10...20, at: 2), segment(15...18, at: 2), segment(19...30, at: 3)]
        let series = BackupSeries(
            schedule, names: names.reversed() + ["notes.txt", segment(31...40, at: 4) + ".partial"])
        #expect(series.chain(after: 7).map(\.lastIndex) == [9, 20, 30])
        #expect(series.chain(after: 4).isEmpty)
        #expect(series.lastChainStart == 5)
    }

    @Test func aGapSplitsTheRangesUntilTheNextSnapshot() throws {
        let files = [
            base(5, at: 1), segment(6...9, at: 10), base(9, at: 20), segment(50...60, at: 40), base(55, at: 35),
        ]
        let catalog = catalog([snapshot(35), snapshot(20), snapshot(1)], files)
        #expect(
            catalog.ranges.map { [$0.range.start, $0.range.end] } == [[1, 20], [35, 40]].map { $0.map(Self.time) })
        #expect(try catalog.snapshot(for: .time(Self.time(19))) == snapshot(1))
        #expect(try catalog.snapshot(for: .time(Self.time(20))) == snapshot(20))
        #expect(try catalog.snapshot(for: .latest) == snapshot(35))
        #expect(throws: CommandFailure.self) { try catalog.snapshot(for: .time(Self.time(30))) }
        #expect(throws: CommandFailure.self) { try catalog.snapshot(for: .time(Self.time(36)), named: snapshot(1)) }
    }

    @Test func theTimeInASnapshotsNameSelectsIt() throws {
        let first = BaseName(index: 5, time: Self.time(2), savedAt: Self.time(1).adding(milliseconds: 400), keys: keys)
        let second = BaseName(index: 7, time: Self.time(6), savedAt: Self.time(5), keys: keys)
        let catalog = catalog(
            [snapshot(30), snapshot(5), snapshot(1)],
            [first.text(in: schedule), second.text(in: schedule), segment(6...9, at: 10)])
        #expect(try catalog.snapshot(for: .time(Self.time(1))) == snapshot(1))
        #expect(try catalog.snapshot(for: .time(Self.time(5))) == snapshot(1))
        #expect(try catalog.snapshot(for: .time(Self.time(5)), named: snapshot(5)) == snapshot(5))
        #expect(try catalog.snapshot(for: .time(Self.time(30))) == snapshot(30))
        #expect(throws: CommandFailure.self) { try catalog.snapshot(for: .time(Self.time(0))) }
        // An undo would miss the changes between that time and the snapshot.
        #expect(throws: CommandFailure.self) { try catalog.requireHistory(since: Self.time(1), in: schedule) }
    }

    @Test func aBaseWithoutItsSnapshotStartsNoRange() {
        #expect(catalog([snapshot(9)], [base(5, at: 1), segment(6...9, at: 10)]).ranges.isEmpty)
    }

    @Test func theLatestStateIsNotGuessedWhileTheOriginalRunsBesideACopy() throws {
        let copy = SnapshotName(cluster: "0123abcd", scheduledAt: Self.time(100))
        let snapshots = [copy.fileName(at: Self.time(101)), snapshot(1)]
        #expect(try catalog(snapshots, [segment(6...9, at: 90)]).snapshot(for: .latest) == snapshots[0])
        #expect(throws: CommandFailure.self) {
            try catalog(snapshots, [segment(6...9, at: 200)]).snapshot(for: .latest)
        }
        // The copy has shipped changes, but has no snapshot yet.
        #expect(throws: CommandFailure.self) {
            try catalog([snapshot(1)], [segment(6...9, at: 200, in: copy)]).snapshot(for: .latest)
        }
    }

    @Test func filesArePrunedOnlyBehindAVerifiedSnapshot() {
        let old = [base(5, at: 1), segment(6...9, at: 2), keyring(6)]
        let needed = [keyring(8), segment(10...20, at: 3), base(15, at: 3), keyring(19)]
        let series = BackupSeries(schedule, names: old + needed)
        #expect(series.obsoleteFiles(snapshots: [snapshot(3)], isShipping: true) == old)
        #expect(series.obsoleteFiles(snapshots: [snapshot(1), snapshot(3)], isShipping: true).isEmpty)
        #expect(series.obsoleteFiles(snapshots: [snapshot(7)], isShipping: true).isEmpty)
        #expect(Set(series.obsoleteFiles(snapshots: [snapshot(7)], isShipping: false)) == Set(old + needed))
    }

    @Test func earlySnapshotsDoNotPushOutScheduledOnes() {
        let names = [0, 100, 110, 120, 130].map(snapshot)
        #expect(
            schedule.obsoleteFiles(of: names, keeping: 3, upTo: names[4], intervalSeconds: 100) == [names[2], names[3]])
    }

    @Test(arguments: [
        ("10m", -600_000), ("1h30m", -5_400_000), ("1h0m0s", -3_600_000), ("1w 1d 1s", -691_201_000),
        ("1h ago", -3_600_000), ("2026-02-02T02:41 UTC", 60_000),
        ("2026-02-02T02:40:00,5+00:00", 500), ("2026-02-02T02:40:00.25Z", 250), ("2026-02-02 03:40:01+01:00", 1_000),
        ("2026-02-02t02:40:00.123456z", 123),
    ])
    func timesAreDurationsOrRFC3339(text: String, milliseconds: Int64) throws {
        let now = Self.time(0)
        #expect(try RestorePoint(text, option: "--at", now: now) == .time(now.adding(milliseconds: milliseconds)))
    }

    @Test(arguments: [
        "", "2026-02-30T00:00:00Z", "2026-02-02T02:40:00", "-5m", "0m", "1h30", "30m1h",
        "1m1m", "1h-5m", "5ms",
    ])
    func otherTimesAreRefused(text: String) {
        #expect(throws: CommandFailure.self) { try RestorePoint(text, option: "--at") }
    }
}
