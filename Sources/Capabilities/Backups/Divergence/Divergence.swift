internal import State

/// Files in the backup that this cluster has not written.
struct Divergence: Sendable {
    enum Cause: Equatable {
        /// The cluster has started behind its backup.
        case revert
        case foreignWriter
    }

    let schedule: SnapshotName
    /// Has no foreign index if the files could not be authenticated.
    var overlap: LogOverlap
    /// When the first of the files was written, by its writer's clock.
    var writtenAt: Timestamp
    /// The time of the last file from before them.
    var sharedUntil: Timestamp
    /// Whether this cluster has stored files of its own beside them.
    var isConcurrent = false

    /// - Parameter uptime: The time during which this node has been running.
    /// - Parameter wasBackupOwn: Whether this node has seen the backup without these files.
    func cause(uptime: ClosedRange<Timestamp>, wasBackupOwn: Bool) -> Cause {
        overlap.foreignIndex == nil || isConcurrent || wasBackupOwn || uptime.contains(writtenAt)
            ? .foreignWriter : .revert
    }
}
