internal import CommandLine
internal import Operator
internal import State

extension BackupRecord {
    /// A snapshot or a proof may take as long as the interval, within these bounds, before it counts as late. In seconds.
    private static let patience: ClosedRange<Int64> = 10...3_600
    /// The same for the daily proof.
    private static let proofAgeSecondsMax = SnapshotPlan.proofSeconds * 3 / 2

    /// What is wrong with the scheduled snapshots.
    ///
    /// - Parameter hasDirectory: Whether this node has the setting `snapshot-directory` or `snapshot-url`.
    func findings(at now: Timestamp, hasDirectory: Bool) -> [Finding] {
        let isDirectoryLacking = !hasDirectory || saves.failure?.reason.contains(SharedSnapshots.noDirectory) == true
        let first = isDirectoryLacking ? SharedSnapshots.directoryAdvice : ""
        guard let schedule, let scheduledAt else {
            return [
                Finding(
                    "backup-unscheduled", .advice,
                    text:
                        "The cluster saves no snapshots by itself. It needs a schedule, and the same snapshot-directory or snapshot-url on every node.",
                    advice: first + "conclave operator snapshot schedule --every 6h --data-dir DIRECTORY")
            ]
        }
        let interval = Int64(schedule.intervalSeconds)
        let patience = min(max(interval, Self.patience.lowerBound), Self.patience.upperBound)
        let saveDue = saves.doneAt?.adding(milliseconds: interval * 1_000) ?? scheduledAt
        // Setting the schedule again ends the pause after a failure.
        let retry = first + "conclave operator snapshot schedule --every \(Duration.text(interval)) --data-dir DIRECTORY"
        let (severity, lack): (Finding.Severity, String) = saves.doneAt == nil ? (.critical, " This schedule has never saved one.") : (.warning, "")
        var findings: [Finding] = []
        if let failure = saves.failure {
            let text = "The last snapshot failed on \(failure.reason).\(lack) Fix the cause, then retry."
            findings.append(Finding("backup-failing", severity, text: text, advice: retry, since: min(saveDue, failure.at)))
        } else if saveDue.adding(milliseconds: patience * 1_000) < now {
            findings.append(
                Finding(
                    "backup-overdue", severity,
                    text:
                        "A snapshot is overdue.\(lack) The leader saves it, and needs a majority, a correct clock and a store that answers.",
                    advice: first + "conclave operator snapshot schedule --data-dir DIRECTORY", since: saveDue))
        }
        guard saves.doneAt != nil else { return findings }
        let drill = "conclave operator snapshot drill --data-dir DIRECTORY"
        let proofDue = proofs.doneAt?.adding(milliseconds: Self.proofAgeSecondsMax * 1_000) ?? scheduledAt.adding(milliseconds: 2 * patience * 1_000)
        if let failure = proofs.failure {
            let text = "The test restore of the newest snapshot failed on \(failure.reason). Fix the cause, then try again."
            findings.append(Finding("backup-unproved", .warning, text: text, advice: drill))
        } else if proofDue < now {
            let text = "No snapshot has been restored as a test \(proofs.doneAt == nil ? "yet" : "for more than a day and a half")."
            // The first proof follows the first snapshot, however late that was.
            findings.append(Finding("backup-unproved", .warning, text: text, advice: drill, since: proofDue, grace: .seconds(10)))
        }
        return findings
    }
}
