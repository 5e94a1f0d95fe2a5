internal import AWSClient
package import ArgumentParser
internal import CommandLine
internal import Crypto
internal import Glibc

/// `conclave cluster ...`: the commands that inspect and manage a running cluster through a node on this machine.
package enum ClusterCommands {
    package static var all: [any ParsableCommand.Type] {
        [
            Status.self, Members.self, AuthorityCommand.self, Token.self, Add.self, Remove.self, Replace.self,
            TransferLeader.self,
            Upgrade.self, ClusterVerify.self, Account.self,
        ]
    }
}

extension ClusterCommands {
    struct Status: AsyncParsableCommand {
        static var configuration: CommandConfiguration {
            CommandConfiguration(
                commandName: "status", abstract: "Show the health of the cluster and of each node.",
                discussion: """
                    Exit status 0: all nodes are healthy. 1: the cluster serves, but needs attention. 2: no majority of the \
                    nodes works, so nothing can be written. 3: the node that you asked does not answer.

                    Example:
                      conclave cluster status --data-dir /var/lib/conclave
                    """)
        }

        @OptionGroup var options: AdminQueryOptions

        func run() async throws {
            let status: ClusterStatus
            do {
                status = try await options.connect().send(GetClusterStatus())
            } catch {
                FileHandles.printError(error)
                throw ExitCode(3)
            }
            if options.format == .json {
                FileHandles.print(JSONText.line(status))
            } else {
                FileHandles.print(coloured: ClusterTable.text(status))
                // Ignore errors: the caller may not have permission, and the exit status does not depend on the
                // findings.
                if let report = try? await options.connect().send(GetStatus()) {
                    FileHandles.print(coloured: report.summaryLine)
                }
            }
            switch status.health {
            case .healthy: return
            case .degraded: throw ExitCode(1)
            case .noQuorum: throw ExitCode(2)
            }
        }
    }

    /// Hidden, since `cluster status` shows the same and more. Its exit status does not depend on the cluster's health.
    struct Members: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "members", abstract: "List the ids and addresses of the members.",
            discussion: "Example:\n  conclave cluster members --data-dir /var/lib/conclave", shouldDisplay: false)
        @OptionGroup var node: LocalNodeOptions

        func run() async throws {
            let (status, json) = try node.status()
            if node.format == .json { return FileHandles.print(json) }
            for row in status.nodes {
                FileHandles.print(
                    "\(row.id)  \(row.voter ? "voter  " : "joining")  peers \(row.peerAddress)  clients \(row.apiAddress)\n"
                )
            }
        }
    }

    struct Add: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "add", abstract: "Print the commands that add a node.",
            discussion: "Example:\n  conclave cluster add --data-dir /var/lib/conclave")
        @OptionGroup var node: LocalNodeOptions

        func run() async throws {
            let status = try node.status().status
            let members = status.nodes.filter(\.isReachable).map(\.peerAddress)
            let steps = Steps(
                join: members,
                tokenCommand: try DataDirectory(flag: node.dataDir).commandLine("cluster token create"),
                serveCommand:
                    "conclave serve --data-dir DIRECTORY --listen HOST:PORT --peer-listen HOST:PORT --join \(members.joined(separator: ","))"
            )
            if node.format == .json { return FileHandles.print(JSONText.line(steps)) }
            if try DataDirectory(flag: node.dataDir).isPackaged {
                return FileHandles.print(
                    """
                    On this machine, print a token that lets one node in:
                        sudo conclave setup --next node
                    On the new machine, install the package, and give the token to:
                        sudo conclave setup --join

                    """)
            }
            FileHandles.print(
                """
                On this machine, make a token that lets one node in:
                    \(steps.tokenCommand)
                On the new machine, put the token into the environment variable \(steps.tokenVariable), and run:
                    \(steps.serveCommand)

                """)
        }

        private struct Steps: Encodable {
            /// The peer addresses of the members that respond.
            let join: [String]
            let tokenCommand: String
            let tokenVariable = EnvironmentVariables.joinToken
            let serveCommand: String
        }
    }

    struct Remove: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "remove", abstract: "Remove a node from the cluster permanently.",
            discussion: """
                A leader transfers the leadership first. A removed node cannot rejoin under its old identity. The command \
                refuses if no majority of the remaining nodes answers. First give new tokens to applications whose \
                token names only this node.

                Example:
                  conclave cluster remove --node 3 --data-dir /var/lib/conclave
                """)
        @OptionGroup var running: LocalNodeOptions
        @Option(name: .customLong("node"), help: "The id of the node.")
        var id: UInt64

        func run() async throws {
            try running.remove(node: id, saying: "Node \(id) is removed.")
        }
    }

    struct Replace: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "replace", abstract: "Replace a lost node with a node that has joined.",
            discussion: "Example:\n  conclave cluster replace --node 3 --with 4 --data-dir /var/lib/conclave")
        @OptionGroup var running: LocalNodeOptions
        @Option(name: .customLong("node"), help: "The id of the lost node.")
        var id: UInt64
        @Option(name: .customLong("with"), help: "The id of the node that replaces the lost node.")
        var successor: UInt64

        /// How long to wait for a newly joined node to appear in the registry and respond.
        private static let joinTimeout = Swift.Duration.seconds(10)

        func run() async throws {
            // Without this check, the steps below would remove the successor itself.
            guard id != successor else {
                throw CommandFailure(
                    "node \(id) cannot take its own place; name the lost node with --node, and the new one with --with")
            }
            let deadline = ContinuousClock.now + Self.joinTimeout
            while let problem = try successorProblem() {
                guard ContinuousClock.now < deadline else { throw CommandFailure(problem) }
                try await Task.sleep(for: .milliseconds(100))
            }
            try running.remove(node: id, saying: "Node \(successor) has taken the place of node \(id).")
        }

        /// Returns why the successor cannot replace the node yet, or nil if it can.
        private func successorProblem() throws -> String? {
            guard let row = try running.status().status.nodes.first(where: { $0.id == successor }),
                row.state == .active
            else {
                return "node \(successor) does not belong to the cluster; let it join first (conclave cluster add)"
            }
            return row.isReachable ? nil : "node \(successor) does not answer; start it first"
        }
    }

    struct TransferLeader: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "transfer-leader", abstract: "Transfer the leadership to another node.",
            discussion: "Example:\n  conclave cluster transfer-leader --to 2 --data-dir /var/lib/conclave")
        @OptionGroup var running: LocalNodeOptions
        @Option(name: .customLong("to"), help: "The id of the new leader. (default: the follower with the least lag)")
        var target: UInt64?

        func run() async throws {
            try running.send(TransferLeadershipRequest(to: target))
            running.printSuccess("The leadership is handed over.")
        }
    }
}

extension LocalNodeOptions {
    /// Removes a node, and warns about any of its data that could not be saved.
    fileprivate func remove(node id: UInt64, saying message: String) throws {
        let warnings = try send(RemoveNodeRequest(number: id)).warnings
        try CommandReport(["done": true], verbatim: ColouredText(message + "\n"), warnings: warnings).print(as: format)
    }
}
