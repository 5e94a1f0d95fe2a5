package import State
internal import Telemetry

/// How far the leader has shipped the log to a backup.
package struct BackupProgress: Codable, Equatable, Sendable {
    /// A restore reaches this log entry. Nil until the leader has read the store, and while no snapshot leads there.
    package var restorableIndex: UInt64?
    /// The entries from there to this one are the cluster's own bookkeeping, so a restore loses nothing without them.
    package var coveredIndex: UInt64?
    /// When the oldest change that a restore does not reach was written, in milliseconds since 1970.
    package var pendingSince: Int64?
    /// Why the backup does not advance.
    package var failure: String?

    package init() {}
}

/// What losing all nodes would lose now.
package struct BackupLag: Codable, Equatable, Sendable {
    /// The age of the oldest change that the backup lacks, rounded up. 0 only if it lacks none.
    package let seconds: Int64
    /// The number of log entries that the backup lacks; nil if that is not known.
    package let entries: UInt64?
    package let failure: String?

    package init(_ progress: BackupProgress, commitIndex: UInt64, at now: Timestamp) {
        entries = progress.coveredIndex.map { commitIndex - min($0, commitIndex) }
        let milliseconds = progress.pendingSince.map { now.millisecondsSince1970 - max($0, 0) } ?? 0
        seconds = entries == 0 ? 0 : max(1, (milliseconds + 999) / 1_000)
        failure = progress.failure
    }

    /// A sentence for the operator.
    package var text: String {
        seconds == 0
            ? "The backup has every change."
            : "The backup lacks the changes of \(entries == nil ? "at least " : "")the last \(seconds) s."
    }
}

extension ClusterView {
    /// Nil if the cluster ships no changes, or no leader answers.
    package var backupLag: BackupLag? {
        guard let leader, let progress = leader.backup else { return nil }
        return BackupLag(progress, commitIndex: max(leader.commit, localStatus.commit), at: WallClock.now)
    }
}
