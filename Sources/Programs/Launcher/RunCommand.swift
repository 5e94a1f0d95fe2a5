internal import AWSClient
package import ArgumentParser
internal import CLinux
internal import CommandLine
internal import Glibc
internal import Logging
internal import Processes
internal import SecretReader

/// `conclave run`: starts a program with secrets in its environment.
package struct RunCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "run", abstract: "Start a program with secrets and parameters in its environment.",
        usage: "conclave run [<options>] -- <program> [<argument> ...]",
        discussion: """
            If a secret is missing or refused, the program does not start and the exit status is 125. Otherwise the status is the program's. \
            Whoever can write a secret can steer the program that gets it. A name or folder that begins with ssm: is one of Parameter Store, \
            like ssm:/prod/app/.

            Example:
              conclave run --env DB_PASSWORD=prod/db#password --restart -- ./app
            """)

    /// The status that env(1) and `docker run` use to distinguish their own failures from the program's.
    private static let failureStatus: CInt = 125

    @Option(
        help: .init(
            "Set one variable to NAME, NAME#member, NAME#outer.inner, or ARN:json-key:version-stage:version-id. Can be repeated.",
            valueName: "var=reference"),
        completion: .secretAssignment)
    var env: [String] = []

    @Option(
        help: .init("File with one VAR=REFERENCE on each line. Can be repeated.", valueName: "file"),
        completion: .file())
    var envFile: [String] = []

    @Option(
        help: .init(
            "Set a variable for each member of a JSON secret. Can be repeated; a later --secret or --prefix wins.",
            valueName: "name"),
        completion: .secretName)
    var secret: [String] = []

    @Option(
        help: .init(
            "Set a variable for each secret in a folder, like prod/app/. Can be repeated.", valueName: "folder"),
        completion: .secretName)
    var prefix: [String] = []

    @Option(help: "Whether --secret and --prefix turn names into upper case, or keep them. (default: upper)")
    var names: VariableRules.Names?

    @Option(help: "Whether a member that is null becomes the text 'null', or is omitted. (default: text)")
    var nulls: VariableRules.Nulls?

    @Flag(help: "Let --secret and --prefix replace inherited variables, except protected ones.")
    var override = false

    @Option(
        help: .init(
            "Whether the program inherits the AWS_ENDPOINT_URL and AWS_CA_BUNDLE of the cluster. (default: keep)",
            valueName: "handling"))
    var connectionVariables: ConnectionVariables.Handling?

    @Flag(help: "Let the program inherit the variables with your AWS credentials.")
    var keepCredentials = false

    @Flag(help: "Restart the program when one of its secrets changes.")
    var restart = false

    @Option(help: .init("The signal that stops the program for a restart. (default: TERM)", valueName: "signal"))
    var restartSignal: String?

    @Option(help: .init("How long writes must pause before a restart. (default: 2)", valueName: "seconds"))
    var restartDelaySeconds: String?

    @Flag(help: "Signal only the program's main process, for a program that stops its own workers.")
    var signalMainOnly = false

    @Option(
        help: .init(
            "How long the program's processes have to exit before they get SIGKILL. (default: 30)", valueName: "seconds"
        ))
    var shutdownGraceSeconds: String?

    @Option(
        help: .init("How often --restart polls a cluster that cannot push changes. (default: 60)", valueName: "seconds")
    )
    var refreshSeconds: String?

    @Option(help: "This command's own messages on standard error: text or json.")
    var format = OutputFormat.text

    @OptionGroup(title: "The cluster, and who calls it (default: the AWS_... variables)") var identity: IdentityOptions

    @Argument(parsing: .postTerminator, help: "The program and its arguments, after '--'.", completion: .file())
    var program: [String] = []

    package init() {}

    /// Records what the program must inherit unchanged. Call it before this process changes its signals, umask or
    /// limits.
    ///
    /// - Returns: Whether this command is the one that will run.
    package static func saveInitialProcessState() -> Bool {
        linux_remember_start()
        return CommandLine.arguments.dropFirst().first == configuration.commandName
    }

    package func run() async throws {
        guard !program.isEmpty else {
            throw ValidationError("name the program after '--', like: conclave run --secret prod/db -- ./app")
        }
        guard restart || (restartSignal ?? restartDelaySeconds ?? refreshSeconds) == nil else {
            throw ValidationError(
                "--restart-signal, --restart-delay-seconds and --refresh-seconds apply only with --restart")
        }
        linux_remember_descriptors()
        let logger = Logger(label: "conclave") { _ -> any LogHandler in
            format == .json ? JSONLogHandler(logLevel: .notice) : TextLogHandler()
        }
        do { try await launch(logger) } catch {
            logger.error("\(error)")
            throw ExitCode((error as? UserProgram.Failure)?.status ?? Self.failureStatus)
        }
    }

    private func launch(_ logger: Logger) async throws {
        let selection = try SecretSelection(
            env: env, files: try envFile.map { ($0, try TextFile.read($0)) },
            groups: SecretSelection.groupOptions(secrets: secret, prefixes: prefix, orderedAsIn: CommandLine.arguments))
        let flags = [
            "restart-signal": restartSignal, "shutdown-grace-seconds": shutdownGraceSeconds,
            "refresh-seconds": refreshSeconds, "restart-delay-seconds": restartDelaySeconds,
        ]
        let options = SettingsSource(flags: flags.compactMapValues { $0 })
        let settings = Supervisor.Settings(
            stopSignal: try options.read("restart-signal", SettingParser.signal) ?? SIGTERM,
            gracePeriod: .seconds(
                try options.read("shutdown-grace-seconds", SettingParser.seconds(in: 1...86_400)) ?? 30),
            signalsMainOnly: signalMainOnly)
        let restartDelay = Duration.seconds(
            try options.read("restart-delay-seconds", SettingParser.seconds(in: 0...3_600)) ?? 2)
        let pollInterval = Duration.seconds(
            try options.read("refresh-seconds", SettingParser.seconds(in: 1...86_400)) ?? 60)
        let source = try identity.settingsSource()
        let client = try APIClient(source)
        let connection = ConnectionVariables(
            nodes: client.settings.endpoints(for: "secretsmanager"), caFile: client.settings.caFile,
            handling: connectionVariables)
        let credentials = EnvironmentVariables.credentialNames.union(client.settings.identity.fileVariables)
        let program = UserProgram(program, hiding: connection.hiddenNames.union(keepCredentials ? [] : credentials))
        let fetcher = VariableFetcher(
            selection: selection, program: program,
            rules: VariableRules(names: names, nulls: nulls, overridesInherited: override),
            connectionVariables: connection, client: client)

        // As process 1, most programs would ignore SIGTERM and not reap orphans. This process would do the same while
        // it fetches, so the supervisor starts before the fetch.
        let supervisor = restart || getpid() == 1 ? try Supervisor(program, settings: settings, logger: logger) : nil
        let variables = try await fetcher.fetch(replacing: nil)
        for warning in variables.warnings { logger.warning("\(warning)") }
        guard let supervisor else { throw program.replaceProcess(with: variables) }
        supervisor.setVariables(variables)

        // From here on, the supervisor is what exits the process.
        while !restart { try await Task.sleep(for: .seconds(86_400)) }
        let watcher = SecretWatcher(selection.watchTargets, client: client, pollInterval: pollInterval, logger: logger)
        var refresher = VariableRefresher(
            fetcher: fetcher, supervisor: supervisor, logger: logger, restartDelay: restartDelay, current: variables)
        await refresher.run(following: watcher)
    }
}
