internal import ArgumentParser
internal import CommandLine

extension ClusterCommands {
    struct Token: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "token", abstract: "Tokens that let a node join.",
            subcommands: [Create.self, List.self, Revoke.self])

        struct Create: AsyncParsableCommand {
            static let configuration = CommandConfiguration(
                commandName: "create", abstract: "Create a token that lets one node join. The token is shown once.",
                discussion: """
                    Give the token to the new node in the environment variable \(EnvironmentVariables.joinToken) or in a file that only its owner can read.

                    Example:
                      conclave cluster token create --valid-for 1h --data-dir /var/lib/conclave
                    """)
            @OptionGroup var node: LocalNodeOptions
            @Option(
                help: ArgumentHelp("How long the token is valid, like 30m or 2h, up to 30d.", valueName: "duration"))
            var validFor = "1h"

            func run() async throws {
                try node.createAndPrintToken(
                    CreateJoinTokenRequest(validSeconds: try DurationText.seconds(validFor, option: "--valid-for")))
            }
        }

        struct List: ParsableCommand {
            static let configuration = CommandConfiguration(
                commandName: "list", abstract: "List the tokens that are still valid, and those that were used lately.",
                discussion: "Example:\n  conclave cluster token list")
            @OptionGroup var node: LocalNodeOptions

            func run() throws {
                try node.sendAndPrint(ListJoinTokensRequest()) { list in
                    let rows = list.tokens.map {
                        [$0.id, $0.createdAt, $0.expiresAt, $0.usedBy.map { "node \($0)" } ?? "-"]
                    }
                    return rows.isEmpty
                        ? "No token is valid.\n" : TextTable.text(["ID", "CREATED", "EXPIRES", "USED BY"], rows)
                }
            }
        }

        struct Revoke: ParsableCommand {
            static let configuration = CommandConfiguration(
                commandName: "revoke", abstract: "Revoke a token that no node has used.",
                discussion: "Example:\n  conclave cluster token revoke 5d0c81f269a4")
            @Argument(help: "The token's ID, from 'conclave cluster token list'.")
            var id: String
            @OptionGroup var node: LocalNodeOptions

            func run() throws {
                // A token that is given by mistake must reach neither a message nor the audit trail.
                guard id.count == JoinTokenList.idLength, id.allSatisfy(\.isHexDigit) else {
                    throw CommandFailure("that is not the ID of a token; 'conclave cluster token list' shows the IDs")
                }
                try node.send(RevokeJoinTokenRequest(id: id.lowercased()))
                node.printSuccess("The token \(id) is revoked.")
            }
        }
    }
}
