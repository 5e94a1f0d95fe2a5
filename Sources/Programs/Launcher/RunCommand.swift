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
            Unless an option selects secrets, the project file .conclave.yaml does. \
            If a secret is missing or refused, the program does not start and the exit status is 125. Otherwise the status is the program's. \
            Whoever can write a secret can steer the program that gets it. A name or folder that begins with ssm: is one of Parameter Store, \
            like ssm:/prod/shop/.

            Example:
              conclave run -- npm start
              conclave run --environment staging --mask -- ./deploy
              conclave run --prefix prod/shop/ --restart -- ./app
            """)

    /// The status that env(1) and `docker run` use to distinguish their own failures from the program's.
    static let failureStatus: CInt = 125

    @OptionGroup var secrets: SelectionOptions

    @Flag(
        help:
            "Replace secrets in the program's standard output and standard error with ***. Plain settings stay, and so does a secret that is cut short or in Base64."
    )
    var mask = false

    @Flag(
        help:
            "Let the program inherit the variables with the cluster's address and your credentials, or the job's token."
    )
    var keepCredentials = false

    @Flag(help: "Restart the program when one of its secrets changes.")
    var restart = false

    @Option(help: .init("The signal that stops the program for a restart. (default: TERM)", valueName: "signal"))
    var restartSignal: String?

    @Option(help: .init("How long writes must pause before a restart. (default: 2)", valueName: "seconds"))
    var restartDelaySeconds: String?

    @Option(
        help: .init(
            "Delay each restart by a random time up to this, like 5m, to spread a fleet's.", valueName: "duration"))
    var restartJitter: String?

    @Flag(help: "Do not signal a shell's children, for a script that stops them in its own order.")
    var signalMainOnly = false

    @Option(
        help: .init(
            "How long the program's processes have to exit before they get SIGKILL. (default: 30; 3600 for a worker with jobs)",
            valueName: "seconds"
        ))
    var shutdownGraceSeconds: String?

    @Option(
        help: .init("How often --restart polls a cluster that cannot push changes. (default: 60)", valueName: "seconds")
    )
    var refreshSeconds: String?

    @Option(help: "This command's own messages on standard error: text or json.")
    var format = OutputFormat.text

    @Flag(help: "Print only warnings and errors.")
    var quiet = false

    @OptionGroup(title: "The cluster, and who calls it (default: the AWS_... variables)") var identity: IdentityOptions

    @Argument(parsing: .postTerminator, help: "The program and its arguments, after '--'.", completion: .file())
    var program: [String] = []

    package init() {}

    /// Records what the program must inherit unchanged. Call it before this process changes its signals, umask or
    /// limits.
    ///
    /// - Returns: Whether the command that will run starts a user's program.
    package static func saveInitialProcessState() -> Bool {
        linux_remember_start()
        return [_commandName, WithCommand._commandName].contains(CommandLine.arguments.dropFirst().first)
    }

    package func run() async throws {
        guard !program.isEmpty else {
            throw ValidationError("name the program after '--', like: conclave run --prefix dev/shop/ -- ./app")
        }
        guard restart || (restartSignal ?? restartDelaySeconds ?? refreshSeconds) == nil else {
            throw ValidationError(
                "--restart-signal, --restart-delay-seconds and --refresh-seconds apply only with --restart")
        }
        guard restart || restartJitter == nil else {
            throw ValidationError("--restart-jitter applies only with --restart")
        }
        linux_remember_descriptors()
        let level: Logger.Level = quiet ? .warning : .notice
        let logger = Logger(label: "conclave") { _ -> any LogHandler in
            format == .json ? JSONLogHandler(logLevel: level) : TextLogHandler(logLevel: level)
        }
        do { try await launch(logger) } catch {
            logger.error("\(error)")
            throw ExitCode((error as? UserProgram.Failure)?.status ?? Self.failureStatus)
        }
    }

    private func launch(_ logger: Logger) async throws {
        let (selection, rules, handling) = try secrets.resolve(logger: logger)
        let flags = [
            "restart-signal": restartSignal, "shutdown-grace-seconds": shutdownGraceSeconds,
            "refresh-seconds": refreshSeconds, "restart-delay-seconds": restartDelaySeconds,
        ]
        let options = SettingsSource(flags: flags.compactMapValues { $0 })
        let graceSeconds = try options.read("shutdown-grace-seconds", SettingParser.seconds(in: 1...86_400))
        var settings = Supervisor.Settings(
            stopSignal: try options.read("restart-signal", SettingParser.signal) ?? SIGTERM,
            gracePeriod: .seconds(graceSeconds ?? 30),
            workerGracePeriod: .seconds(graceSeconds.map { Int64($0) } ?? RunLimits.workerGraceSeconds),
            signalsMainOnly: signalMainOnly, masksOutput: mask)
        let restartDelay = Duration.seconds(
            try options.read("restart-delay-seconds", SettingParser.seconds(in: 0...3_600)) ?? 2)
        let jitter = Duration.seconds(
            try restartJitter.map {
                try DurationText.seconds($0, option: "--restart-jitter", max: RunLimits.jitterSecondsMax)
            } ?? 0)
        let pollInterval = Duration.seconds(
            try options.read("refresh-seconds", SettingParser.seconds(in: 1...86_400)) ?? 60)
        let source = try identity.settingsSource()
        let client = try APIClient(source, followsDNS: true)
        // Process 1 would lose a SIGTERM that arrives while the connection's variables are checked.
        let earlySignals = getpid() == 1 ? try CaughtSignals() : nil
        // --keep-credentials overrides the project file, since the cluster's key is of no use at another endpoint.
        let connection = try await ConnectionVariables(
            client, source: source,
            handling: secrets.connectionVariables ?? (keepCredentials ? .keep : handling ?? .drop),
            keepsCredentials: keepCredentials)
        let program = UserProgram(program, hiding: connection.hiddenNames)
        let holderClient = Holder.client(client.settings)
        let holder = Holder(client: holderClient, program: program.commandLine[0])
        let followsAtOnce = restart && jitter == .zero && restartDelay <= Holder.promptDelayMax
        holder.setFollowsAtOnce(followsAtOnce)
        settings.onUse = { holder.hold($0.logins.versions.union($1.logins.versions)) }
        settings.onExit = holder.release
        let detachHolder: @Sendable (SecretVariables, ProgramMark?) -> Void = { variables, mark in
            do { try DetachedHolder.start(for: program, marked: mark, with: variables, client: holderClient) } catch {
                logger.warning(
                    "cannot start the process that holds the program's database login: \(error); run it in the foreground with --restart, or a rotation may lock it out"
                )
            }
        }
        settings.onDaemon = detachHolder
        let fetcher = VariableFetcher(
            selection: selection, program: program, rules: rules, connectionVariables: connection, client: client,
            holderClient: holderClient)

        // As process 1, most programs would ignore SIGTERM and not reap orphans. This process would do the same while
        // it fetches, so the supervisor starts before the fetch.
        let supervisor =
            restart || mask || getpid() == 1
            ? Supervisor(program, signals: try earlySignals ?? CaughtSignals(), settings: settings, logger: logger)
            : nil
        let variables = try await fetcher.fetch(replacing: nil)
        for warning in variables.warnings { logger.warning("\(warning)") }
        if !variables.layeredNames.isEmpty {
            logger.notice(
                "several sources set \(variables.layeredNames.sorted().joined(separator: ", ")); the last one wins")
        }
        guard let supervisor else {
            let mark = variables.logins.versions.isEmpty ? nil : ProgramMark()
            // The holder starts first, so it keeps the mark of an outer `run`, whose hold then lasts as long as its own.
            detachHolder(variables, mark)
            mark?.apply()
            throw program.replaceProcess(with: variables)
        }
        supervisor.setVariables(variables)

        // From here on, the supervisor is what exits the process.
        while !restart || selection.hasOnlyLiterals { try await Task.sleep(for: .seconds(86_400)) }
        let watcher = SecretWatcher(selection.watchTargets, client: client, pollInterval: pollInterval, logger: logger)
        var refresher = VariableRefresher(
            fetcher: fetcher, supervisor: supervisor, logger: logger, restartDelay: restartDelay, jitter: jitter,
            current: variables)
        await refresher.run(following: watcher) { holder.setFollowsAtOnce(followsAtOnce && $0) }
    }
}
