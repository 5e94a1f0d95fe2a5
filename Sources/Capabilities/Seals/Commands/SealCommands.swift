internal import ArgumentParser
internal import CommandLine
internal import Keyring
internal import Operator

/// `conclave operator seal ...`: manages the seals, each of which can unlock the root key.
struct SealCommands: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "seal",
        abstract:
            "Add, check and remove the seals that unlock a node's keys: files, credentials, shares, a KMS, a TPM.",
        subcommands: [Add.self, List.self, Check.self, Remove.self])

    /// Validates a seal name without echoing it. A share passed here by mistake must not reach an error message or the
    /// audit trail.
    private static func validateSealName(name: String?) throws(CommandFailure) {
        guard let name, (try? AddSealOptions.parseName(name)) == nil else { return }
        throw CommandFailure(
            "that is not the name of a seal; shares are never arguments, so give --shares alone and then enter them")
    }

    struct List: NodeFilesCommand {
        static let configuration = CommandConfiguration(
            commandName: "list", abstract: "Show the seals of this node and, while it is open, those of the others.",
            discussion: "Example:\n  conclave operator seal list --data-dir /var/lib/conclave")
        @OptionGroup var node: LocalNodeOptions

        var nodeDirectory: DataDirectory? { get throws { try node.directory } }

        func run() throws {
            let directory = try DataDirectory(flag: node.dataDir)
            let rows: [SealRow]
            do {
                rows = try node.send(ListNodeSealsRequest())
            } catch is NodeNotRunning {
                rows = try SealedKeyring(path: directory.keyringFile).labels.map { SealRow($0) }
            }
            let cells = rows.map { [$0.name, $0.kind, $0.node, $0.unattended ? "yes" : "no", $0.source] }
            FileHandles.print(
                node.format == .json
                    ? JSONText.line(rows) : TextTable.text(["NAME", "KIND", "NODE", "UNATTENDED", "SOURCE"], cells))
        }
    }

    struct Check: NodeFilesCommand {
        static let configuration = CommandConfiguration(
            commandName: "check", abstract: "Check whether seals would open this node, without a restart.",
            discussion: """
                The exit status is 1 if a seal fails. Each share is checked separately, so a holder can test one share alone.

                Example:
                  conclave operator seal check --shares --data-dir /var/lib/conclave
                """)
        @Argument(help: "The seal's name. (default: all unattended seals, or that of the shares)")
        var name: String?
        @OptionGroup var shares: ShareOptions
        @OptionGroup var node: LocalNodeOptions

        var readsOperatorFiles: Bool { shares.namesFiles }
        var nodeDirectory: DataDirectory? { get throws { try node.directory } }

        func run() throws {
            try SealCommands.validateSealName(name: name)
            if shares.hasShareSource { return try testShares() }
            let results = try node.send(TestSealsRequest(name: name))
            guard !results.isEmpty else {
                throw CommandFailure("this node has no unattended seal; try its shares with --shares")
            }
            let lines = results.map {
                "Seal '\($0.name)' " + ($0.problem.map { "does not open this node: \($0)\n" } ?? "opens this node.\n")
            }
            FileHandles.print(node.format == .json ? JSONText.line(results) : lines.joined())
            if results.contains(where: { $0.problem != nil }) { throw ExitCode.failure }
        }

        private func testShares() throws {
            let sealedKeyring = try SealedKeyring(path: try DataDirectory(flag: node.dataDir).keyringFile)
            let labels = sealedKeyring.labels.filter { name == nil || $0.name == name }
            if let name, labels.isEmpty { throw CommandFailure(noSeal: name, among: sealedKeyring.labels) }
            let collector = try shares.collectShares(for: labels)
            guard let progress = collector.progress else { throw CommandFailure("no share was entered") }
            let keyring = try collector.key.map { try sealedKeyring.open(with: $0) }
            let text =
                keyring == nil
                ? "Each share is right; \(progress.summary).\n" : "Seal '\(progress.seal)' opens this node.\n"
            FileHandles.print(node.format == .json ? JSONText.line(progress) : text)
        }
    }

    struct Remove: NodeFilesCommand {
        static let configuration = CommandConfiguration(
            commandName: "remove", abstract: "Remove a seal of this node, or one that all nodes share.",
            discussion: """
                Another seal must open the node at this moment. If only shares remain, enter them.

                Example:
                  conclave operator seal remove outside --data-dir /var/lib/conclave
                """)
        @Argument(help: "The seal's name.")
        var name: String
        @OptionGroup var shares: ShareOptions
        @OptionGroup var node: LocalNodeOptions

        var readsOperatorFiles: Bool { shares.namesFiles }
        var nodeDirectory: DataDirectory? { get throws { try node.directory } }

        func run() throws {
            try SealCommands.validateSealName(name: name)
            let labels = try SealedKeyring(path: try DataDirectory(flag: node.dataDir).keyringFile).labels
            try node.send(RemoveSealRequest(name: name, proof: try shares.key(for: labels)?.recipient))
            node.printSuccess(
                "Seal '\(name)' is removed. It still opens older snapshots, and they hold today's keys until you run: conclave operator rotate-keys"
            )
        }
    }
}
