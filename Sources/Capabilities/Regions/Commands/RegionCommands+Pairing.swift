internal import ArgumentParser
internal import ClusterIdentity
internal import CommandLine
internal import Crypto
internal import Encodings
internal import Keyring
internal import Operator
internal import RegionLinks

/// The commands that begin and end a pairing.
extension RegionCommands {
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
                let seconds = try DurationText.seconds(validFor, option: "--valid-for")
                try node.createAndPrintToken(CreateRegionTokenRequest(validSeconds: seconds))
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

                In a region that has taken over, a new cluster replaces the lost one of the same name. The command asks first.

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
        @OptionGroup var confirmation: Confirmation<PlainConsent>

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
            let replaces = try confirmation.consent(
                to: .addRegion(region: pairing.region, authority: pairing.authority), on: node)
            try node.send(AddRegionRequest(pairing: pairing, replacesCluster: replaces))
            if replaces == true { return node.printSuccess(try replacementText) }
            node.printSuccess(
                "This cluster and that of region \(region.trimmed) are paired. Secrets can have replicas in both directions."
            )
        }

        private var replacementText: String {
            get throws {
                """
                The new cluster has replaced the lost one of region \(region.trimmed). Left to do:
                1. On a node of the new cluster, run: conclave region accounts follow \(try node.directory.region())
                2. Clients must trust it before you move the name there, so give applications new tokens. \(try node.caFileAdvice())
                3. To make it the primary, run here, and then move the name: conclave region switch-over --to \(region.trimmed)
                """
            }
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

    struct Remove: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "remove", abstract: "End the pairing with a region. Replication stops in both directions.",
            discussion: """
                Replicas stay where they are, read-only until they are promoted. Run this command in the other region, too.

                Calls that are signed for the removed region are then refused, so it asks first if this region serves them.

                Example:
                  conclave region remove eu-west-1 --data-dir /var/lib/conclave
                """)
        @OptionGroup var node: LocalNodeOptions
        @Argument(help: "The region.")
        var region: String
        @OptionGroup var confirmation: Confirmation<PlainConsent>

        func run() async throws {
            let consent = try confirmation.consent(to: .removeRegion(region: region.trimmed), on: node)
            let removal = try node.send(RemoveRegionRequest(region: region.trimmed, endsStandIn: consent))
            let count = removal.droppedChanges
            let droppedWarning =
                "\nPending changes that it will never get: \(count). Rights that these revoke still hold there."
            node.printSuccess(
                "Region \(region.trimmed) is removed here. Remove this one there, too."
                    + (count > 0 ? droppedWarning : "")
                    + "\nIf the regions had a standby rule, set each client's region to the one whose nodes it calls. "
                    + "Clients still trust the CA of \(region.trimmed). \(try node.caFileAdvice())")
            if removal.wereAccountsShared {
                FileHandles.printToStandardError(
                    "Warning: region \(region.trimmed) keeps the shared access keys, root keys included, and they "
                        + "still work here. Replace them unless you trust its operators.")
            }
        }
    }
}
