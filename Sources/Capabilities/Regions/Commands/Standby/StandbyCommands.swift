internal import ArgumentParser
internal import CommandLine
internal import Encodings
internal import Operator

/// `conclave region standby ...`: keeps another region ready to take over.
struct StandbyCommands: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "standby", abstract: "Replicate all present and future secrets and parameters to another region.",
        subcommands: [Add.self, List.self, StandbyCheckCommand.self, Remove.self, DetachParameterCommand.self])

    struct RuleOptions: ParsableArguments {
        @Argument(help: "The standby region.")
        var region: String

        @Option(help: ArgumentHelp("Only this account, 12 digits.", valueName: "id"))
        var account: String?

        @Option(
            name: .customLong("prefix"),
            help: ArgumentHelp("Only names that start with this. Repeatable.", valueName: "prefix"))
        var prefixes: [String] = []

        /// A rule does not tell secrets from parameters, so `ssm:/shop/` stands for the rule `/shop/`.
        func rulePrefixes() throws -> [String] {
            try prefixes.map { text in
                let prefix = try NameSelection(prefix: text)
                guard prefix.isForParameters, !prefix.name.isEmpty else { return prefix.name }
                RawSetting(text: text, origin: "--prefix").warn(
                    "stands for the rule '\(prefix.parameterPath)', which also covers secrets whose names start so")
                return prefix.parameterPath
            }
        }
    }

    struct Add: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "add", abstract: "Add a rule that replicates secrets and parameters to a paired region.",
            discussion: """
                The regions must share their accounts. Nothing that the standby has is overwritten.

                Example:
                  conclave region standby add eu-west-1 --prefix prod/ --data-dir /var/lib/conclave
                """)

        @OptionGroup var node: LocalNodeOptions
        @OptionGroup var rule: RuleOptions

        func run() async throws {
            let request = AddStandbyRulesRequest(
                region: rule.region.trimmed, account: rule.account?.trimmed, prefixes: try rule.rulePrefixes())
            try node.sendAndPrint(request) {
                $0.text
                    + "Replace application tokens from before the first rule, which fail or read old values after a failover: "
                    + "conclave access key create NAME\n"
                    + "Clients must trust both regions. \(try node.caFileAdvice())\n"
            }
        }
    }

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list", abstract: "Show the rules, and how far their replication is.",
            discussion: "Example:\n  conclave region standby list --data-dir /var/lib/conclave")

        @OptionGroup var node: LocalNodeOptions

        func run() async throws { try node.sendAndPrint(ListStandbyRulesRequest(), text: \.text) }
    }

    struct Remove: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "remove", abstract: "Remove a rule, or without options all rules of a region.",
            discussion: """
                Nothing is deleted. Existing replicas keep following their primaries; no new ones are created. \
                It asks first if either region would refuse the other's clients.

                Example:
                  conclave region standby remove eu-west-1 --prefix prod/ --data-dir /var/lib/conclave
                """)

        @OptionGroup var node: LocalNodeOptions
        @OptionGroup var rule: RuleOptions
        @OptionGroup var confirmation: Confirmation<PlainConsent>

        func run() async throws {
            let region = rule.region.trimmed
            var request = RemoveStandbyRulesRequest(
                region: region, account: rule.account?.trimmed, prefixes: try rule.rulePrefixes())
            request.endsStandIn = try confirmation.consent(to: .removeRules(request), on: node)
            try node.sendAndPrint(request) { list in
                if list.rules.contains(where: { $0.primary == region || $0.standby == region }) { return list.text }
                return list.text
                    + "This region and \(region) no longer answer each other's calls. \(try node.caFileAdvice())\n"
            }
        }
    }
}

extension LocalNodeOptions {
    func caFileAdvice() throws -> String {
        "Hand out the CA file again: \(try DataDirectory(flag: dataDir).commandLine("cluster authority")) >ca.pem"
    }
}
