internal import AWSClient
internal import CommandLine
internal import Logging
internal import Processes

/// Runs the agent from startup to shutdown.
struct AgentProcess {
    let initial: AgentConfiguration
    /// `--once`.
    let isSingleRun: Bool

    func run() async throws {
        let level = initial.agentSettings.logLevel
        let logger = Logger(label: "conclave.agent") { _ in JSONLogHandler(logLevel: level) }
        let unknownNames = ClientSettingsSource.unknownVariables(among: EnvironmentVariables.names).map {
            Logger.MetadataValue.string($0)
        }
        if !unknownNames.isEmpty {
            logger.warning(
                "environment variables that are no settings are ignored", metadata: ["variables": .array(unknownNames)])
        }
        try initial.check(logger: logger)
        if isSingleRun { return try await SingleRun(configuration: initial, logger: logger).run() }
        let process = ProcessEvents()
        let served = ServedCredentials()
        var server: CredentialsServer?
        if let listener = initial.agentSettings.listener {
            let started = try await CredentialsServer.start(listener, served: served, logger: logger)
            server = started
            FileHandles.print(
                ApplicationExports(settings: initial.settings, url: started.url, tokenFile: listener.tokenFile).text)
            logger.notice(
                "giving out credentials", metadata: ["url": "\(started.url)", "token_file": "\(listener.tokenFile)"])
        }
        var configuration = initial
        var files = FileUpdater()
        while !process.isStopping {
            let work = AgentLoop(configuration, served: served, files: files, logger: logger)
            files = await withTaskGroup(of: FileUpdater.self) { [files] group in
                group.addTask {
                    var running = work
                    return await running.run()
                }
                // SIGHUP restarts the loop, which fetches new credentials and rereads every secret.
                for await event in process.events where event != .hour { break }
                group.cancelAll()
                return await group.next() ?? files
            }
            if !process.isStopping { configuration = reread(configuration, served: served, logger: logger) }
        }
        await server?.close()
        logger.notice("stopped")
    }

    /// Reloads the configuration. On an error it keeps the old one, so that a mistake in the file does not cut off a
    /// running application's credentials.
    private func reread(_ old: AgentConfiguration, served: ServedCredentials, logger: Logger) -> AgentConfiguration {
        do {
            let new = try old.reread(logger: logger)
            if new.settings.roleARN != old.settings.roleARN || new.settings.identity != old.settings.identity {
                served.clear()
            }
            return new
        } catch {
            logger.error("cannot use the changed configuration; keeping the old one", metadata: ["reason": "\(error)"])
            return old
        }
    }
}

/// The shell `export` lines for the environment variables that the application needs.
struct ApplicationExports {
    let settings: ClientSettings
    let url: String
    let tokenFile: String

    var text: String {
        var variables = [
            ("AWS_CONTAINER_CREDENTIALS_FULL_URI", url), ("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", tokenFile),
            ("AWS_ENDPOINT_URL", settings.endpoint.url), ("AWS_REGION", settings.region),
            ("AWS_DEFAULT_REGION", settings.region),
        ]
        if let file = settings.authoritiesFile { variables.append(("AWS_CA_BUNDLE", file)) }
        return variables.map { "export \($0)=\($1.shellQuoted)\n" }.joined()
    }
}
