internal import AuditRecords
internal import FoundationEssentials
internal import Node
internal import Operator
internal import State

/// A request from `conclave operator snapshot` to a running node about the cluster's backups.
enum BackupRequest: AdminRequestEnum {
    /// The answer's body is a ``BackupStatus``.
    case status
    /// Sets the schedule. An interval of 0 turns scheduled snapshots off. Without `isContinuous`, that stays as it is.
    case schedule(intervalSeconds: UInt32, keptCount: UInt32, isContinuous: Bool? = nil)
    /// Test-restores the newest scheduled snapshot. The answer's body is a ``SharedSnapshots/TestRestoreResult``.
    case drill
    /// Gets the root key as wrapped by each node's seals. The answer's body is a list of `RootSeal`.
    case seals

    static var jsonWrapperKey: String? { "backups" }

    /// A drill gets a long timeout: it reads and writes the whole state, and may first have to wait for a snapshot that
    /// is being saved.
    var timeoutSeconds: Int { if case .drill = self { 7_200 } else { 60 } }

    var auditFields: AuditFields? {
        switch self {
        case .status, .seals: nil
        case .schedule(let seconds, let count, let isContinuous):
            AuditFields(
                .write, BackupsAuditAction.scheduleSnapshots,
                ["intervalSeconds": "\(seconds)", "keep": "\(count)", "continuous": isContinuous.map { "\($0)" }])
        case .drill: AuditFields(.write, BackupsAuditAction.drillSnapshot)
        }
    }
}

/// A request from `conclave operator snapshot restore-secret` or `conclave operator undo` to a running node.
enum RestoreRequest: AdminRequestEnum {
    /// Proposes an encoded mutation, which the CLI builds with the cluster's keys just as a node would. The answer's
    /// body is the encoded outcome.
    ///
    /// - Parameter undoSince: The time that an undo returns to. Releases before 0.10.0 ignore it.
    case propose(mutation: Data, undoSince: String? = nil)

    static var jsonWrapperKey: String? { nil }
    var timeoutSeconds: Int { 60 }
    var auditFields: AuditFields? {
        switch self {
        case .propose(_, nil): AuditFields(.write, BackupsAuditAction.restoreSecretFromSnapshot)
        case .propose(_, let since?): AuditFields(.write, BackupsAuditAction.undoChange, ["since": since])
        }
    }
}

/// The backup schedule and its latest results. Times are in seconds since 1970.
struct BackupStatus: Codable, Sendable {
    /// Nil if there is no schedule.
    var intervalSeconds: UInt32?
    var keptCount: UInt32?
    /// Whether the schedule asks for every change to be shipped. Releases before 0.10.0 do not send it.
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
