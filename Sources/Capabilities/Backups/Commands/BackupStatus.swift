internal import Node
internal import State

/// The backup schedule and its latest results. Times are in seconds since 1970.
struct BackupStatus: Codable, Sendable {
    /// Nil if there is no schedule.
    var intervalSeconds: UInt32?
    var keptCount: UInt32?
    /// Whether the schedule asks for every change to be shipped; nil if there is no schedule.
    var continuous: Bool?
    /// Nil if no changes are shipped, or no leader answers.
    var lag: BackupLag?
    var savedAt: Int64?
    /// When the last successful drill (test restore) started.
    var provedAt: Int64?
    /// Why the last save failed; nil if it succeeded.
    var saveFailure: String?
    /// Why the last drill failed; nil if it succeeded.
    var proofFailure: String?
    var saveFailedAt: Int64?
    var proofFailedAt: Int64?
    /// Why the answering node could not save a snapshot if it were the leader.
    var nodeProblem: String?
    /// The schedule that a restore has dropped, until one is set or disabled.
    var scheduleBeforeRestore: BackupSchedule?
    /// True on a restored cluster that is not the successor; otherwise nil.
    var isCopy: Bool?

    init(_ record: BackupRecord, lag: BackupLag?) {
        func seconds(_ time: Timestamp?) -> Int64? { time.map { $0.millisecondsSince1970 / 1_000 } }
        intervalSeconds = record.schedule?.intervalSeconds
        keptCount = record.schedule?.keptCount
        continuous = record.schedule?.isContinuous
        self.lag = continuous == true ? lag : nil
        savedAt = seconds(record.saveProgress.lastSuccessAt)
        provedAt = seconds(record.drillProgress.lastSuccessAt)
        saveFailure = record.saveProgress.failure?.reason
        proofFailure = record.drillProgress.failure?.reason
        saveFailedAt = seconds(record.saveProgress.failure?.at)
        proofFailedAt = seconds(record.drillProgress.failure?.at)
    }
}
