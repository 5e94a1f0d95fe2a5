internal import State

/// Decides the leader's next backup job. Each decision uses only replicated state, so a new leader continues where the
/// previous one stopped.
enum SnapshotPlan {
    /// The interval between test restores. It is long because a restore reads and writes the whole state.
    static let testRestoreIntervalSeconds: Int64 = 86_400

    /// The delay after a failure, in seconds. A test restore waits longer, since a bad snapshot stays bad until there
    /// is a newer one.
    private static func retryDelaySeconds(for work: BackupJob) -> Int64 { work == .save ? 300 : 3_600 }

    /// - Parameter leadingSince: When this node became the leader. Earlier failures are retried immediately, since this
    ///   node or its settings may not have the fault.
    /// - Parameter needsSnapshot: Whether the continuous backup needs a snapshot ahead of the schedule.
    /// - Parameter mayRepeatDrill: Whether a failed drill is repeated early, once a newer snapshot exists.
    /// - Returns: Nil if no job is due.
    static func nextJob(
        _ backups: BackupRecord, at now: Timestamp, leadingSince: Timestamp, needsSnapshot: Bool = false,
        mayRepeatDrill: Bool = false
    ) -> BackupJob? {
        guard let schedule = backups.schedule else { return nil }
        func isDue(_ work: BackupJob, every seconds: Int64, retryingAfter retrySeconds: Int64? = nil) -> Bool {
            let failedAt = backups[work].failure.flatMap { $0.at >= leadingSince ? $0.at : nil }
            return hasElapsed(seconds, since: backups[work].lastSuccessAt, at: now)
                && hasElapsed(retrySeconds ?? retryDelaySeconds(for: work), since: failedAt, at: now)
        }
        // A snapshot's name has its time in seconds. Changes are at risk meanwhile, so a failure is retried early.
        if needsSnapshot, isDue(.save, every: 1, retryingAfter: 30) { return .save }
        // The minute leaves time for the failure to be reported.
        if mayRepeatDrill, let failedAt = backups.drillProgress.failure?.at,
            backups.saveProgress.lastSuccessAt ?? failedAt > failedAt, hasElapsed(60, since: failedAt, at: now)
        {
            return .drill
        }
        // The test restore has priority: if a snapshot takes as long as its interval, the next save is always due.
        if backups.saveProgress.lastSuccessAt != nil, isDue(.drill, every: testRestoreIntervalSeconds) { return .drill }
        return isDue(.save, every: Int64(schedule.intervalSeconds)) ? .save : nil
    }

    private static func hasElapsed(_ seconds: Int64, since time: Timestamp?, at now: Timestamp) -> Bool {
        // Use the absolute difference, since a time in the future comes from a wrong clock.
        time.map { abs(now.millisecondsSince1970 - $0.millisecondsSince1970) >= seconds * 1_000 } ?? true
    }
}
