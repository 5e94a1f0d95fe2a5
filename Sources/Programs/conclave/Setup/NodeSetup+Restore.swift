internal import ArgumentParser
internal import Backups
internal import CommandLine
internal import Encodings
internal import Glibc
internal import Keyring
internal import Operator
internal import Processes
internal import S3

/// The options that `conclave setup --restore` passes on to `conclave operator snapshot restore`.
struct SetupRestoreOptions: ParsableArguments {
    @Option(
        name: .customLong("at"),
        help: ArgumentHelp("The moment to restore, like 2026-01-31T12:00:00Z. (default: latest)", valueName: "time"))
    var moment: String?

    @Option(help: "A copy of the seal key of any node that was in the cluster, in place of shares.")
    var sealKeyFile: String?

    @Option(name: .customLong("share-file"), help: "A file with shares, one on each line. May be repeated.")
    var shareFiles: [String] = []

    @Option(help: "The name of a KMS seal, in place of shares.")
    var seal: String?

    @Flag(name: .customLong("shares"), help: "Ask for shares, or read them from standard input. (the default)")
    var readsShares = false

    private var given: [(name: String, value: String?)] {
        let options = [("at", moment), ("seal-key-file", sealKeyFile), ("seal", seal)].filter { $0.1 != nil }
        return options + shareFiles.map { ("share-file", $0) } + (readsShares ? [("shares", nil)] : [])
    }

    var givenNames: [String] { given.map(\.name) }
    var isLatest: Bool { (moment?.trimmed.lowercased() ?? "latest") == "latest" }
    var earlierMoment: String? { isLatest ? nil : moment?.trimmed }

    /// Refuses a wrong time before the first step changes the machine.
    func checkMoment() throws {
        if let moment, !isLatest { _ = try Moment(moment, option: "--at") }
    }

    var arguments: [String] {
        given.map { name, value in "--\(name)" + (value.map { "=\($0)" } ?? "") }
            + (moment == nil ? ["--at=latest"] : []) + (givenNames.allSatisfy { $0 == "at" } ? ["--shares"] : [])
    }
}

extension NodeSetup {
    /// - Parameter settings: The node's settings, with the paths of the operator's files.
    func planRestore(settings: [String: String], api: NodeAddress, peer: NodeAddress, _ plan: inout SetupPlan) throws {
        guard let source = settings["snapshot-directory"] ?? settings["snapshot-url"] else {
            throw CommandFailure("--restore needs the backup; give --snapshot-directory or --snapshot-url")
        }
        if !options.restore.isLatest {
            FileHandles.warn(
                "access keys and rights that were revoked after that time work again once the node serves; keep clients "
                    + "away until you have revoked those that the restore lists")
        }
        if settings["tls-names"] ?? settings["tls-certificate-file"] == nil {
            FileHandles.warn(
                "the backup has no settings of nodes; if clients call a public name, give --tls-names as for --create")
        }
        // The package's directory is not named, so that the node is sealed with this machine's key.
        let arguments =
            ["operator", "snapshot", "restore", source, "--setup-step", "--listen=\(api)", "--peer-listen=\(peer)"]
            + options.restore.arguments
            + S3Options.settingNames.compactMap { name in settings[name].map { "--\(name)=\($0)" } }
        plan.add("Restore the backup in \(source) to \(directory.path), and seal it with \(sealKeyFile)") {
            try SetupProgress.update {
                $0 = SetupProgress(phase: phaseOfNewNode, restore: .init(moment: options.restore.earlierMoment))
            }
            // The command may prompt for shares. Its report is not part of setup's result.
            let process = try ChildProcess.start(
                ChildProcess.executablePath(), arguments,
                environment: EnvironmentVariables.entries(where: Self.isPassedToRestore) + [nil], input: STDIN_FILENO,
                output: STDERR_FILENO, error: STDERR_FILENO, hasOwnProcessGroup: false)
            guard ChildProcess.wait(for: process) == .success else {
                // Only a restore that was killed leaves something for the next run to remove.
                if !PrivateFile.exists(directory.stateDirectory) { try SetupProgress.update { $0.restore = nil } }
                throw CommandFailure("the backup is not restored; the reason is above")
            }
        }
    }

    /// Leaves out the variables that name another node or cluster.
    private static func isPassedToRestore(_ variable: String) -> Bool {
        !variable.hasPrefix(EnvironmentVariables.prefix) && !PackagedNode.clusterVariables.contains(variable)
    }
}
