internal import AWSClient
internal import ArgumentParser
internal import CommandLine
internal import HTTPClient
internal import Operator

extension SignInCommands {
    struct Profile: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "profile", abstract: "Print the login command and the AWS profile to hand out.",
            discussion: """
                People with conclave need only the command at the top. Others add the whole text to ~/.aws/config. \
                It has no secret. A second profile, NAME-tools, serves clients that do not know 'aws login'.

                Example:
                  conclave sign-in profile --ca-path /etc/conclave/ca.pem > conclave-profile.ini
                """)

        /// The program that supplies credentials to other clients.
        enum Helper: String, ExpressibleByArgument, CaseIterable { case aws, conclave }

        @Option(help: "The name of the profile.")
        var name = "conclave"
        @Option(
            help: ArgumentHelp(
                "Where people keep the cluster's CA on their machines. (default: they trust their system's)",
                valueName: "file"))
        var caPath: String?
        @Option(help: "The program that people sign in with, for 'credential_process' of the second profile.")
        var helper = Helper.aws
        @OptionGroup var options: AdminQueryOptions

        func run() async throws {
            let name = try RawSetting(text: name, origin: "--name").parse(SharedConfig.profileName)
            if let caPath, caPath.isEmpty || caPath.hasPrefix("~") || caPath != caPath.asOneLine.trimmed {
                throw CommandFailure(
                    "--ca-path takes a full path on one line, without '~', which AWS's tools do not expand")
            }
            let answer = try await options.connect().send(DescribeSignIn())
            guard let settings = answer.settings else {
                throw CommandFailure(
                    "sign-in is not enabled in \(answer.region); an operator runs 'conclave sign-in enable' on a node")
            }
            let endpoint = try RawSetting(text: settings.publicUrl, origin: "the public URL").parse(APIEndpoint.parse)
            let nodes = answer.endpoints.compactMap { try? APIEndpoint.parse($0) }
            let nodesLine = SharedConfig.nodeList(nodes, beside: endpoint).map { "\n\(SharedConfig.nodesKey) = \($0)" }
            let commonSettings = """
                region = \(answer.region)
                endpoint_url = \(endpoint.url)\(nodesLine ?? "")
                \(caPath.map { "ca_bundle = \($0)" } ?? "# If the cluster has its own CA: ca_bundle = /path/to/ca.pem")
                services = \(name)
                """
            let credentialProcess = helper == .aws ? "aws configure export-credentials" : "conclave agent credentials"
            var caOption = caPath.map { " --ca-bundle \($0.shellQuoted)" }
            // `login` refuses a fingerprint that does not verify the server.
            if let fingerprint = answer.caFingerprint, await !endpoint.hasCertificateOfOtherCA(than: fingerprint) {
                caOption = " --ca-fingerprint \(fingerprint)"
            }
            let loginCommand =
                "conclave login \(endpoint.url.contains("[") ? endpoint.url.shellQuoted : endpoint.url)\(caOption ?? "")"
                + (name == ClientSettingsSource.fallbackProfileName ? "" : " --profile \(name)")
            // The text starts with an empty line, since the file that it is appended to may lack a final newline.
            let text = """

                # With conclave, this command is the whole setup:
                #   \(loginCommand)

                # Otherwise, add this text to ~/.aws/config.
                # To sign in: \(helper.rawValue) login --profile \(name)
                [\(SharedConfig.section(ofProfile: name))]
                \(commonSettings)

                # For Terraform, and other clients that cannot renew a session themselves.
                [profile \(name)-tools]
                credential_process = \(credentialProcess) --profile \(name)
                \(commonSettings)

                # Without this section, Go programs send their tokens to AWS.
                \(SharedConfig.services(named: name, at: endpoint))
                """
            let jsonOutput = [
                "profile": name, "region": answer.region, "endpoint_url": endpoint.url, "config": text,
                "login_command": loginCommand,
            ]
            try CommandReport(jsonOutput, verbatim: ColouredText(text)).print(as: options.format)
        }
    }
}
