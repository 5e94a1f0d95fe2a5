internal import ArgumentParser
internal import CommandLine
internal import Node
internal import State

extension ClusterCommands {
    struct Upgrade: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "upgrade", abstract: "Show the state of an upgrade; hold the upgrade, or finish it.",
            discussion: """
                Nodes of this release and of the one before run together. The upgrade finishes by itself when every node runs the new release; after that \
                no node can roll back. After --hold the upgrade waits for --activate. Give --hold before you upgrade the last node.

                Example:
                  conclave cluster upgrade --hold --data-dir /var/lib/conclave
                """)
        @OptionGroup var node: RunningNode
        @Flag(help: "Keep a rollback possible until --activate. Also works while this node is stopped, or runs the old release.")
        var hold = false
        @Flag(help: "End the hold, and wait until the upgrade is finished. If a node runs an older release, name it and exit with status 1.")
        var activate = false

        /// What is new begins a moment after the last node has said that it can.
        private static let patience = Swift.Duration.seconds(10)

        func validate() throws {
            if hold && activate { throw ValidationError("choose one of --hold and --activate") }
        }

        func run() async throws {
            if hold || activate {
                guard try isHeard() else { return try leaveWord() }
                _ = try node.ask(ClusterRequest.holdUpgrade(hold))
            }
            let deadline = ContinuousClock.now + Self.patience
            var (status, json) = try node.status()
            while activate, UpgradeReport(status).isAboutToRise, ContinuousClock.now < deadline {
                try await Task.sleep(for: .milliseconds(100))
                (status, json) = try node.status()
            }
            let report = UpgradeReport(status)
            let success = activate && report.isComplete ? "The upgrade is finished.\n" : ""
            if node.format == .json { FileHandles.print(json) } else { FileHandles.print(success + report.text) }
            if activate && !report.isComplete { throw ExitCode(1) }
        }

        /// Whether a node runs here that knows what a hold is. A node that runs and does not answer is an error: it would read no word that is left.
        private func isHeard() throws -> Bool {
            do {
                return try node.status().status.level != nil
            } catch is NoNodeRuns {
                let directory = try DataDirectory(flag: node.dataDir)
                try directory.checkIsOwn()
                try directory.takeLock(else: "it is starting or stopping, so try again in a moment")
                return false
            }
        }

        /// Nobody runs here who could be told, but who runs here next with this program or a later one will know.
        private func leaveWord() throws {
            let directory = try DataDirectory(flag: node.dataDir)
            // The node must be able to read it.
            try directory.checkIsOwn()
            var word = try UpgradeHold.read(directory.upgradeHoldFile)
            word.say(hold)
            try word.write(to: directory.upgradeHoldFile)
            node.done("Noted. When this node starts with the new release, the upgrade is \(hold ? "held" : "not held any more").")
        }
    }
}

/// How far an upgrade is, in an operator's words.
struct UpgradeReport {
    /// A node of release 0.1 does not tell it.
    private let isLevelKnown: Bool
    private let level: FeatureLevel
    /// What the newest program among the nodes knows.
    private let next: FeatureLevel
    /// Nodes that do not know it, as far as they have said.
    private let behind: [ClusterStatus.Row]
    /// Of a node that knows `next`, which this program may not know.
    private let newestVersion: String
    private let isHeld: Bool
    private let isMigrating: Bool

    init(_ status: ClusterStatus) {
        func known(_ row: ClusterStatus.Row) -> FeatureLevel { FeatureLevel(rawValue: row.levelMax ?? FeatureLevel.v0_1.rawValue) }
        let next = status.nodes.map(known).max() ?? .v0_1
        isLevelKnown = status.level != nil
        level = FeatureLevel(rawValue: status.level ?? FeatureLevel.v0_1.rawValue)
        self.next = next
        behind = status.nodes.filter { known($0) < next }
        newestVersion = status.nodes.first { known($0) == next }?.version ?? ""
        isHeld = status.upgradeHeld ?? false
        isMigrating = status.migrating ?? false
    }

    var isAboutToRise: Bool { level < next && behind.isEmpty && !isHeld }
    var isComplete: Bool { isLevelKnown && level >= next }

    /// For the end of `cluster status`.
    var summary: String {
        let outlook = level < next ? ", an upgrade is \(isHeld ? "held" : "under way")" : isHeld ? ", the next upgrade is held" : ""
        return "Release \(name(level))\(outlook)\(isMigrating ? ", the stored data is still being migrated" : "")."
    }

    var text: String {
        guard isLevelKnown else { return "This node runs the old release. Run this command on a node with the new release.\n" }
        guard level < next else {
            let move = isMigrating ? " The nodes are still migrating their data, and serve meanwhile." : ""
            let outlook = isHeld ? "The next upgrade is held. To end the hold, run this command with --activate." : "There is nothing to do."
            return "The cluster is at release \(name(level)), the newest that its nodes run.\(move) \(outlook)\n"
        }
        var lines = ["The cluster is at release \(name(level)). Every node can roll back to that release."]
        for row in behind {
            let reason = row.role == "unreachable" ? "does not answer." : "has release \(row.version): start it with release \(name(next))."
            lines.append("Node \(row.id) \(reason)")
        }
        lines.append(
            isHeld
                ? "The upgrade to release \(name(next)) is held. To finish it when every node runs that release, run this command with --activate."
                : "The upgrade finishes by itself when every node runs release \(name(next)). After that, no node can roll back.")
        return lines.joined(separator: "\n") + "\n"
    }

    private func name(_ level: FeatureLevel) -> String { level.release ?? newestVersion }
}
