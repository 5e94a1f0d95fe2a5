internal import ArgumentParser
internal import CommandLine
internal import Encodings
internal import Operator
internal import Recovery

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
            try node.sendIgnoringAnswer(SetRegionPausedRequest(isPaused: true, region: region.trimmed))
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
                try node.send(AcceptTimelineRequest(region: region, timeline: acceptTimeline))
                return node.printSuccess(
                    "The cluster with timeline \(acceptTimeline.trimmed) becomes region \(region) when you run "
                        + "'conclave operator resume' there within a day. The cluster that it replaces then refuses writes."
                )
            }
            let result = try node.send(SetRegionPausedRequest(isPaused: false, region: region))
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
            try confirmation.run(typing: region, node) {
                RejoinRegionRequest(region: region, acceptsLoss: $0, discardsHistory: discardHistory, planID: $1)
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
            try confirmation.run(typing: region, node) {
                PromoteRegionRequest(region: region, acceptsLoss: $0, planID: $1)
            }
        }
    }
}
