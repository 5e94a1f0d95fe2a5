internal import CommandLine
package import Operator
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

    /// Returns the commands that restore the series in place of the node in `directory`, as indented lines.
    ///
    /// The package's service has a fixed directory and seal key. Its old data is therefore moved aside, and the restore
    /// names neither.
    package func restoreSteps(replacing directory: DataDirectory) -> String {
        guard directory.isPackaged,
            let localOptions = restoreCommand.firstRange(of: " --seal-key-file ")
                ?? restoreCommand.firstRange(of: " --data-dir ")
        else { return "  \(restoreCommand)\n" }
        let aside = "/var/lib/conclave-survivor"
        let keepKey = directory.packagedSealKeyFile == directory.path + "/seal.key" ? " ! -name seal.key" : ""
        return """
              sudo systemctl stop \(PackagedNode.serviceName) &&
              sudo mkdir -m 700 \(aside) &&
              sudo find \(directory.path.asShellWord) -mindepth 1 -maxdepth 1\(keepKey) -exec mv -t \(aside) {} + &&
              sudo \(restoreCommand[..<localOptions.lowerBound])
            Before you run these commands, read docs/run/emergencies.md#if-the-backup-is-newer if you need the old \
            audit trail, have replaced the key file with another seal, or have no tls-names in the settings.

            """
    }
}
