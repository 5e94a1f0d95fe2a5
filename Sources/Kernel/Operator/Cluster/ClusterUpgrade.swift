internal import ArgumentParser
internal import CommandLine
internal import Node
internal import State

extension ClusterCommands {
    struct Upgrade: AsyncParsableCommand, NodeFilesCommand {
        static let configuration = CommandConfiguration(
            commandName: "upgrade", abstract: "Show the state of an upgrade; hold the upgrade, or finish it.",
            discussion: """
                Nodes of this release and of the one before run together. The upgrade finishes by itself when every node runs the new release; after that \
                no node can roll back. After --hold the upgrade waits for --activate. Give --hold before you upgrade the last node.

                Example:
                  conclave cluster upgrade --hold --data-dir /var/lib/conclave
                """)
        @OptionGroup var node: LocalNodeOptions
        @Flag(
            help:
                "Keep a rollback possible until --activate. Also works while this node is stopped, or runs the release before."
        )
        var hold = false
        @Flag(
            help:
                "End the hold, and wait until the upgrade is finished. If a node runs an older release, name it and exit with status 1."
        )
        var activate = false

        /// How long to wait for the level to rise, which happens shortly after the last node reports support for it.
        private static let activationTimeout = Swift.Duration.seconds(10)

        func validate() throws {
            if hold && activate { throw ValidationError("choose one of --hold and --activate") }
        }

        var nodeDirectory: DataDirectory? { get throws { try node.directory } }

        func run() async throws {
            if hold || activate {
                let runningLevel = try runningNodeLevel()
                if hold { try checkCanHold(at: runningLevel ?? node.directory.storedLevel) }
                guard runningLevel != nil else { return try writeHoldFile() }
                try node.send(HoldUpgradeRequest(isHeld: hold))
            }
            let deadline = ContinuousClock.now + Self.activationTimeout
            var (status, json) = try node.status()
            while activate, UpgradeReport(status).isLevelAboutToRise, ContinuousClock.now < deadline {
                try await Task.sleep(for: .milliseconds(100))
                (status, json) = try node.status()
            }
            let report = UpgradeReport(status)
            let success = activate && report.isComplete ? "The upgrade is finished.\n" : ""
            if node.format == .json {
                FileHandles.print(json)
            } else if let finding = Finding.upgradeNeeded(status) {
                FileHandles.print("\(finding.text)\n\(try node.directory.fillingIn(finding.advice))\n")
            } else if let node = report.tooOldNode {
                FileHandles.print(
                    "Node \(node.id) runs release \(node.version), which cannot run beside this one. "
                        + "The upgrade is \(status.upgradeHeld ? "held" : "not held"). \(UpgradeReport.adviceForOldRelease)\n"
                )
            } else {
                FileHandles.print(success + report.text)
            }
            if activate && !report.isComplete { throw ExitCode(1) }
        }

        private func checkCanHold(at level: FeatureLevel?) throws(CommandFailure) {
            guard let level, level < .oldestServed else { return }
            throw CommandFailure(
                "the upgrade cannot be held at release \(level.release ?? ""), where this release cannot serve; "
                    + "to keep a way back, save a snapshot first: conclave operator snapshot save --help")
        }

        /// Returns nil if no node runs here. A node that runs but does not respond is an error, because it would not
        /// read a hold file written now.
        private func runningNodeLevel() throws -> FeatureLevel? {
            do {
                return FeatureLevel(rawValue: try node.status().status.level)
            } catch is NodeNotRunning {
                let directory = try DataDirectory(flag: node.dataDir)
                try directory.checkOwnedByCurrentUser()
                try directory.takeLock(else: "it is starting or stopping, so try again in a moment")
                return nil
            }
        }

        /// Writes the hold to the data directory when no running node can accept it. The next node to start here, with
        /// this release or a later one, reads it.
        private func writeHoldFile() throws {
            let directory = try DataDirectory(flag: node.dataDir)
            // The node must be able to read the file, so this user must own the directory.
            try directory.checkOwnedByCurrentUser()
            var upgradeHold = try UpgradeHold.read(directory.upgradeHoldFile)
            upgradeHold.setHeld(hold)
            try upgradeHold.write(to: directory.upgradeHoldFile)
            node.printSuccess(
                "Noted. When this node starts with the new release, the upgrade is \(hold ? "held" : "not held any more")."
            )
        }
    }
}

/// Describes the progress of an upgrade for an operator.
struct UpgradeReport {
    static let adviceForOldRelease =
        "To avoid downtime, upgrade to release \(FeatureLevel.oldestServed.release ?? "") first. Otherwise save a "
        + "snapshot, stop all nodes, and start them with this release, after which there is no rollback."

    /// A node that answers with a release whose links this one refuses.
    let tooOldNode: ClusterStatus.NodeRow?
    private let level: FeatureLevel
    /// The highest level that any node supports.
    private let targetLevel: FeatureLevel
    /// The nodes that have not reported support for `targetLevel`.
    private let outdatedNodes: [ClusterStatus.NodeRow]
    /// The version of a node that supports `targetLevel`. Used when this program does not know that level's release.
    private let newestVersion: String
    private let isHeld: Bool
    private let isMigrating: Bool

    init(_ status: ClusterStatus) {
        func supportedLevel(_ row: ClusterStatus.NodeRow) -> FeatureLevel {
            FeatureLevel(rawValue: row.levelMax ?? FeatureLevel.v0_1.rawValue)
        }
        let highestLevel = status.nodes.map(supportedLevel).max() ?? .v0_1
        level = FeatureLevel(rawValue: status.level)
        self.targetLevel = highestLevel
        tooOldNode = status.nodes.first { $0.isReachable && !FeatureLevel.oldestServed.isSupported(to: $0.version) }
        outdatedNodes = status.nodes.filter { supportedLevel($0) < highestLevel }
        newestVersion = status.nodes.first { supportedLevel($0) == highestLevel }?.version ?? ""
        isHeld = status.upgradeHeld
        isMigrating = status.migrating
    }

    var isLevelAboutToRise: Bool { level < targetLevel && outdatedNodes.isEmpty && !isHeld }
    var isComplete: Bool { level >= targetLevel }

    /// The sentence that `cluster status` prints below its table.
    var summary: String {
        let upgradeStatus =
            level < targetLevel
            ? ", an upgrade is \(isHeld ? "held" : "under way")" : isHeld ? ", the next upgrade is held" : ""
        return
            "Release \(releaseName(level))\(upgradeStatus)\(isMigrating ? ", the stored data is still being migrated" : "")."
    }

    var text: String {
        guard level < targetLevel else {
            let migrationNotice = isMigrating ? " The nodes are still migrating their data, and serve meanwhile." : ""
            let holdNotice =
                isHeld
                ? "The next upgrade is held. To end the hold, run this command with --activate."
                : "There is nothing to do."
            return
                "The cluster is at release \(releaseName(level)), the newest that its nodes run.\(migrationNotice) \(holdNotice)\n"
        }
        var lines = ["The cluster is at release \(releaseName(level)). Every node can roll back to that release."]
        for row in outdatedNodes {
            let reason =
                !row.isReachable
                ? "does not answer." : "has release \(row.version): start it with release \(releaseName(targetLevel))."
            lines.append("Node \(row.id) \(reason)")
        }
        lines.append(
            isHeld
                ? "The upgrade to release \(releaseName(targetLevel)) is held. To finish it when every node runs that release, run this command with --activate."
                : "The upgrade finishes by itself when every node runs release \(releaseName(targetLevel)). After that, no node can roll back."
        )
        return lines.joined(separator: "\n") + "\n"
    }

    private func releaseName(_ level: FeatureLevel) -> String { level.release ?? newestVersion }
}
