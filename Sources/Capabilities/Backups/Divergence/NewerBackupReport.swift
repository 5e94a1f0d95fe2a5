package import Replicas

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

    package var losesChanges: Bool { problem != nil || !lost.isEmpty }

    init(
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
