import Testing

@testable import Backups

@testable import Operator

@testable import State

struct BackupFindingsTests {
    /// Returns the findings at `hour` for a six-hour schedule, after applying `events`, which are keyed by hour.
    private func findings(_ events: KeyValuePairs<Double, BackupCommand>, at hour: Double) -> [String] {
        func time(_ hour: Double) -> Timestamp {
            Timestamp(millisecondsSince1970: 1_700_000_000_000 + Int64(hour * 3_600_000))
        }
        var record = BackupRecord()
        record.apply(by: .setSchedule(BackupSchedule(intervalSeconds: 21_600, keptCount: 2)), at: time(0))
        for (hour, command) in events { record.apply(by: command, at: time(hour)) }
        return record.findings(at: time(hour), hasSnapshotStore: true).map { "\($0.code) \($0.severity)" }
    }

    @Test func `the advice starts with the directory setting if this node has none`() {
        let now = Timestamp(millisecondsSince1970: 1_700_000_000_000)
        var record = BackupRecord()
        func advice(hasDirectory: Bool) -> String {
            record.findings(at: now, hasSnapshotStore: hasDirectory).map(\.advice).joined()
        }
        #expect(
            advice(hasDirectory: false).hasPrefix("Set snapshot-directory")
                && advice(hasDirectory: true).hasPrefix("conclave"))
        record.apply(by: .setSchedule(BackupSchedule(intervalSeconds: 21_600, keptCount: 2)), at: now)
        record.apply(by: .failed(.save, "node 2: why"), at: now)
        #expect(advice(hasDirectory: false).hasPrefix("Set snapshot-directory"))
        #expect(record.findings(at: now, hasSnapshotStore: true).map { $0.text.contains("node 2: why") } == [true])
    }

    @Test func `a snapshot may be an hour late`() {
        #expect(findings([:], at: 0.9).isEmpty && findings([:], at: 1.1) == ["backup-overdue critical"])
        #expect(findings([0: .succeeded(.save), 0: .succeeded(.drill)], at: 6.9).isEmpty)
        #expect(findings([0: .succeeded(.save), 0: .succeeded(.drill)], at: 7.1) == ["backup-overdue warning"])
    }

    @Test func `a failure shows at once, and is critical while no snapshot exists`() {
        #expect(findings([0: .failed(.save, "why")], at: 0) == ["backup-failing critical"])
        #expect(
            findings([0: .succeeded(.save), 0: .succeeded(.drill), 6: .failed(.save, "why")], at: 8) == [
                "backup-failing warning"
            ]
        )
        #expect(findings([0: .failed(.save, "why"), 1: .setSchedule(nil)], at: 2) == ["backup-unscheduled advice"])
    }

    @Test func `snapshots count as unproved after a failed proof, without a first proof, or after 36 hours`() {
        #expect(findings([0: .succeeded(.save), 0: .failed(.drill, "why")], at: 0) == ["backup-unproved warning"])
        #expect(
            findings([0: .succeeded(.save)], at: 1.9).isEmpty
                && findings([0: .succeeded(.save)], at: 2.1) == ["backup-unproved warning"])
        #expect(findings([0: .succeeded(.drill), 35: .succeeded(.save)], at: 35.9).isEmpty)
        #expect(findings([0: .succeeded(.drill), 35: .succeeded(.save)], at: 36.1) == ["backup-unproved warning"])
    }
}
