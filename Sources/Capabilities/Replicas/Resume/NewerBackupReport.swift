package import Operator
package import State

/// What a reverted cluster lacks of the backup series that it had written before.
package struct NewerBackupReport: Codable, Equatable, Sendable {
    package var series: String
    /// The command that restores the series' newest state.
    package var restoreCommand: String
    /// The series' changes that the cluster's present state lacks.
    package var lost: [Difference]
    /// The cluster's changes since the revert, which a restore of the series would lack.
    package var changedHere: [Difference]
    /// Why the series cannot be compared, as a clause. Any change in it may then be lost.
    package var problem: String?
    /// The time of the series' last write, if it has grown since the revert was found. Another cluster has made it.
    package var laterWriteAt: String?

    package init(
        series: String, restoreCommand: String, lost: [Difference] = [], changedHere: [Difference] = [],
        problem: String? = nil
    ) {
        self.series = series
        self.restoreCommand = restoreCommand
        self.lost = lost
        self.changedHere = changedHere
        self.problem = problem
    }
}

/// The capability that can read a backup. Find it with `NodeContext.capability(_:)`.
package protocol NewerBackupReporter {
    /// Whether a reverted cluster has a backup in which its leader has not yet looked for newer files.
    func hasUnexaminedBackup(on node: NodeContext) throws -> Bool

    /// Returns the series that has another writer's files, until the operator has dismissed that finding.
    func foreignSeries(on node: NodeContext) throws -> String?

    /// - Parameter taken: The changes that the cluster is about to take from regions.
    func report(on backup: RevertRecord.NewerBackup, afterTaking taken: [Difference], node: NodeContext) async throws
        -> NewerBackupReport
}
