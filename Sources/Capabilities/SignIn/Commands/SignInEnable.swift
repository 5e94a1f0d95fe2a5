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
                The options replace all earlier settings. Another issuer or client ends all sessions, so the node first tests \
                a new issuer's discovery, and whether the provider accepts a new client. 'conclave sign-in check' tests all settings. \
                Nobody can sign in until you admit them: see 'conclave access grant --team'.

                Example:
                  conclave sign-in enable --issuer https://login.example.org --client-id conclave --client-secret-file secret.txt \\
                    --public-url https://conclave.example.org:8443
                """)

        @OptionGroup var node: LocalNodeOptions
        @Option(help: ArgumentHelp("The provider's URL, exactly as its tokens have it.", valueName: "url"))
        var issuer: String
        @Option(help: ArgumentHelp("The id of the client that you registered at the provider.", valueName: "id"))
        var clientId: String
        @Option(help: ArgumentHelp("File with the client's secret, or '-' for standard input.", valueName: "file"))
        var clientSecretFile: String?
        @Flag(help: "The client has no secret.")
        var publicClient = false
        @Option(
            help: ArgumentHelp(
                "The address by which browsers and the AWS CLI reach the nodes. Use a load balancer's, since nobody can sign in while it is down.",
                valueName: "url"))
        var publicUrl: String
        @Option(help: "A scope to ask for besides openid. Repeatable. (default: email and profile)")
        var scope: [String] = []
        @Option(
            help: ArgumentHelp(
                "The claim that lists a person's groups, or its path: realm_access.roles.", valueName: "claim"))
        var groupsClaim = "groups"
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
        @Option(help: ArgumentHelp("How long a new session can be renewed, from 15m to 24h.", valueName: "duration"))
        var sessionLimit = "12h"
        @Flag(help: "Replace the issuer or client even if the new one fails its test.")
        var force = false
        @OptionGroup var provider: ProviderOptions

        func validate() throws {
            guard publicClient == (clientSecretFile == nil) else {
                throw ValidationError("Give either --client-secret-file or --public-client.")
            }
        }

        func run() async throws {
            let settings = try settings
            let (answer, json) = try node.sendKeepingJSON(
                EnableSignInRequest(
                    settings: settings, clientSecret: try clientSecretFile.map(Self.readClientSecret),
                    connection: try provider.connectionSettings(), isForced: force))
            for warning in settings.warnings + (answer.wideningWarnings ?? []) { FileHandles.warn(warning) }
            if node.format == .json { return FileHandles.print(json) }
            let endedSessionsNotice =
                answer.endedSessions == 0
                ? "" : " Ended \(answer.endedSessions.counted("session")) of the former provider or client."
            FileHandles.print(
                """
                Sign-in is enabled, but the settings are not tested yet.\(endedSessionsNotice)
                Register this redirect URL at the provider: \(answer.redirectUrl)
                Then test the settings: conclave sign-in check
                To admit people: conclave access grant --team GROUP --read 'FOLDER/*'

                """)
            if let warning = answer.warning { FileHandles.printToStandardError(warning.asOneLine) }
        }

        private var settings: SignInSettings {
            get throws(CommandFailure) {
                var settings = SignInSettings(
                    issuer: issuer, clientId: clientId,
                    publicUrl: SignInSettings.origin(of: publicUrl))
                if !scope.isEmpty { settings.scopes = ["openid"] + scope.filter { $0 != "openid" } }
                settings.groupsClaim = groupsClaim
                settings.nameClaim = nameClaim
                settings.asksUserinfo = userinfo
                settings.mfaAmr = mfaAmr
                settings.mfaAcr = mfaAcr
                settings.sessionSeconds = Int(try DurationText.seconds(sessionLimit, option: "--session-limit"))
                return settings
            }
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
