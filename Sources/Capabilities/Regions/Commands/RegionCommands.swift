internal import ArgumentParser
internal import ClusterIdentity
internal import CommandLine
internal import Crypto
internal import Encodings
internal import Keyring
internal import Operator
internal import Recovery
internal import RegionLinks

/// `conclave region ...`: manages the regions that hold replicas of this cluster's secrets, through a node on this
/// machine.
struct RegionCommands: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "region",
        abstract: "Pair this cluster with those of other regions, so that secrets can be replicated there.",
        subcommands: [
            Token.self, Add.self, List.self, Pause.self, Resume.self, Remove.self, Promote.self, Rejoin.self,
            RegionAccountsCommands.self,
            ReplacedSecretsCommands.self,
            StandbyCommands.self,
            RegionSwitchOver.self,
            RegionCompare.self,
        ])

    struct Token: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "token", abstract: "Tokens that pair two regions.", subcommands: [Create.self])

        struct Create: AsyncParsableCommand {
            static let configuration = CommandConfiguration(
                commandName: "create",
                abstract: "Create a token that pairs one other cluster. The token is shown once.",
                discussion: """
                    Put the token into a file in the other region that only its owner can read, and run there:
                    conclave region add REGION --endpoint HOST:PORT --token-file FILE
                    with this cluster's region, and the peer address of a node of this cluster.

                    Example:
                      conclave region token create --valid-for 1h --data-dir /var/lib/conclave
                    """)
            @OptionGroup var node: LocalNodeOptions
            @Option(
                help: ArgumentHelp("How long the token is valid, like 30m or 2h, up to 30d.", valueName: "duration"))
            var validFor = "1h"

            func run() async throws {
                try node.show(
                    tokenIn: try node.sendRequest(
                        RegionRequest.createToken(
                            validSeconds: try DurationText.seconds(validFor, option: "--valid-for"))))
            }
        }
    }

    struct Add: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "add", abstract: "Pair this cluster with that of another region.",
            discussion: """
                Each side then knows the other's certificate authority and addresses. Run the same command again if it was interrupted.

                Pair only with a region whose operators you trust with your secrets. It can replace any secret here that has the name of one of its own
                (ForceOverwriteReplicaSecret), and change those that are replicas of its own.

                Example:
                  conclave region add eu-west-1 --endpoint eu-1.example:8444 --token-file token --data-dir /var/lib/conclave
                """)
        @OptionGroup var node: LocalNodeOptions
        @Argument(help: "The region that the other cluster serves, such as eu-west-1.")
        var region: String
        @Option(
            name: .customLong("endpoint"),
            help: ArgumentHelp(
                "Peer addresses of that region's nodes, as seen from here, separated by commas.",
                valueName: "host:port,..."))
        var endpoints: String
        @Option(help: "File with a token that was made there: conclave region token create.")
        var tokenFile: String
        @Option(
            help: ArgumentHelp(
                "Where the other region reaches this cluster's nodes; 'none' if it cannot, as behind a firewall. (default: their own peer addresses)",
                valueName: "host:port,..."))
        var ownEndpoint: String?

        func run() async throws {
            let token = try Self.readToken(tokenFile)
            let ownEndpoints = try ownEndpoint.map {
                $0.trimmed.lowercased() == "none" ? [] : try Self.parseAddresses($0, "--own-endpoint")
            }
            let pairing = RegionPairing(
                region: region.trimmed, endpoints: try Self.parseAddresses(endpoints, "--endpoint"),
                ownEndpoints: ownEndpoints,
                tokenKey: token.key.hex,
                authority: token.caDigest.hex)
            _ = try node.sendRequest(RegionRequest.add(pairing))
            node.printSuccess(
                "This cluster and that of region \(region.trimmed) are paired. Secrets can have replicas in both directions."
            )
        }

        private static func parseAddresses(_ text: String, _ option: String) throws(CommandFailure) -> [String] {
            var addresses: [String] = []
            for part in text.split(separator: ",") {
                do throws(InvalidValue) { addresses.append(try SettingParser.address(String(part)).description) } catch
                {
                    throw CommandFailure("'\(part)' (\(option)) \(error)")
                }
            }
            guard !addresses.isEmpty else { throw CommandFailure("\(option) names no address") }
            return addresses
        }

        private static func readToken(_ file: String) throws -> RegionToken {
            let text = try PrivateFile.readText(file)
            guard let token = RegionToken(textFormat: text) else {
                throw CommandFailure(
                    "the content of '\(file)' is not a token of a region; the other cluster makes one with: conclave region token create"
                )
            }
            return token
        }
    }

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list", abstract: "Show the paired regions and their replication lag.",
            discussion: "Example:\n  conclave region list --data-dir /var/lib/conclave")
        @OptionGroup var options: AdminQueryOptions

        func run() async throws {
            let list = try await options.connect().send(ListRegions())
            if options.format == .json {
                FileHandles.print(JSONText.line(list))
            } else {
                FileHandles.print(coloured: list.text)
            }
        }
    }

    struct Pause: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "pause",
            abstract: "Pause replication to a region until 'resume'. Changes are queued meanwhile.",
            discussion: "Example:\n  conclave region pause eu-west-1 --data-dir /var/lib/conclave")
        @OptionGroup var node: LocalNodeOptions
        @Argument(help: "The region.")
        var region: String

        func run() async throws {
            _ = try node.sendRequest(RegionRequest.setPaused(true, region: region.trimmed))
            node.printSuccess(
                "Region \(region.trimmed) gets no changes until: conclave region resume \(region.trimmed)")
        }
    }

    struct Resume: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "resume", abstract: "Resume replication to a region, starting with the queued changes.",
            discussion: """
                In a restored cluster, this declares that the original is gone for good. It fails if the region would lose newer \
                changes; 'conclave operator resume' can take them.

                Example:
                  conclave region resume eu-west-1 --data-dir /var/lib/conclave
                """)
        @OptionGroup var node: LocalNodeOptions
        @Argument(help: "The region.")
        var region: String
        @Option(
            help: ArgumentHelp(
                "Accept the cluster with this timeline as that region, even if its present cluster still answers. Resumes nothing.",
                valueName: "id"))
        var acceptTimeline: String?

        func run() async throws {
            let region = region.trimmed
            if let acceptTimeline {
                return try AcceptTimelineRequest(region: region, timeline: acceptTimeline).send(to: node)
            }
            let answer = try node.sendRequest(RegionRequest.setPaused(false, region: region))
            // The response has a body only after a restore.
            let result = try? JSONText.value(ResumePlan.self, from: answer)
            if let failure = result?.failure { throw CommandFailure(failure) }
            let isHeld = result?.heldRegions?.isEmpty == false
            node.printSuccess("Region \(region) gets the queued changes\(isHeld ? " once it is compared" : "").")
            for warning in result?.warnings ?? [] { FileHandles.printToStandardError("Warning: \(warning).") }
        }
    }

    struct Rejoin: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "rejoin",
            abstract:
                "When this region is back after a loss: have its secrets and accounts follow the region that took them over.",
            discussion: """
                The plan lists the secrets, their versions that never arrived there, and those that are removed here. \
                The rejoin ends this region's sign-in sessions and access requests.

                Example:
                  conclave region rejoin eu-west-1 --data-dir /var/lib/conclave
                """)
        @OptionGroup var node: LocalNodeOptions
        @Argument(help: "The region that took over.")
        var region: String
        @Flag(
            help:
                "Remove the versions that the other region has no label on. Otherwise they stay here, and can be read by their ids."
        )
        var discardHistory = false
        @OptionGroup var confirmation: PlanConfirmation

        func run() async throws {
            let region = region.trimmed
            try confirmation.runOrPreview(RegionRejoin.self, typing: region, node) {
                .rejoin(region: region, acceptsLoss: $0, discardsHistory: discardHistory, plan: $1)
            }
        }
    }

    struct Promote: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "promote",
            abstract:
                "After the loss of a region: take over its secrets that have replicas here, and the accounts if it was their home.",
            discussion: """
                The other regions follow by themselves. For one secret, use StopReplicationToReplica.

                Example:
                  conclave region promote --from us-east-1 --data-dir /var/lib/conclave
                """)
        @OptionGroup var node: LocalNodeOptions
        @Option(name: .customLong("from"), help: "The region that is lost.")
        var region: String
        @OptionGroup var confirmation: PlanConfirmation

        func run() async throws {
            let region = region.trimmed
            try confirmation.runOrPreview(RegionPromotion.self, typing: region, node) {
                .promote(from: region, acceptsLoss: $0, plan: $1)
            }
        }
    }

    struct Remove: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "remove", abstract: "End the pairing with a region. Replication stops in both directions.",
            discussion: """
                Replicas stay where they are, read-only until they are promoted. Run this command in the other region, too.

                After a failover, first set the clients to this region: calls that are signed for the removed one are refused.

                Example:
                  conclave region remove eu-west-1 --data-dir /var/lib/conclave
                """)
        @OptionGroup var node: LocalNodeOptions
        @Argument(help: "The region.")
        var region: String

        func run() async throws {
            let answer = try node.sendRequest(RegionRequest.remove(region: region.trimmed))
            // Nodes of release 0.8.0 send no response body.
            let removal = try? JSONText.value(RegionRemoval.self, from: answer)
            let count = removal?.droppedChanges ?? 0
            let droppedWarning =
                "\nPending changes that it will never get: \(count). Rights that these revoke still hold there."
            node.printSuccess(
                "Region \(region.trimmed) is removed here. Remove this one there, too."
                    + (count > 0 ? droppedWarning : "")
                    + "\nIf the regions had a standby rule, set the clients of \(region.trimmed) to this region. "
                    + "Clients still trust the CA of \(region.trimmed). \(try node.caFileAdvice())")
            if removal?.wereAccountsShared == true {
                FileHandles.printToStandardError(
                    "Warning: region \(region.trimmed) keeps the shared access keys, root keys included, and they "
                        + "still work here. Replace them unless you trust its operators.")
            }
        }
    }
}

extension LocalNodeOptions {
    /// Sends the request and prints the response body as JSON or text.
    func sendAndPrint<Body: Codable>(_ request: RegionRequest, _ formatText: (Body) -> String) throws {
        let answer = try sendRequest(request)
        if format == .json {
            FileHandles.print(answer)
        } else {
            FileHandles.print(formatText(try JSONText.value(Body.self, from: answer)))
        }
    }
}
