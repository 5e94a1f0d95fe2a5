import State
import Testing

@testable import Backups

struct DivergenceTests {
    private static let labels: [WriterLabel?] = [nil, .contested, .confirmed]

    private let shared = StoredSeries(from: 0, to: 100)

    @Test(arguments: [false, true], [Int64(50), 150, 900])
    func onlyAuthenticFilesFromOutsideTheUptimeShowARevert(isAuthentic: Bool, writtenAt: Int64) {
        for isConcurrent in [false, true] {
            for wasBackupOwn in [false, true] {
                let divergence = Divergence(
                    schedule: shared.schedule, overlap: LogOverlap(foreignIndex: isAuthentic ? 20 : nil),
                    writtenAt: StoredSeries.time(writtenAt), sharedUntil: StoredSeries.time(0),
                    isConcurrent: isConcurrent)
                let cause = divergence.cause(
                    uptime: StoredSeries.time(100)...StoredSeries.time(200), wasBackupOwn: wasBackupOwn)
                let isRevert = isAuthentic && writtenAt != 150 && !isConcurrent && !wasBackupOwn
                #expect(cause == (isRevert ? .revert : .foreignWriter))
            }
        }
    }

    @Test func aForkIsExactOnlyAfterAnEqualEntry() {
        #expect(
            LogOverlap([(1, true), (2, false), (3, true)]) == LogOverlap(sharedIndex: 1, foreignIndex: 2, isExact: true)
        )
        #expect(LogOverlap([(1, true), (2, nil), (3, false)]) == LogOverlap(sharedIndex: 1, foreignIndex: 3))
        #expect(LogOverlap([(1, nil), (2, true)]).isOwn)
        #expect(!LogOverlap([(1, nil)]).isOwn)
    }

    @Test func overlappingSegmentsAndTheLastOneAreRead() {
        var stored = shared
        for entries: ClosedRange<UInt64> in [21...22, 21...25, 26...30, 31...40] { stored.ship(entries, at: 110) }
        #expect(DivergenceSearch.suspects(among: stored.series.segments).map(\.lastIndex) == [22, 25, 40])
    }

    @Test func mixedSegmentsLeaveTheRange() {
        var stored = shared
        stored.ship(21...25, at: 110)
        #expect(BackupCatalog(of: stored.labelled(.mixed, at: 21)).ranges.map(\.range.end) == [StoredSeries.time(100)])
    }

    @Test(arguments: labels, [Int64(101), 105])
    func aConfirmedSeriesIsTakenAndTheOtherIsNamed(label: WriterLabel?, cloneStart: Int64) throws {
        let original = StoredSeries(from: 103, to: 201).labelled(.confirmed)
        let clone = StoredSeries(from: cloneStart, to: 200).labelled(label)
        let catalog = BackupCatalog(of: shared, original, clone)
        #expect(catalog.snapshot() == original.snapshots[0].name)
        #expect(try #require(catalog.otherHistoryWarning(beside: original.schedule)).contains(clone.snapshots[0].name))
    }

    @Test(arguments: labels, [Int64(201), 900])
    func aContestedSeriesRequiresAChoice(label: WriterLabel?, end: Int64) {
        let last = StoredSeries(from: 101, to: end).labelled(.contested)
        let catalog = BackupCatalog(of: shared, last, StoredSeries(from: 103, to: 200).labelled(label))
        #expect(catalog.snapshot() == nil)
    }

    @Test func aNoteOfARevertRequiresAChoice() {
        var reverted = StoredSeries(from: 200, to: 300)
        let note = RevertRecord.NewerBackup(
            series: shared.series.name, sharedIndex: 12, from: StoredSeries.time(1), until: StoredSeries.time(100))
        #expect(BackupCatalog(of: shared, reverted).snapshot() != nil)
        reverted.files.append(ChangeFile(name: note.noteName(in: reverted.schedule)))
        #expect(reverted.series.revertNote == note)
        #expect(BackupCatalog(of: shared, reverted).snapshot() == nil)
    }

    @Test func onlyTheOperatorDismissesAForeignWriter() {
        let time = StoredSeries.time(0)
        let writer = ForeignWriter?.none.applying(.recordForeignWriter(seriesStart: time), at: time)
        for command: BackupCommand in [.startSeries, .flush, .succeeded(.save), .succeeded(.drill)] {
            #expect(writer.applying(command, at: time)?.isDismissed == false)
        }
        let dismissed = writer.applying(.setSchedule(BackupSchedule(intervalSeconds: 60, keptCount: 1)), at: time)
        #expect(dismissed?.isDismissed == true)
        #expect(dismissed.applying(.startSeries, at: time) == nil)
    }
}
