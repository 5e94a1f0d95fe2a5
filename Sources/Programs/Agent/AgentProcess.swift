internal import AWSClient
internal import CommandLine
internal import Crypto
internal import HTTPClient
internal import Logging
internal import Processes

/// Runs the agent from startup to shutdown.
struct AgentProcess {
    let initialConfiguration: AgentConfiguration
    /// Whether `--once` was given: the agent writes the files and exits.
    let isSingleRun: Bool

    func run() async throws {
        let level = initialConfiguration.agentSettings.logLevel
        let logger = Logger(label: "conclave.agent") { _ in JSONLogHandler(logLevel: level) }
        let unknownNames = IgnoredSettings.unknownVariables(among: EnvironmentVariables.names)
        if !unknownNames.isEmpty {
            logger.warning(
                "environment variables that are not settings are ignored",
                metadata: ["variables": .array(unknownNames.map { .string($0) })])
        }
        try initialConfiguration.checkPaths(logger: logger)
        // A single run writes all files or none.
        if isSingleRun, let unusable = initialConfiguration.agentSettings.unusableTemplates.first {
            throw unusable.failure
        }
        initialConfiguration.logUnusableTemplates(to: logger)
        if isSingleRun { return try await SingleRun(configuration: initialConfiguration, logger: logger).run() }
        let process = ProcessEvents()
        let servedCredentials = ServedCredentials()
        var server: CredentialsServer?
        if let listener = initialConfiguration.agentSettings.listener {
            let settings = initialConfiguration.settings
            let caFile = initialConfiguration.exportedCAFile
            if let caFile, let bundle = settings.tokenCABundle() {
                try caFile.write(SecretBytes(utf8: bundle), at: try caFile.locate())
            }
            let startedServer = try await CredentialsServer.start(listener, served: servedCredentials, logger: logger)
            server = startedServer
            FileHandles.print(
                ApplicationExports(
                    settings: settings, url: startedServer.url, tokenFile: listener.tokenFile,
                    caFile: caFile?.path ?? settings.caFile
                ).text)
            logger.notice(
                "giving out credentials",
                metadata: ["url": "\(startedServer.url)", "token_file": "\(listener.tokenFile)"])
        }
        var configuration = initialConfiguration
        var fileUpdater = FileUpdater()
        let holds = FileHolds(configuration.settings)
        let systemd = SystemdNotifier(logger: logger)
        while !process.isStopping {
            let agentLoop = AgentLoop(
                configuration, servedCredentials: servedCredentials, fileUpdater: fileUpdater, holds: holds,
                systemd: systemd,
                logger: logger)
            fileUpdater = await withTaskGroup(of: FileUpdater.self) { [fileUpdater] group in
                group.addTask {
                    var runningLoop = agentLoop
                    return await runningLoop.run()
                }
                // SIGHUP restarts the loop, which fetches new credentials and rereads every secret.
                for await _ in process.events { break }
                group.cancelAll()
                return await group.next() ?? fileUpdater
            }
            if !process.isStopping {
                configuration = reloadConfiguration(configuration, served: servedCredentials, logger: logger)
            }
        }
        await server?.close()
        logger.notice("stopped")
    }

    /// Reloads the configuration. On an error it keeps the old one, so that a mistake in the file does not cut off a
    /// running application's credentials.
    private func reloadConfiguration(_ oldConfiguration: AgentConfiguration, served: ServedCredentials, logger: Logger)
        -> AgentConfiguration
    {
        do {
            let newConfiguration = try oldConfiguration.reloaded(logger: logger)
            if newConfiguration.settings.roleARN != oldConfiguration.settings.roleARN
                || newConfiguration.settings.identity != oldConfiguration.settings.identity
            {
                served.clear()
            }
            return newConfiguration
        } catch {
            logger.error("cannot use the changed configuration; keeping the old one", metadata: ["reason": "\(error)"])
            return oldConfiguration
        }
    }
}

/// The shell `export` lines for the environment variables that the application needs.
struct ApplicationExports {
    let settings: ClientSettings
    let url: String
    let tokenFile: String
    let caFile: String?

    var text: String {
        var variables = [
            ("AWS_CONTAINER_CREDENTIALS_FULL_URI", url), ("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", tokenFile),
            ("AWS_ENDPOINT_URL", settings.endpoint.url), ("AWS_REGION", settings.region),
            ("AWS_DEFAULT_REGION", settings.region),
        ]
        if let caFile { variables.append(("AWS_CA_BUNDLE", caFile)) }
        return variables.map { "export \($0)=\($1.shellQuoted)\n" }.joined()
    }
}
