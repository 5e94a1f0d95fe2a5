internal import AWSClient
internal import AgentConfig
package import ArgumentParser
internal import CommandLine
internal import Crypto
internal import Glibc
internal import HTTPClient
internal import NIOCore
internal import TLS

/// `conclave agent`: provides a local application with a role's credentials, so that the application's configuration
/// needs no access key.
package struct AgentCommands: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "agent",
        abstract: "Give an application on this machine credentials, and keep secrets in files for it.",
        discussion: """
            Every setting is a flag, an environment variable and a key of the YAML file given by --config; the flag wins over the variable, the \
            variable over the file. Settings that AWS's tools also have use their variables: --role-arn is AWS_ROLE_ARN. The others begin with \
            CONCLAVE_AGENT_. Without a subcommand, the agent runs; see 'conclave help agent run'.

            Example:
              conclave agent --secret shop/db=/run/shop/db.json --listen none
            """,
        subcommands: [Run.self, Credentials.self, Ready.self], defaultSubcommand: Run.self)

    package init() {}

    struct Run: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "run",
            abstract:
                "Run until SIGTERM or SIGINT. SIGHUP reads the configuration file and the templates again, and renews everything at once.",
            discussion: "Example:\n  conclave agent run --secret shop/db=/run/shop/db.json --listen none")
        @OptionGroup var identity: IdentityOptions

        @Option(
            help:
                "Loopback address and port of the credentials endpoint, or 'none'; port 0 lets the system choose. (default: 127.0.0.1:8445)"
        )
        var listen: String?

        @Option(
            help:
                "Where to put the endpoint's authorization token. (default: conclave-agent.token in RUNTIME_DIRECTORY or XDG_RUNTIME_DIR)"
        )
        var tokenFile: String?

        @Option(help: "USER or USER:GROUP who may read the token file. (default: the agent's user)")
        var tokenOwner: String?

        @Option(
            help:
                "A secret to keep in a file: NAME=PATH, NAME#member=PATH for a member of its JSON, or ssm:NAME=PATH. Can be repeated."
        )
        var secret: [String] = []

        @Option(
            help:
                "A template whose result to keep in a file: TEMPLATE=PATH; see 'conclave help render'. Can be repeated."
        )
        var template: [String] = []

        @Flag(
            help:
                "Write the files and exit, without serving credentials. Writes none and exits with 1 if a secret is missing or refused, or would break its template."
        )
        var once = false

        @Option(
            help: "Seconds between two polls of the secrets. (default: 60, or 900 while the cluster pushes changes)")
        var refreshSeconds: String?

        @Option(help: "File with the id of a process that is signalled after a change of a file.")
        var reloadPidFile: String?

        @Option(help: "The signal. (default: HUP)")
        var reloadSignal: String?

        @Option(help: "Command for /bin/sh that runs after a change of a file.")
        var reloadCommand: String?

        @Option(help: "trace, debug, info, notice, warning, error or critical. (default: info)")
        var logLevel: String?

        func validate() throws {
            if once, listen ?? "none" != "none" {
                throw ValidationError("--once serves no credentials; remove --listen.")
            }
        }

        func run() async throws {
            let source = try identity.settingsSource(extraFlags: [
                "listen": once ? "none" : listen, "token-file": tokenFile, "token-owner": tokenOwner,
                "refresh-seconds": refreshSeconds,
                "reload-pid-file": reloadPidFile, "reload-signal": reloadSignal, "reload-command": reloadCommand,
                "log-level": logLevel,
            ])
            if once, secret.isEmpty, template.isEmpty,
                source.file.map({ $0.secrets.isEmpty && $0.templates.isEmpty }) ?? true
            {
                throw source.missingSettingError("file to write", advice: "give --secret or --template")
            }
            try IgnoredSettings.refuseVariables(among: EnvironmentVariables.names.filter { source.variable($0) != nil })
            let configuration = try AgentConfiguration(source, files: FileFlags(secrets: secret, templates: template))
            try IgnoredSettings.refuseFlags(in: source, settings: configuration.agentSettings, isSingleRun: once)
            try await AgentProcess(initialConfiguration: configuration, isSingleRun: once).run()
        }
    }

    struct Credentials: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "credentials",
            abstract: "Print credentials once, as 'credential_process' of AWS's configuration file wants them.",
            discussion: "Example:\n  conclave agent credentials --config /etc/conclave/agent.yaml")
        @OptionGroup var identity: IdentityOptions

        func run() async throws {
            let client = try APIClient(try identity.settingsSource())
            let credentials = try await RetryPolicy.credentials.run { () async throws(ClientFailure) in
                try await client.fetchCredentials()
            }
            let text = credentials.processJSON
            defer { text.wipe() }
            try FileHandles.printCredential(SecretBytes("", SecretBytes(copying: text.readableBytesSpan), "\n"))
        }
    }

    struct Ready: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "ready",
            abstract:
                "Exit with status 0 if the agent has written these files, else with 1: a startup probe for an image without a shell.",
            discussion: "Example:\n  conclave agent ready /run/shop/db.json")

        @Argument(help: "The files of secrets, or the token file.")
        var files: [String]

        func run() throws {
            for path in files {
                var status = stat()
                guard stat(path, &status) == 0 else {
                    throw ClientFailure("'\(path)' is not ready: \(String(cString: strerror(errno)))")
                }
                guard status.st_mode & S_IFMT == S_IFREG, status.st_size > 0 else {
                    throw ClientFailure("'\(path)' is not ready: it is empty, or no regular file")
                }
            }
        }
    }
}
