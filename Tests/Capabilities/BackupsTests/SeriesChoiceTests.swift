import CommandLine
import State
import Testing

@testable import Backups

struct SeriesChoiceTests {
    private let original = StoredSeries(from: 0, to: 50)

    private func label(_ role: ClusterTimeline.Role, _ id: UInt64, parent: UInt64 = 0, fork: UInt64 = 15)
        -> TimelineLabel
    {
        TimelineLabel(
            role: role, id: TimelineID(rawValue: id),
            parent: TimelinePosition(timeline: TimelineID(rawValue: parent), index: fork))
    }

    /// The original's dates run from 0 to 50, so the other cluster's clock may be behind or ahead.
    @Test(arguments: [-200, -20, 10, 40, 200] as [Int64], [5, 100, 500] as [Int64])
    func noDatesSelectACopyOrAReplacedOriginal(start: Int64, duration: Int64) {
        func other(_ label: TimelineLabel) -> StoredSeries {
            StoredSeries(from: start, to: start + duration, index: 30, label)
        }
        let withCopy = BackupCatalog(of: original, other(label(.copy, 1)))
        #expect(withCopy.snapshot() == (start + duration < 50 ? original.snapshots[0].name : nil))
        #expect(BackupCatalog(of: original, other(label(.successor, 1))).snapshot() != original.snapshots[0].name)
        let wholeSuccessor = other(label(.successor, 1, fork: 20))
        #expect(BackupCatalog(of: original, wholeSuccessor).snapshot() == wholeSuccessor.snapshots[0].name)
    }

    @Test func aCopyNeedsAChoiceUntilItIsTheSuccessor() throws {
        var copy = StoredSeries(from: 100, to: 200, index: 30, label(.copy, 1))
        let (originalName, copyName) = (original.snapshots[0].name, copy.snapshots[0].name)
        let catalog = BackupCatalog(of: original, copy)
        let message = catalog.ambiguity().description
        #expect(message.contains(originalName) && message.contains("\(copyName)' (copy"))
        #expect([nil, 150, 30].map(catalog.snapshot(at:)) == [nil, nil, originalName])
        #expect(try catalog.snapshot(for: .time(StoredSeries.time(150)), named: copyName) == copyName)
        #expect(BackupCatalog(of: copy).snapshot() == copyName)

        copy.add(label(.successor, 1), at: 35)
        #expect(
            [nil, 150, 30].map(BackupCatalog(of: original, copy).snapshot(at:)) == [copyName, copyName, originalName])
        copy.add(label(.copy, 1), at: 36)
        #expect(BackupCatalog(of: original, copy).snapshot() == nil)
    }

    @Test(arguments: [ClusterTimeline.Role.copy, .successor], [false, true])
    func aClusterThatWasLostBeforeItsFirstSnapshotDoesNotCount(role: ClusterTimeline.Role, hasShipped: Bool) {
        var lost = StoredSeries(from: 100, to: 200, index: 30, label(role, 1, fork: 20))
        (lost.snapshots, lost.files) = ([], [lost.files[0]])
        if hasShipped { lost.ship(31...40, at: 200) }
        let catalog = BackupCatalog(of: original, lost)
        #expect(catalog.snapshot() == original.snapshots[0].name)
        let isWarned = catalog.unrestorableChangesWarning(after: original.schedule) != nil
        #expect(isWarned == (hasShipped && role == .successor))
    }

    @Test func aReturningOriginalIsNeverTheLatest() {
        let successor = StoredSeries(from: 100, to: 200, index: 30, label(.successor, 1, fork: 20))
        var returned = original
        returned.save(20, at: 300)
        returned.ship(21...25, at: 400)
        #expect([nil, 350].map(BackupCatalog(of: returned, successor).snapshot(at:)) == [nil, nil])
        returned.add(TimelineLabel(role: .superseded, id: .founding), at: 25)
        #expect(BackupCatalog(of: returned, successor).snapshot() == successor.snapshots[0].name)
        #expect(BackupCatalog(of: returned).snapshot() == nil)
    }

    @Test(arguments: [0, 1, 7] as [UInt64])
    func theSecondOfTwoSuccessorsIsTheLatest(parent: UInt64) {
        let first = StoredSeries(from: 100, to: 200, index: 30, label(.successor, 1))
        let second = StoredSeries(from: 300, to: 400, index: 20, label(.successor, 2, parent: parent))
        #expect(BackupCatalog(of: original, first, second).snapshot() == second.snapshots[0].name)
    }

    @Test func theRestoredStateExposesAMissingOrFalseLabel() {
        var state = ClusterTimeline.founding
        (state.id, state.role) = (TimelineID(rawValue: 1), .copy)
        state.ancestors = [TimelinePosition(timeline: .founding, index: 15)]
        for label in [nil, label(.successor, 1), label(.successor, 2)] {
            let copy = StoredSeries(from: 100, to: 200, index: 30, label)
            #expect(throws: CommandFailure.self) {
                try BackupCatalog(of: original, copy).authenticateChoice(
                    of: copy.snapshots[0].name, restored: state, isLatest: true)
            }
        }
    }
}
