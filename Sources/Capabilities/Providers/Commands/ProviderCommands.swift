internal import ArgumentParser
internal import CommandLine
internal import Operator

/// `conclave operator provider`: the identity providers that nodes may call.
struct ProviderCommands: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "provider", abstract: "Let nodes fetch the keys of identity providers.",
        discussion: """
            Nodes call only the providers that you allow. The keys serve web identities, sign-in and joining pods, in this region.

            Example:
              conclave operator provider allow https://gitlab.example.org
            """,
        subcommands: [List.self, Allow.self, Refresh.self, Remove.self], defaultSubcommand: List.self)

    private static let issuerHelp: ArgumentHelp = "The provider's URL, as its tokens have it."

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list", abstract: "Show the allowed providers, and their keys.",
            discussion: "Example:\n  conclave operator provider list")
        @OptionGroup var node: LocalNodeOptions

        func run() async throws {
            try node.sendAndPrint(ListProvidersRequest()) {
                $0.providers.isEmpty
                    ? "No provider is allowed, so nodes fetch no keys.\n"
                    : $0.providers.map(\.text).joined(separator: "\n")
            }
        }
    }

    struct Allow: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "allow", abstract: "Allow a provider, and fetch its keys now and from now on.",
            discussion: """
                Options that you leave out keep their values; --reset returns one to its default. If the keys cannot be \
                fetched, nothing changes.

                Example:
                  conclave operator provider allow https://gitlab.example.org --ca-file company.pem
                """)
        @OptionGroup var node: LocalNodeOptions
        @Argument(help: issuerHelp)
        var issuer: String
        @OptionGroup var options: ProviderOptions
        @Option(
            help: ArgumentHelp(
                "File on every node with a bearer token for the provider, as Kubernetes needs.", valueName: "path"))
        var tokenFile: String?
        @Option(
            help: ArgumentHelp("Where the keys are, in place of the jwks_uri that discovery finds.", valueName: "url"))
        var keysUrl: String?
        @Option(
            help: ArgumentHelp(
                "Time between two fetches, from 1m to 24h. (default: \(ProviderRule.refreshSecondsDefault / 60)m)",
                valueName: "duration"))
        var every: String?
        @OptionGroup var reset: ResetOption<UpdateProviderRequest.Term>

        func validate() throws {
            try reset.validate(given: [
                .allowHost: options.hasHosts, .caFile: options.hasCA, .tokenFile: tokenFile != nil,
                .keysURL: keysUrl != nil, .every: every != nil,
            ])
        }

        func run() async throws {
            let request = UpdateProviderRequest(
                issuer: issuer, connection: try options.connectionSettings(), tokenFile: tokenFile, keysURL: keysUrl,
                refreshSeconds: try every.map { try DurationText.seconds($0, option: "--every") }, resets: reset.terms)
            let given = try request.rule(keeping: nil)
            // The node validates the interval's lower limit. The rest is validated here, so that the request is small
            // enough to reach the node.
            if let problem = given.validationError(allowsShortIntervals: true) { throw CommandFailure(problem) }
            let (provider, json) = try node.sendUpdate(request) {
                let allowed = try node.send(ListProvidersRequest()).providers.map(\.issuer)
                let isNew = !allowed.map(ProviderRule.canonicalName).contains(ProviderRule.canonicalName(of: issuer))
                return isNew || reset.resetsAll ? AllowProviderRequest(rule: given) : nil
            }
            try CommandReport(nodeJSON: json, verbatim: ColouredText(provider.text)).print(as: node.format)
        }
    }

    struct Refresh: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "refresh",
            abstract:
                "Fetch a provider's keys now, from this node. A key that the provider has withdrawn stops working.",
            discussion: "Example:\n  conclave operator provider refresh https://gitlab.example.org")
        @OptionGroup var node: LocalNodeOptions
        @Argument(help: issuerHelp)
        var issuer: String

        func run() async throws { try node.sendAndPrint(RefreshProviderRequest(issuer: issuer)) { $0.text } }
    }

    struct Remove: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "remove",
            abstract: "Stop calling a provider, and delete its fetched keys. Sessions that have begun go on.",
            discussion: "Example:\n  conclave operator provider remove https://gitlab.example.org")
        @OptionGroup var node: LocalNodeOptions
        @Argument(help: issuerHelp)
        var issuer: String

        func run() async throws {
            try node.send(RemoveProviderRequest(issuer: issuer))
            node.printSuccess("Nodes no longer call the provider, and its fetched keys are deleted.")
        }
    }
}

extension AllowedIssuer {
    fileprivate var text: String {
        let lines: [(label: String, value: String?)] =
            [
                ("hosts", hosts.joined(separator: ", ")), ("CA", hasCa ? "its own" : "the system's"),
                ("token file", tokenFile),
                ("keys from", keysUrl), ("keys", keys.isEmpty ? "none" : keys.joined(separator: ", ")),
                ("fetched", "\(fetchedAt ?? "never")\(stale ? " (stale)" : ""), every \(refreshSeconds) s"),
                ("failure", failure),
                ("allowed by", onlyForSignIn ? "conclave sign-in enable" : nil),
            ] + withRegisteredKeys.map { ("not used by", "\($0), until: conclave access provider-keys \($0) --remove") }
        return lines.reduce(issuer + "\n") { text, line in
            text
                + (line.value.map {
                    "  \(line.label)\(String(repeating: " ", count: 13 - line.label.count))\($0.asOneLine)\n"
                } ?? "")
        }
    }
}
