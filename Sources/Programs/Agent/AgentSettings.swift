internal import AWSClient
internal import AgentConfig
internal import CommandLine
internal import Glibc
internal import Logging
internal import Processes

/// The `--secret` and `--template` flags.
struct FileFlags: Sendable {
    var secrets: [String] = []
    var templates: [String] = []
}

/// The settings for what the agent does with its credentials: serve them, maintain files, and reload the application.
struct AgentSettings: Sendable {
    /// `listen`: loopback address and port of the credentials endpoint; `none` for no endpoint. Port 0 lets the system
    /// choose.
    var listener: CredentialsListener?
    /// The files to maintain, from `--secret` and `--template`, and from `secrets` and `templates` in the configuration
    /// file.
    var files: [ManagedFile]
    /// The templates that cannot be read or parsed. ``files`` has their last usable versions, if any.
    private(set) var unusableTemplates: [(spec: TemplateFileSpec, failure: CommandFailure)] = []
    /// `refresh-seconds`: how often the secrets are polled, even while the cluster pushes changes.
    var refreshSeconds: Int?
    /// `reload-pid-file`, `reload-signal`, `reload-command`: how the application is notified of new values.
    var reload: ReloadAction
    /// `log-level`. Default info.
    var logLevel = Logger.Level.info

    /// Parses the settings, and reads the template files that they name.
    ///
    /// - Parameter previousFiles: The files before a reload.
    /// - Throws: ``CommandFailure`` for an unusable setting, or if unusable templates leave no file to maintain.
    init(_ source: ClientSettingsSource, flags: FileFlags, previousFiles: [ManagedFile] = []) throws(CommandFailure) {
        listener = try CredentialsListener(source)
        var secrets = source.file?.secrets ?? []
        var templates = source.file?.templates ?? []
        for text in flags.secrets {
            secrets.append(try RawSetting(text: text, origin: "--secret").parse(SecretFileSpec.parse))
        }
        for text in flags.templates {
            templates.append(try RawSetting(text: text, origin: "--template").parse(TemplateFileSpec.parse))
        }
        files = secrets.map { ManagedFile($0) }
        for template in templates {
            do throws(CommandFailure) { files.append(try ManagedFile(template)) } catch {
                unusableTemplates.append((template, error))
                files += previousFiles.filter { $0.file.path == template.path }
            }
        }
        if files.isEmpty, let unusable = unusableTemplates.first { throw unusable.failure }
        var paths: Set<String> = []
        for managed in files where !paths.insert(managed.file.path).inserted {
            throw CommandFailure(
                "'\(managed.file.path)' is the path of two \(managed.templatePath == nil ? "secrets" : "files")")
        }
        refreshSeconds = try source.read("refresh-seconds", SettingParser.seconds(in: 1...86_400))
        reload = ReloadAction(
            pidFile: try source.read("reload-pid-file", SettingParser.path),
            signal: try source.read("reload-signal", SettingParser.signal) ?? SIGHUP,
            command: try source.read("reload-command", SettingParser.path))
        if let level = try source.read("log-level", SettingParser.logLevel) { logLevel = level }
        guard listener != nil || !files.isEmpty else {
            if source.file?.isEmpty == true {
                throw source.missingSettingError("secret to keep in a file", advice: "give --secret")
            }
            throw CommandFailure("nothing to do: listen is 'none', and there is no secret to keep in a file")
        }
    }

    var templatePaths: [String] { files.compactMap(\.templatePath) + unusableTemplates.map(\.spec.template) }
}
