internal import CommandLine
internal import Node
internal import Operator
internal import State

extension BackupRecord {
    /// Bounds, in seconds, on the grace period before a snapshot or test restore counts as overdue. Within them it
    /// equals the schedule's interval.
    private static let graceSecondsRange: ClosedRange<Int64> = 10...3_600
    /// The age at which the daily test restore counts as overdue.
    private static let testRestoreAgeSecondsMax = SnapshotPlan.testRestoreIntervalSeconds * 3 / 2

    /// Returns the findings about scheduled snapshots.
    ///
    /// - Parameter hasSnapshotStore: Whether this node has the setting `snapshot-directory` or `snapshot-url`.
    /// - Parameter lostSchedule: The schedule that a restore has dropped.
    /// - Parameter isResumeUnfinished: Whether the resume that brings that schedule back is still to be run.
    func findings(
        at now: Timestamp, hasSnapshotStore: Bool, lostSchedule: BackupSchedule? = nil, isResumeUnfinished: Bool = false
    ) -> [Finding] {
        let setupAdvice = hasSnapshotStore ? "" : SharedSnapshots.directoryAdvice
        if schedule == nil, let lostSchedule {
            return [
                Finding(
                    BackupsFindingCode.backupUnscheduled, severity: .warning,
                    text:
                        "The restore has dropped the backup schedule, so nothing is saved. On a copy that needs none, "
                        + "confirm that with 'snapshot schedule --disable'.",
                    advice: isResumeUnfinished
                        ? ClusterPermissions.Hold.resumeUnfinished.advice()
                        : setupAdvice + lostSchedule.command + " --data-dir DIRECTORY")
            ]
        }
        guard let schedule, let scheduledAt else {
            return [
                Finding(
                    BackupsFindingCode.backupUnscheduled,
                    text:
                        "The cluster saves no snapshots by itself. It needs a schedule, and the same snapshot-directory or snapshot-url on every node.",
                    advice: setupAdvice + "conclave operator snapshot schedule --every 6h --data-dir DIRECTORY")
            ]
        }
        let interval = Int64(schedule.intervalSeconds)
        let graceSeconds = min(max(interval, Self.graceSecondsRange.lowerBound), Self.graceSecondsRange.upperBound)
        let saveDueAt = saveProgress.lastSuccessAt?.adding(milliseconds: interval * 1_000) ?? scheduledAt
        // Setting the schedule again ends the backoff after a failure.
        let retryAdvice =
            setupAdvice
            + "conclave operator snapshot schedule --every \(DurationText.text(interval)) --data-dir DIRECTORY"
        let (severity, neverSavedNote): (Finding.Severity, String) =
            saveProgress.lastSuccessAt == nil ? (.critical, " This schedule has never saved one.") : (.warning, "")
        var findings: [Finding] = []
        if let failure = saveProgress.failure {
            let text = "The last snapshot failed on \(failure.reason).\(neverSavedNote) Fix the cause, then retry."
            findings.append(
                Finding(
                    BackupsFindingCode.backupFailing, severity: severity, text: text, advice: retryAdvice,
                    since: min(saveDueAt, failure.at)))
        } else if saveDueAt.adding(milliseconds: graceSeconds * 1_000) < now {
            findings.append(
                Finding(
                    BackupsFindingCode.backupOverdue, severity: severity,
                    text:
                        "A snapshot is overdue.\(neverSavedNote) The leader saves it, and needs a majority, a correct clock and a store that answers.",
                    advice: setupAdvice + "conclave operator snapshot schedule --data-dir DIRECTORY", since: saveDueAt))
        }
        guard saveProgress.lastSuccessAt != nil else { return findings }
        let drillCommand = "conclave operator snapshot drill --data-dir DIRECTORY"
        let testRestoreDueAt =
            drillProgress.lastSuccessAt?.adding(milliseconds: Self.testRestoreAgeSecondsMax * 1_000)
            ?? scheduledAt.adding(milliseconds: 2 * graceSeconds * 1_000)
        if let failure = drillProgress.failure {
            let text =
                "The test restore of the newest snapshot failed on \(failure.reason). Fix the cause, then try again."
            findings.append(Finding(BackupsFindingCode.backupUnproved, text: text, advice: drillCommand))
        } else if testRestoreDueAt < now {
            let text =
                "No snapshot has been restored as a test \(drillProgress.lastSuccessAt == nil ? "yet" : "for more than a day and a half")."
            // The grace period covers a late first snapshot, since the first test restore can only follow it.
            findings.append(
                Finding(
                    BackupsFindingCode.backupUnproved, text: text, advice: drillCommand, since: testRestoreDueAt,
                    gracePeriod: .seconds(10)))
        }
        return findings
    }
}

extension BackupSchedule {
    /// The command that sets this schedule.
    var command: String {
        "conclave operator snapshot schedule --every \(DurationText.text(Int64(intervalSeconds))) --keep \(keptCount)"
            + (isContinuous ? "" : " --no-continuous")
    }
}

extension BackupLag {
    /// Twice the time within which changes are promised to be shipped.
    private static let secondsMax: Int64 = 20

    var findings: [Finding] {
        guard seconds > Self.secondsMax else { return [] }
        let cause =
            failure.map { "The leader cannot ship them: \($0)." }
            ?? "The store is slow, or a new snapshot is being saved."
        return [
            Finding(
                BackupsFindingCode.backupLagging,
                text:
                    "Losing all nodes would lose the latest changes. \(cause) The backup catches up by itself once the store works.",
                advice: "conclave operator snapshot schedule --data-dir DIRECTORY")
        ]
    }
}
