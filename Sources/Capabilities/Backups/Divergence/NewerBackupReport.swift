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

    /// Says when to stop a running cluster that the restore replaces. A series that could not be compared may not
    /// restore either, and then the cluster must still serve.
    package var stopInstruction: String {
        let stop = "all nodes of this cluster, since they would serve clients beside the restored one"
        guard problem != nil else { return "Stop \(stop). Then restore that series on this node:\n" }
        return "Only once a restore has worked, stop \(stop). "
            + "So first restore that series on this node, while the cluster runs:\n"
    }

    /// Returns the commands that restore the series in place of the node in `directory`, as indented lines.
    package func restoreSteps(replacing directory: DataDirectory) -> String {
        guard let serviceKeyFile = directory.packagedSealKeyFile else { return "  \(restoreCommand)\n" }
        return packagedRestoreSteps(in: directory.path, serviceKeyFile: serviceKeyFile)
    }

    /// The package's service has a fixed directory, so the steps stop it and move its data aside. They do that only for
    /// a series that the comparison could read.
    func packagedRestoreSteps(in directory: String, serviceKeyFile: String) -> String {
        let guide = "docs/run/emergencies.md#if-the-backup-is-newer"
        guard problem == nil, let command = inPlaceCommand(serviceKeyFile: serviceKeyFile) else {
            return "  sudo \(restoreCommand)\n"
                + "That command only tries the restore. If it succeeds, delete NEW_DIRECTORY, and restore in place as "
                + "\(guide) describes.\n"
        }
        let aside = "/var/lib/conclave-survivor"
        let keepKey = serviceKeyFile == directory + "/seal.key" ? " ! -name seal.key" : ""
        return """
              sudo systemctl stop \(PackagedNode.serviceName) &&
              sudo mkdir -m 700 \(aside) &&
              sudo find \(directory.asShellWord) -mindepth 1 -maxdepth 1\(keepKey) -exec mv -t \(aside) {} + &&
              sudo \(command)
            Before you run these commands, read \(guide) if you need the old audit trail, have replaced the key \
            file with another seal, or have no tls-names in the settings. If the restore fails, correct and repeat \
            only the last command, or move the data back from \(aside).

            """
    }

    /// Returns `restoreCommand` without the directory, and without the service's own key file. A running node knows
    /// that file as a credential of systemd, which is gone once the service has stopped.
    private func inPlaceCommand(serviceKeyFile: String) -> Substring? {
        guard let directoryOption = restoreCommand.ranges(of: " --data-dir ").last else { return nil }
        let command = restoreCommand[..<directoryOption.lowerBound]
        guard let keyOption = command.ranges(of: " --seal-key-file ").last else { return command }
        let keyFile = command[keyOption.upperBound...]
        let isServiceKey = keyFile == serviceKeyFile.shellQuoted || keyFile.hasPrefix("'/run/credentials/")
        return isServiceKey ? command[..<keyOption.lowerBound] : command
    }
}
