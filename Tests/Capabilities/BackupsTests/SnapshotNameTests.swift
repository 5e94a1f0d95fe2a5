import Testing

@testable import Backups

@testable import State

struct SnapshotNameTests {
    private let names = SnapshotName(
        cluster: "0123abcdef", scheduledAt: Timestamp(millisecondsSince1970: 0x697e_0a00 * 1_000 + 999))

    private func name(_ day: Int) -> String { "conclave-0123abcd-697e0a00-2026010\(day)T000000Z.snapshot" }

    @Test func nameEncodesClusterScheduleAndTime() {
        #expect(
            names.fileName(at: Timestamp(millisecondsSince1970: 1_769_903_999_123))
                == "conclave-0123abcd-697e0a00-20260131T235959Z.snapshot")
    }

    @Test func theNewestAreKept() {
        #expect(
            names.obsoleteFiles(of: [name(3), name(1), name(2), name(4)], keeping: 2, upTo: name(4)) == [
                name(1), name(2),
            ])
        #expect(names.obsoleteFiles(of: [name(1)], keeping: 2, upTo: name(1)).isEmpty)
    }

    @Test func onlyOlderDraftsAreObsolete() {
        let drafts = [1, 3].map { name($0) + ".partial-0123456789abcdef" }
        #expect(names.obsoleteFiles(of: [name(2)] + drafts, keeping: 1, upTo: name(2)) == [drafts[0]])
    }

    @Test func futureSnapshotDoesNotDisplaceOthers() {
        #expect(names.obsoleteFiles(of: [name(1), name(2), name(9)], keeping: 2, upTo: name(2)).isEmpty)
    }

    @Test func cloneThatOverlappedItsOriginalIsNotASuccessor() {
        func snapshot(scheduledOn first: Int64, savedOn day: Int64, cluster: String = "0123abcd") -> String {
            func time(_ day: Int64) -> Timestamp { Timestamp(millisecondsSince1970: (20_000 + day) * 86_400_000) }
            return SnapshotName(cluster: cluster, scheduledAt: time(first)).fileName(at: time(day))
        }
        let restored = snapshot(scheduledOn: 5, savedOn: 7)
        #expect(SnapshotName.isSuccessor(restored, of: [restored, snapshot(scheduledOn: 1, savedOn: 4)]))
        #expect(!SnapshotName.isSuccessor(restored, of: [restored, snapshot(scheduledOn: 1, savedOn: 6)]))
        #expect(
            !SnapshotName.isSuccessor(
                restored, of: [restored, snapshot(scheduledOn: 1, savedOn: 4, cluster: "ffffffff")]))
        // The clone has stopped, and the original cluster continues.
        #expect(
            SnapshotName.isSuccessor(
                snapshot(scheduledOn: 1, savedOn: 8), of: [restored, snapshot(scheduledOn: 1, savedOn: 8)]))
    }

    @Test(arguments: [
        "notes.txt", "conclave-0123abcd-697e0a01-20260101T000000Z.snapshot",
        "conclave-ffffffff-20260101T000000Z.snapshot", "conclave-0123abcd-697e0a00-monday.snapshot",
        "conclave-0123abcd-697e0a00-20260101T000000Z.snapshot.bak",
        "conclave-0123abcd-697e0a00-20260101T000000Z",
        "conclave-0123abcd-697e0a00-20260101T000000Z.snapshot.partial-monday", "",
    ])
    func unrelatedFilesAreKept(name: String) {
        #expect(names.obsoleteFiles(of: [name, self.name(5)], keeping: 1, upTo: self.name(5)).isEmpty)
    }
}
