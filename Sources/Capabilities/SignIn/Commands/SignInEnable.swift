internal import ArgumentParser
internal import CommandLine
internal import Operator
internal import Providers

extension SignInCommands {
    struct Enable: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "enable",
            abstract: "Name the OpenID Connect provider through which people sign in to this region.",
            discussion: """
                The first time, give --issuer, --client-id, --public-url, and the client's secret or --public-client. Afterwards, \
                options that you leave out keep their values; --reset returns one to its default. A new issuer keeps no client, \
                host or CA.

                Another issuer or client ends all sessions, so the node first tests a new issuer's discovery, and whether the \
                provider accepts a new client. 'conclave sign-in check' tests all settings. \
                Nobody can sign in until you admit them: see 'conclave access grant --team'.

                Example:
                  conclave sign-in enable --issuer https://login.example.org --client-id conclave --client-secret-file secret.txt \\
                    --public-url https://conclave.example.org:8443
                """)

        @OptionGroup var node: LocalNodeOptions
        @Option(help: ArgumentHelp("The provider's URL, exactly as its tokens have it.", valueName: "url"))
        var issuer: String?
        @Option(help: ArgumentHelp("The id of the client that you registered at the provider.", valueName: "id"))
        var clientId: String?
        @Option(help: ArgumentHelp("File with the client's secret, or '-' for standard input.", valueName: "file"))
        var clientSecretFile: String?
        @Flag(help: "The client has no secret.")
        var publicClient = false
        @Option(
            help: ArgumentHelp(
                "The address by which browsers and the AWS CLI reach the nodes. Use a load balancer's, since nobody can sign in while it is down.",
                valueName: "url"))
        var publicUrl: String?
        @Option(help: "A scope to ask for besides openid. Repeatable. (default: email and profile)")
        var scope: [String] = []
        @Option(
            help: ArgumentHelp(
                "The claim that lists a person's groups, or its path: realm_access.roles. (default: groups)",
                valueName: "claim"))
        var groupsClaim: String?
        @Option(
            help: ArgumentHelp(
                "The claim that names a person. (default: the verified address, or else sub)", valueName: "claim"))
        var nameClaim: String?
        @Flag(help: "Ask the provider's userinfo endpoint for claims and groups that the ID token lacks.")
        var userinfo = false
        @Option(
            help: ArgumentHelp(
                "A value of the claim amr that counts as a second factor. Repeatable.", valueName: "value"))
        var mfaAmr: [String] = []
        @Option(
            help: ArgumentHelp(
                "A value of the claim acr that counts as a second factor. Repeatable.", valueName: "value"))
        var mfaAcr: [String] = []
        @Option(
            help: ArgumentHelp(
                "How long a new session can be renewed, from 15m to 24h. (default: 12h)", valueName: "duration"))
        var sessionLimit: String?
        @Flag(help: "Replace the issuer or client even if the new one fails its test.")
        var force = false
        @OptionGroup var provider: ProviderOptions
        @OptionGroup var reset: ResetOption<UpdateSignInRequest.Term>

        func validate() throws {
            guard !publicClient || clientSecretFile == nil else {
                throw ValidationError("Give either --client-secret-file or --public-client.")
            }
            try reset.validate(given: [
                .scope: !scope.isEmpty, .groupsClaim: groupsClaim != nil, .nameClaim: nameClaim != nil,
                .userinfo: userinfo, .mfaAmr: !mfaAmr.isEmpty, .mfaAcr: !mfaAcr.isEmpty,
                .sessionLimit: sessionLimit != nil, .allowHost: provider.hasHosts, .caFile: provider.hasCA,
            ])
        }

        func run() async throws {
            let request = try makeRequest()
            let (answer, json) = try node.sendUpdate(request) {
                let isNew = try DescribeSignIn().send(node.adminClient).settings == nil
                return isNew
                    ? try request.request(keeping: nil) : reset.resetsAll ? try? request.request(keeping: nil) : nil
            }
            let endedSessionsNotice =
                answer.endedSessions == 0
                ? "" : " Ended \(answer.endedSessions.counted("session")) of the former provider or client."
            let text = """
                Sign-in is enabled, but the settings are not tested yet.\(endedSessionsNotice)
                \(answer.terms?.text ?? "")Register this redirect URL at the provider: \(answer.redirectUrl)
                Then test the settings: conclave sign-in check
                To admit people: conclave access grant --team GROUP --read 'FOLDER/*'

                """
            let settings = try answer.terms?.settings ?? request.request(keeping: nil).settings
            try CommandReport(
                nodeJSON: json, verbatim: ColouredText(text),
                warnings: settings.warnings + [answer.warning?.asOneLine].compactMap { $0 }
            ).print(as: node.format)
        }

        private func makeRequest() throws -> UpdateSignInRequest {
            UpdateSignInRequest(
                issuer: issuer, clientId: clientId, clientSecret: try clientSecretFile.map(Self.readClientSecret),
                isPublicClient: publicClient, publicUrl: publicUrl.map(SignInSettings.origin),
                scopes: scope.ifGiven.map { ["openid"] + $0.filter { $0 != "openid" } }, groupsClaim: groupsClaim,
                nameClaim: nameClaim, asksUserinfo: userinfo ? true : nil, mfaAmr: mfaAmr.ifGiven,
                mfaAcr: mfaAcr.ifGiven,
                sessionSeconds: try sessionLimit.map { Int(try DurationText.seconds($0, option: "--session-limit")) },
                connection: try provider.connectionSettings(), resets: reset.terms, isForced: force)
        }

        private static func readClientSecret(in file: String) throws(CommandFailure) -> String {
            var text = try TextFile.read(file == "-" ? "/dev/stdin" : file)
            while text.last?.isNewline == true { text.removeLast() }
            guard SignInSettings.isValid(clientSecret: text) else {
                throw CommandFailure(
                    "the client secret must be one line of 1 to 1024 ASCII characters; check --client-secret-file")
            }
            return text
        }
    }
}

extension EnableSignInRequest.Terms {
    /// A line for each option of the command.
    fileprivate var text: String {
        func list(_ values: [String]) -> String { values.ifGiven?.joined(separator: ", ") ?? "none" }
        let lines: KeyValuePairs = [
            "issuer": settings.issuer,
            "client-id": settings.clientId + (hasClientSecret ? ", with a secret" : ", a public client"),
            "scope": list(settings.scopes), "groups-claim": settings.groupsClaim,
            "name-claim": settings.nameClaim ?? "the verified address, or else sub",
            "userinfo": settings.asksUserinfo ? "yes" : "no", "mfa-amr": list(settings.mfaAmr),
            "mfa-acr": list(settings.mfaAcr), "session-limit": DurationText.text(Int64(settings.sessionSeconds)),
            "allow-host": list(hosts), "ca-file": hasCa ? "its own CA" : "the system's CAs",
        ]
        return lines.map { "  \($0)\(String(repeating: " ", count: 15 - $0.count))\($1.asOneLine)\n" }.joined()
    }
}
