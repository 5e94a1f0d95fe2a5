internal import AWSClient
package import ArgumentParser
internal import CommandLine
internal import Crypto
internal import HTTPClient
internal import Keyring
internal import SecretReader

/// `conclave import`: migrates secrets from another store or from a file.
package struct ImportCommands: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "import", abstract: "Import secrets from AWS, Vault, Kubernetes or a file.",
        discussion: """
            Preview the import with --dry-run. A secret that the cluster has already is left alone, and named if its value differs. So the \
            same command can run again, and resumes where it was interrupted. The exit status is 0 when the cluster has all that the source has.

            Nothing of a file is stored while one of its lines is refused or in doubt, unless you give --force. The \
            exception is an empty value, which no secret can hold: the others are stored, and the exit status is 1.
            """,
        subcommands: [
            FromAWS.self, FromVault.self, FromKubernetes.self, FromEnvironment.self, FromJSON.self, FromYAML.self,
            FromProperties.self,
        ])

    package init() {}

    struct FromAWS: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "aws",
            abstract:
                "Import all secrets or parameters of an account and region, with versions, labels, tags and descriptions.",
            discussion: """
                Labelled versions keep their labels and IDs. The import skips tags that start with aws:, the \
                pending version of a rotation, and secrets that are scheduled for deletion.

                Resource policies and KMS keys cannot be imported, so a secret that has one is refused. First create it \
                in the cluster with its own policy and key, and without a value; or add --drop-protection.

                Example:
                  conclave import aws --from-endpoint-url https://secretsmanager.us-east-1.amazonaws.com --from-region us-east-1 --from-profile old --dry-run
                """)

        @Option(
            help:
                "The source: https://secretsmanager.REGION.amazonaws.com (ssm.REGION... with --parameters), or another cluster."
        )
        var fromEndpointUrl: String
        @Option(help: "Their region.")
        var fromRegion: String
        @Option(help: "Profile in ~/.aws/credentials, or of 'aws login', that may list and read the source's secrets.")
        var fromProfile: String
        @Option(help: "PEM file of the authorities to trust there. (default: those of the system)")
        var fromCaBundle: String?
        @Flag(help: "Also import versions without a label: the newest 50.")
        var history = false
        @Flag(help: "Import the parameters of Parameter Store instead of the secrets, always with their history.")
        var parameters = false
        @Flag(help: "Import a value even if it loses its resource policy or KMS key.")
        var dropProtection = false
        @OptionGroup var target: TargetOptions

        /// AWS has a separate host for each service, and the wrong one returns an error that does not explain the
        /// mistake.
        func validate() throws {
            guard fromEndpointUrl.contains(".amazonaws.com") else { return }
            if !parameters, fromEndpointUrl.hasPrefix("https://ssm.") {
                throw ValidationError("that source has parameters; add --parameters")
            }
            if parameters, fromEndpointUrl.hasPrefix("https://secretsmanager.") {
                throw ValidationError(
                    "that source has no parameters; give --from-endpoint-url https://ssm.REGION.amazonaws.com")
            }
        }

        func run() async throws {
            let endpoint = try RawSetting(text: fromEndpointUrl, origin: "--from-endpoint-url").parse(APIEndpoint.parse)
            let region = try RawSetting(text: fromRegion, origin: "--from-region").parse(ClientSettings.parseRegion)
            let identity = try ClientIdentity(
                ClientSettingsSource(flags: ["profile": fromProfile], variable: EnvironmentVariables.text))
            let settings = ClientSettings(
                endpoint: endpoint, region: region, caFile: fromCaBundle, identity: identity)
            let source = APIClient(
                settings, retryPolicy: .bulk, unknownCAAdvice: "give its authority with --from-ca-bundle")
            if parameters {
                return try await target.importAll(parameters: ParameterSource(source), dropsProtection: dropProtection)
            }
            try await target.importAll(AWSSource(source, includesHistory: history), dropsProtection: dropProtection)
        }
    }

    struct FromVault: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "vault", abstract: "Import the secrets of a KV engine (version 1 or 2) of Vault or OpenBao.",
            discussion: """
                The token is that of Vault's own program: VAULT_TOKEN, or the file ~/.vault-token.

                For a client certificate, set VAULT_CLIENT_CERT and VAULT_CLIENT_KEY. HTTPS_PROXY and NO_PROXY \
                apply; VAULT_SKIP_VERIFY does not. Keys whose current version is deleted or destroyed are skipped.

                Example:
                  conclave import vault --from-address https://vault.example.org:8200 --mount secret --dry-run
                """)

        @Option(help: "Where Vault is: https://HOST:PORT, with a path if it has one. (or VAULT_ADDR)")
        var fromAddress: String?
        @Option(
            help:
                "PEM file or folder of the authorities to trust there. (or VAULT_CACERT, VAULT_CAPATH; default: those of the system)"
        )
        var fromCaBundle: String?
        @Option(help: "Vault's namespace. (or VAULT_NAMESPACE)")
        var fromNamespace: String?
        @Option(help: "Where the engine is mounted.")
        var mount = "secret"
        @Option(
            help: "Import only this folder of the engine, or this secret.", transform: { NameSelection($0).folderText })
        var folder = ""
        @Flag(help: "Also import the versions before the current one: the newest 50.")
        var history = false
        @Option(help: "A prefix for the names in the cluster, like prod/.", transform: { NameSelection($0).folderText })
        var prefix = ""
        @Flag(help: "Accept a prefix that looks like a folder without its slash.")
        var force = false
        @OptionGroup var target: TargetOptions

        func validate() throws { try NameSelection(prefix).requireSecrets() }

        func run() async throws {
            guard
                let address = fromAddress.map({ RawSetting(text: $0, origin: "--from-address") })
                    ?? EnvironmentVariables.text("VAULT_ADDR").map({ RawSetting(text: $0, origin: "VAULT_ADDR") })
            else { throw CommandFailure("no Vault address: give --from-address, or VAULT_ADDR") }
            guard !address.text.trimmed.lowercased().hasPrefix("http://") else {
                throw CommandFailure(
                    "'\(address.text)' (\(address.origin)) is without TLS, over which no secret is read; give https://")
            }
            let vault = VaultClient(
                at: try address.parse(VaultAddress.parse),
                tls: try VaultClient.tls(caPath: fromCaBundle, variable: EnvironmentVariables.text),
                token: try Self.token(), namespace: fromNamespace ?? EnvironmentVariables.text("VAULT_NAMESPACE"))
            var doubts = Doubts()
            doubts.addIfSlashIsMissing(in: prefix)
            try doubts.refuse(unlessForced: force)
            try await target.importAll(
                VaultSource(
                    vault, mount: Self.normalizedPath(mount), folder: Self.normalizedPath(folder), prefix: prefix,
                    includesHistory: history)
            )
        }

        private static func token() throws -> String {
            if let token = EnvironmentVariables.text("VAULT_TOKEN") {
                return try RawSetting(text: token, origin: "VAULT_TOKEN").readToken()
            }
            guard let home = EnvironmentVariables.text("HOME"), PrivateFile.exists(home + "/.vault-token") else {
                throw CommandFailure("no token for Vault: set VAULT_TOKEN, or run 'vault login'")
            }
            let path = home + "/.vault-token"
            let text = try PrivateFile.readText(path).withUnsafeBytes { String(decoding: $0, as: UTF8.self) }
            return try RawSetting(text: text, origin: path).readToken()
        }

        /// Normalizes a path, which users write with or without surrounding slashes.
        private static func normalizedPath(_ text: String) -> String {
            text.split(separator: "/").joined(separator: "/")
        }
    }

    /// The options for importing from a file.
    struct FileOptions: ParsableArguments {
        @Argument(help: ArgumentHelp("The file, or '-' for standard input.", valueName: "file"))
        var path: String
        @Option(
            help: "The folder in the cluster, like dev/shop/, or '' for none. Needed unless the names have folders.",
            transform: { NameSelection($0).folderText })
        var prefix: String?
        @Option(help: .init("Store all values, also empty ones, in one JSON secret.", valueName: "name"))
        var secret: String?
        @Flag(help: "Leave out the values that have a placeholder or refer to another store.")
        var skipPlaceholders = false
        @Flag(help: "Import values that look encrypted, unchanged.")
        var allowEncrypted = false
        @Flag(help: "Store what is in doubt as it is, and import the other lines if some are refused.")
        var force = false

        func validate() throws { try NameSelection((prefix ?? "") + (secret ?? "")).requireSecrets() }
    }

    struct FromEnvironment: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "env",
            abstract: "Import the variables of a .env file, as a secret each or as one JSON secret.",
            discussion: """
                Tools read some lines differently. Such lines are refused, unless --dialect says which tool the file is for.

                Without a dialect, a reference like $DB_HOST is refused, text in single quotes stays literal, and a # \
                starts a comment only after white space. With one, references resolve only to earlier lines, and the last value of a name wins, \
                except with sops.

                Example:
                  conclave import env .env --prefix dev/shop/ --write-project-file
                """)

        @OptionGroup var file: FileOptions
        @Option(help: "Read the file as this tool does.")
        var dialect: EnvironmentDialect?
        @Flag(
            help: """
                Add the environment to .conclave.yaml in this directory, so that 'conclave run' needs no options. \
                Without --secret, a new environment gets the empty values in its 'env' map.
                """)
        var writeProjectFile = false
        @OptionGroup var target: TargetOptions

        func validate() throws {
            guard !writeProjectFile || file.secret != nil || file.prefix?.hasSuffix("/") == true else {
                throw ValidationError("--write-project-file needs a folder that ends with '/', like --prefix dev/shop/")
            }
        }

        func run() async throws {
            var variables: (entries: [EnvironmentReader.Entry], emptyNames: [String]) = ([], [])
            let content = try file.read(as: .env) { reader, text throws(InvalidValue) in
                let read = try reader.environment(
                    text, dialect: dialect, skipsEmpty: writeProjectFile && file.secret == nil)
                variables = (read.entries, read.emptyNames)
                return read.items
            }
            let prefix = file.prefix ?? ""
            let secretName = file.secret.map { prefix + $0 }
            var project: ProjectFileUpdate?
            if writeProjectFile {
                guard !content.items.isEmpty else {
                    throw ImportFile.refusal(
                        "has no variable to import, so \(ProjectFile.name) is not written; check the file", file.path)
                }
                project = try ProjectFileUpdate(
                    adding: secretName ?? prefix, as: secretName == nil ? .folders : .secrets,
                    emptyVariables: variables.emptyNames,
                    to: try ProjectFile.readOwned(at: ProjectFile.name, advice: "import without --write-project-file"))
            }
            let advice = RunAdvice(
                variables.entries, secret: secretName, prefix: prefix, arguments: CommandLine.arguments,
                project: project)
            try await target.importAll(
                content, isForced: file.force, runAdvice: advice, warnings: project?.warnings ?? [])
        }
    }

    struct FromJSON: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "json", abstract: "Import each member of a JSON object as a secret.",
            discussion: """
                A string is stored as it is. An object, a list or a number is stored as its JSON, except that \
                {"conclave:base64": "..."} stands for a binary value.

                Example:
                  conclave import json secrets.json --prefix dev/shop/ --dry-run
                """)

        @OptionGroup var file: FileOptions
        @OptionGroup var target: TargetOptions

        func run() async throws {
            let content = try file.read(as: .json) { reader, text throws(InvalidValue) in
                try reader.json(text)
            }
            try await target.importAll(content, isForced: file.force)
        }
    }
}

extension EnvironmentDialect: ExpressibleByArgument {}

extension RawSetting {
    /// Validates a token. The text is secret, so errors never quote it.
    fileprivate func readToken() throws(CommandFailure) -> String {
        let token = text.trimmed
        guard token.isVisibleASCII else { throw CommandFailure("\(origin) holds no token") }
        return token
    }
}
