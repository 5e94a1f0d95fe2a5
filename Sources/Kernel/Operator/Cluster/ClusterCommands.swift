package import ArgumentParser
package import CommandLine
internal import Crypto
internal import Glibc

/// `conclave cluster ...`: what a running cluster is asked and told, through one of its nodes on this machine.
package enum ClusterCommands {
    package static func all<Main: Program>(of program: Main.Type) -> [any ParsableCommand.Type] {
        [
            Status<Main>.self, Members.self, Authority.self, Token.self, Pods.self, Add.self, Remove.self, Replace.self, TransferLeader.self,
            Upgrade.self, ClusterVerify.self, Account.self,
        ]
    }
}

extension ClusterCommands {
    struct Status<Main: Program>: AsyncParsableCommand {
        static var configuration: CommandConfiguration {
            CommandConfiguration(
                commandName: "status", abstract: "Show the health of the cluster and of each node.",
                discussion: """
                    Exit status 0: all nodes are healthy. 1: the cluster serves, but needs attention. 2: no majority of the \
                    nodes answers, so nothing can be written. 3: the node that you asked does not answer.

                    Example:
                      conclave cluster status --data-dir /var/lib/conclave
                    """)
        }

        @OptionGroup var options: LookOptions

        func run() async throws {
            let status: ClusterStatus
            do {
                status = try await options.connect().ask(GetClusterStatus())
            } catch {
                FileHandles.say("Error: \(error)")
                throw ExitCode(3)
            }
            if options.format == .json {
                FileHandles.print(JSONText.line(status))
            } else {
                FileHandles.print(coloured: ClusterTable.text(status, flags: Main.statusFlags))
                // The caller may lack the right, and the exit status does not depend on the findings.
                if let report = try? await options.connect().ask(GetStatus()) { FileHandles.print(coloured: report.mention) }
            }
            switch status.health {
            case .healthy: return
            case .degraded: throw ExitCode(1)
            case .noQuorum: throw ExitCode(2)
            }
        }
    }

    struct Members: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "members", abstract: "List the ids and addresses of the members.",
            discussion: "Example:\n  conclave cluster members --data-dir /var/lib/conclave")
        @OptionGroup var node: RunningNode

        func run() async throws {
            let (status, json) = try node.status()
            if node.format == .json { return FileHandles.print(json) }
            for row in status.nodes {
                FileHandles.print("\(row.id)  \(row.voter ? "voter  " : "joining")  peers \(row.peerAddress)  clients \(row.apiAddress)\n")
            }
        }
    }

    /// A container has no other program that could show the file.
    struct Authority: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "authority", abstract: "Show the certificate of the cluster's authority, for clients to trust.",
            discussion: "Example:\n  conclave cluster authority --data-dir /var/lib/conclave > ca.pem")
        @Option(help: "Directory of a node on this machine. (or CONCLAVE_DATA_DIR)")
        var dataDir: String?

        func run() throws { FileHandles.print(try TextFile.read(try DataDirectory(flag: dataDir).authorityCertificateFile)) }
    }

    struct Token: AsyncParsableCommand {
        static let configuration = CommandConfiguration(commandName: "token", abstract: "Tokens that let a node join.", subcommands: [Create.self])

        struct Create: AsyncParsableCommand {
            static let configuration = CommandConfiguration(
                commandName: "create", abstract: "Create a token that lets one node join. The token is shown once.",
                discussion: """
                    Give the token to the new node in the environment variable \(Variables.joinToken) or in a file that only its owner can read.

                    Example:
                      conclave cluster token create --valid-for 1h --data-dir /var/lib/conclave
                    """)
            @OptionGroup var node: RunningNode
            @Option(help: "How long the token is valid: a number with s, m, h or d, up to 30d.")
            var validFor = "1h"

            func run() async throws {
                try node.show(tokenIn: try node.ask(ClusterRequest.createToken(validSeconds: try Duration.seconds(validFor))))
            }
        }
    }

    struct Add: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "add", abstract: "Print the commands that add a node.",
            discussion: "Example:\n  conclave cluster add --data-dir /var/lib/conclave")
        @OptionGroup var node: RunningNode

        func run() async throws {
            let status = try node.status().status
            let members = status.nodes.filter { $0.role != "unreachable" }.map(\.peerAddress)
            let steps = Steps(
                join: members, tokenCommand: "conclave cluster token create --data-dir \(try DataDirectory(flag: node.dataDir).path.forShell)",
                serveCommand:
                    "conclave serve --data-dir DIRECTORY --listen HOST:PORT --peer-listen HOST:PORT --join \(members.joined(separator: ","))")
            if node.format == .json { return FileHandles.print(JSONText.line(steps)) }
            FileHandles.print(
                """
                On this machine, make a token that lets one node in:
                    \(steps.tokenCommand)
                On the new machine, put the token into the environment variable \(steps.tokenVariable), and run:
                    \(steps.serveCommand)

                """)
        }

        private struct Steps: Encodable {
            /// The members that answer.
            let join: [String]
            let tokenCommand: String
            let tokenVariable = Variables.joinToken
            let serveCommand: String
        }
    }

    struct Remove: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "remove", abstract: "Remove a node from the cluster permanently.",
            discussion: """
                A leader transfers the leadership first. A removed node cannot rejoin under its old identity. The command \
                refuses if no majority of the remaining nodes answers.

                Example:
                  conclave cluster remove --node 3 --data-dir /var/lib/conclave
                """)
        @OptionGroup var running: RunningNode
        @Option(name: .customLong("node"), help: "The id of the node.")
        var id: UInt64

        func run() async throws {
            try running.remove(node: id)
            running.done("Node \(id) is removed.")
        }
    }

    struct Replace: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "replace", abstract: "Replace a lost node with a node that has joined.",
            discussion: "Example:\n  conclave cluster replace --node 3 --with 4 --data-dir /var/lib/conclave")
        @OptionGroup var running: RunningNode
        @Option(name: .customLong("node"), help: "The id of the lost node.")
        var id: UInt64
        @Option(name: .customLong("with"), help: "The id of the node that replaces the lost node.")
        var successor: UInt64

        /// How long a node that has just joined may take until this one has heard of it, and from it.
        private static let introduction = Swift.Duration.seconds(10)

        func run() async throws {
            // What follows would remove it.
            guard id != successor else {
                throw CommandFailure(description: "node \(id) cannot take its own place; name the lost node with --node, and the new one with --with")
            }
            let deadline = ContinuousClock.now + Self.introduction
            while let problem = try objection() {
                guard ContinuousClock.now < deadline else { throw CommandFailure(description: problem) }
                try await Task.sleep(for: .milliseconds(100))
            }
            try running.remove(node: id)
            running.done("Node \(successor) has taken the place of node \(id).")
        }

        /// Why the successor cannot take the place now.
        private func objection() throws -> String? {
            guard let row = try running.status().status.nodes.first(where: { $0.id == successor }), row.state == "active" else {
                return "node \(successor) does not belong to the cluster; let it join first (conclave cluster add)"
            }
            return row.role == "unreachable" ? "node \(successor) does not answer; start it first" : nil
        }
    }

    struct TransferLeader: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "transfer-leader", abstract: "Transfer the leadership to another node.",
            discussion: "Example:\n  conclave cluster transfer-leader --to 2 --data-dir /var/lib/conclave")
        @OptionGroup var running: RunningNode
        @Option(name: .customLong("to"), help: "The id of the new leader. (default: the follower with the least lag)")
        var target: UInt64?

        func run() async throws {
            _ = try running.ask(ClusterRequest.transferLeadership(to: target))
            running.done("The leadership is handed over.")
        }
    }
}

extension RunningNode {
    /// Says on standard error what could not be saved of the node.
    fileprivate func remove(node id: UInt64) throws {
        let answer = try ask(ClusterRequest.removeNode(id))
        for warning in (try? JSONText.value(RemovalReport.self, from: answer))?.warnings ?? [] { FileHandles.say(warning) }
    }
}

/// A length of time on the command line.
package enum Duration {
    private static let units: [(letter: Character, seconds: Int64)] = [("d", 86_400), ("h", 3_600), ("m", 60), ("s", 1)]

    /// As one would give it.
    package static func text(_ seconds: Int64) -> String {
        units.first { seconds % $0.seconds == 0 }.map { "\(seconds / $0.seconds)\($0.letter)" } ?? ""
    }

    package static func seconds(_ text: String) throws(CommandFailure) -> Int64 {
        let length = text.trimmed.lowercased()
        // Weeks are read, and written as days.
        let unit = length.last == "w" ? 7 * 86_400 : units.first { $0.letter == length.last }?.seconds
        guard let unit, let number = Int64(length.dropLast()), (1...100_000_000).contains(number) else {
            throw CommandFailure(description: "'\(text)' is not a length of time like 30m, 1h or 2d")
        }
        return number * unit
    }
}
