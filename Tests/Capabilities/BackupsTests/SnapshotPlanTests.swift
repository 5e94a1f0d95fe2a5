import Testing

@testable import Backups

@testable import State

struct SnapshotPlanTests {
    private static let start = Timestamp(millisecondsSince1970: 1_700_000_000_000)

    /// Returns the work due at `hour` for an hourly schedule, after applying `events`, which are keyed by hour.
    private func next(
        _ events: KeyValuePairs<Double, BackupCommand>, at hour: Double, leadingSince: Double = 0,
        mayRepeatDrill: Bool = false
    )
        -> BackupJob?
    {
        func time(_ hour: Double) -> Timestamp {
            Timestamp(millisecondsSince1970: Self.start.millisecondsSince1970 + Int64(hour * 3_600_000))
        }
        var record = BackupRecord()
        record.apply(by: .setSchedule(BackupSchedule(intervalSeconds: 3_600, keptCount: 2)), at: Self.start)
        for (hour, command) in events { record.apply(by: command, at: time(hour)) }
        return SnapshotPlan.nextJob(
            record, at: time(hour), leadingSince: time(leadingSince), mayRepeatDrill: mayRepeatDrill)
    }

    @Test func aScheduleBeginsWithASnapshotAndItsProof() {
        #expect(next([:], at: 0) == .save)
        #expect(next([0: .succeeded(.save)], at: 0) == .drill)
        #expect(next([0: .succeeded(.save), 0: .succeeded(.drill)], at: 0.9) == nil)
    }

    @Test func aFailedDrillIsRepeatedOnTheSnapshotThatReplacesTheBadOne() {
        let replaced: KeyValuePairs<Double, BackupCommand> = [
            0: .succeeded(.drill), 0.1: .failed(.drill, "why"), 0.11: .succeeded(.save),
        ]
        #expect(next(replaced, at: 0.2, mayRepeatDrill: true) == .drill)
        #expect(next(replaced, at: 0.2) == nil)
        #expect(next([0: .succeeded(.save), 0.1: .failed(.drill, "why")], at: 0.2, mayRepeatDrill: true) == nil)
    }

    @Test func aSnapshotIsSavedEachTimeAndProvedOnceADay() {
        #expect(next([0: .succeeded(.save), 0: .succeeded(.drill)], at: 1) == .save)
        #expect(next([23: .succeeded(.save), 0: .succeeded(.drill)], at: 23.9) == nil)
        #expect(next([24: .succeeded(.save), 0: .succeeded(.drill)], at: 24) == .drill)
        #expect(next([23: .succeeded(.save), 0: .succeeded(.drill)], at: 24) == .drill, "though the next one is due")
    }

    @Test func failedSaveIsRetriedAfterADelay() {
        #expect(next([0: .failed(.save, "full")], at: 0.05) == nil)
        #expect(next([0: .failed(.save, "full")], at: 0.1) == .save)
        // A failed proof is not retried, since a damaged snapshot stays damaged.
        #expect(next([0: .succeeded(.save), 0.1: .failed(.drill, "altered")], at: 0.9) == nil)
        #expect(next([0: .succeeded(.save), 0: .failed(.save, "full")], at: 0) == .drill)
    }

    @Test func newLeaderRetriesEarlierFailureImmediately() {
        #expect(next([0: .failed(.save, "no directory")], at: 0.02, leadingSince: 0.01) == .save)
        #expect(next([0.02: .failed(.save, "no directory")], at: 0.03, leadingSince: 0.01) == nil)
    }

    @Test func futureTimestampDoesNotDelaySaves() {
        #expect(next([500: .succeeded(.save), 0: .succeeded(.drill)], at: 0) == .save)
    }

    @Test func nothingIsDoneWithoutASchedule() {
        #expect(next([0: .setSchedule(nil)], at: 500) == nil)
    }
}
