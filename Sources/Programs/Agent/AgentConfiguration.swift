internal import AWSClient
internal import AgentConfig
internal import CommandLine
internal import Crypto
internal import Glibc
internal import HTTPClient
internal import Logging

/// The agent's complete configuration, and the checks on the files that it names.
struct AgentConfiguration: Sendable {
    let client: APIClient
    private(set) var agentSettings: AgentSettings
    private let file: AgentConfigFile?
    private let flags: [String: String]
    private let fileFlags: FileFlags

    var settings: ClientSettings { client.settings }

    init(_ source: ClientSettingsSource, files: FileFlags, previousFiles: [ManagedFile] = []) throws(CommandFailure) {
        client = try APIClient(source, followsDNS: true)
        agentSettings = try AgentSettings(source, flags: files, previousFiles: previousFiles)
        for reference in agentSettings.files.flatMap(\.references) {
            try client.settings.requireEndpoint(of: reference.source.kind == .secret ? .secretsManager : .ssm)
        }
        if agentSettings.listener != nil, case .external(.container) = client.settings.identity {
            throw CommandFailure(
                "an agent that serves credentials cannot take its own from AWS_CONTAINER_CREDENTIALS_FULL_URI, "
                    + "which may name itself; give it a key or a token, or --listen none")
        }
        file = source.file
        flags = source.flags
        fileFlags = files
    }

    /// Reloads the configuration file and the templates. Settings that require a restart keep their current values.
    ///
    /// - Throws: The same errors as at startup, for unusable settings and paths.
    func reloaded(logger: Logger) throws -> AgentConfiguration {
        let path = (file?.path).flatMap { Self.canBeReadAgain($0) ? $0 : nil }
        guard path != nil || !agentSettings.templatePaths.isEmpty else { return self }
        let source = ClientSettingsSource(
            flags: flags, variable: EnvironmentVariables.text,
            file: try path.map { try AgentConfigFile(path: $0) } ?? file,
            appToken: AppToken.fromEnvironment())
        var newConfiguration = try AgentConfiguration(source, files: fileFlags, previousFiles: agentSettings.files)
        let needsRestart =
            newConfiguration.agentSettings.listener != agentSettings.listener
            || newConfiguration.agentSettings.logLevel != agentSettings.logLevel
        newConfiguration.agentSettings.listener = agentSettings.listener
        newConfiguration.agentSettings.logLevel = agentSettings.logLevel
        try newConfiguration.checkPaths(logger: logger)
        newConfiguration.logUnusableTemplates(to: logger)
        if needsRestart {
            logger.warning("a change of listen, token-file, token-owner or log-level takes effect at the next start")
        }
        logger.notice("read the configuration again", metadata: path.map { ["file": "\($0)"] })
        return newConfiguration
    }

    func logUnusableTemplates(to logger: Logger) {
        for (spec, failure) in agentSettings.unusableTemplates {
            logger.error(
                "cannot use a template; correct it and send SIGHUP",
                metadata: ["template": "\(spec.template)", "path": "\(spec.path)", "reason": "\(failure)"])
        }
    }

    /// False for standard input and pipes, which cannot be read a second time.
    private static func canBeReadAgain(_ path: String) -> Bool {
        var status = stat()
        return path != "/dev/stdin" && (stat(path, &status) != 0 || status.st_mode & S_IFMT == S_IFREG)
    }

    /// Rejects paths that the agent must not write to. A missing directory is tolerated, since it may appear later;
    /// each refresh reports it.
    func checkPaths(logger: Logger) throws(ClientFailure) {
        let conflicts = self.conflicts
        for (file, _) in writtenFiles {
            do throws(ClientFailure) { _ = try file.locate() } catch { if !error.isRetryable { throw error } }
            try conflicts.check(file)
        }
        for setting in file?.emptySettings ?? [] {
            logger.warning("an empty setting counts as unset", metadata: ["setting": "\(setting)"])
        }
        if let file, file.isEmpty {
            logger.warning("the configuration file has no settings", metadata: ["file": "\(file.path)"])
        }
    }

    /// Where the agent puts an application token's CAs, since an SDK needs them as a file. Nil if there is no need.
    var exportedCAFile: OutputFile? {
        guard let listener = agentSettings.listener, !settings.tokenCAs.isEmpty else { return nil }
        return OutputFile(path: listener.tokenFile + ".ca.pem", mode: 0o444, owner: nil)
    }

    /// Inspects the file system on every access.
    var conflicts: FileConflicts { FileConflicts(writtenFiles: writtenFiles, read: readFiles) }

    private var writtenFiles: [(file: OutputFile, use: String)] {
        var files: [(file: OutputFile, use: String)] = agentSettings.files.map { ($0.file, $0.usageDescription) }
        if let listener = agentSettings.listener { files.append((listener.token, "the token file")) }
        if let exportedCAFile { files.append((exportedCAFile, "the CA file for the application")) }
        return files
    }

    private var readFiles: [(path: String, use: String)] {
        var files: [(path: String, use: String)] = [("/proc/self/exe", "the agent's program")]
        if let file { files.append((file.path, "the configuration file")) }
        if let path = agentSettings.reload.pidFile { files.append((path, "the pid file")) }
        return files + agentSettings.templatePaths.map { ($0, "a template") } + settings.files
    }
}

extension ClientSettings {
    /// The files that a client with these settings reads, each with a description of its purpose.
    var files: [(path: String, use: String)] {
        var files: [(path: String, use: String)] = []
        if let path = caFile { files.append((path, "the CA bundle")) }
        switch identity.root {
        case .webIdentity(let path): files.append((path, "the web identity token file"))
        case .profile(_, let path): files.append((path, "the credentials file"))
        case .configProfile(_, let path): files.append((path, "AWS's configuration file"))
        case .login(let profile):
            files.append((profile.configFile, "AWS's configuration file"))
            if let cache = profile.cache { files.append((cache.path, "the cache of the session")) }
        case .appToken(let token): if let path = token.file { files.append((path, "the application token's file")) }
        case .environmentVariables, .external, .job, .role: break
        }
        return files
    }
}
