package import AgentConfig
package import CommandLine
package import HTTPClient

/// The sources of a client's settings, in order of precedence: flags, environment variables, the configuration file,
/// and the login profile.
///
/// Settings that AWS's tools also have use AWS's variable names: `--role-arn` is `AWS_ROLE_ARN`. All other variables
/// start with `CONCLAVE_AGENT_`.
package struct ClientSettingsSource {
    enum Layer: CaseIterable { case flag, variable, file }

    /// Command-line values, by setting name.
    package var flags: [String: String]
    /// Looks up an environment variable; returns nil if it is unset or empty.
    package var variable: (String) -> String?
    package var file: AgentConfigFile?
    /// The login profile. Set only if the client has no other credentials, since a profile with an access key says
    /// nothing about the cluster.
    package var loginProfile: LoginProfile?
    /// Set by ``withExternalCredentials()``. If set, `loginProfile` supplies only settings, not credentials.
    var externalCredentials: ExternalCredentials?

    package init(
        flags: [String: String] = [:], variable: @escaping (String) -> String? = { _ in nil },
        file: AgentConfigFile? = nil
    ) {
        self.flags = flags
        self.variable = variable
        self.file = file
        guard case .profile? = try? ClientIdentity(self), let profile = try? LoginProfile(self) else { return }
        // Before the first sign-in, use the profile only if it is the sole source of an endpoint.
        let usesLoginProfile =
            profile.cache != nil || (profile["endpoint_url"] != nil && rawSetting("endpoint-url") == nil)
        if usesLoginProfile, profile.conflictingCredentials == nil { loginProfile = profile }
    }

    func rawSetting(_ name: String, in layer: Layer) -> RawSetting? {
        switch layer {
        case .flag: flags[name].map { RawSetting(text: $0, origin: "--\(name)") }
        case .variable:
            Self.variableNames(of: name).lazy.compactMap { variable in
                self.variable(variable).map { RawSetting(text: $0, origin: variable) }
            }.first
        case .file: file?.rawSetting(name)
        }
    }

    package func rawSetting(_ name: String) -> RawSetting? {
        Layer.allCases.lazy.compactMap { rawSetting(name, in: $0) }.first ?? loginProfile?.rawSetting(name)
    }

    func credentialsFile() throws(CommandFailure) -> String {
        try expandingHome(rawSetting("shared-credentials-file")?.text ?? "~/.aws/credentials")
    }

    func expandingHome(_ path: String) throws(CommandFailure) -> String {
        guard path.hasPrefix("~/") else { return path }
        guard let home = variable("HOME") else {
            throw CommandFailure(description: "'\(path)' is in no directory: HOME is not set")
        }
        return home + path.dropFirst()
    }

    /// Parses a setting with `reader`. Returns nil if the setting is unset.
    package func read<Value>(_ name: String, _ reader: (String) throws(InvalidValue) -> Value) throws(CommandFailure)
        -> Value?
    {
        guard let setting = rawSetting(name) else { return nil }
        return try setting.parse(reader)
    }

    /// Parses a required setting.
    ///
    /// - Parameter what: Completes the error message "no ...".
    func require<Value>(_ name: String, _ what: String, _ reader: (String) throws(InvalidValue) -> Value)
        throws(CommandFailure) -> Value
    {
        if let value = try read(name, reader) { return value }
        throw missingSettingError(
            what, advice: "give --\(name), or \(Self.variableNames(of: name)[0]), or \(name) in the configuration file")
    }

    /// Parses `endpoint-url` as a comma-separated list, for clients that accept several nodes.
    package func endpoints() throws(CommandFailure) -> [APIEndpoint] {
        var endpoints: [APIEndpoint] = []
        for item in rawSetting("endpoint-url")?.items ?? [] { endpoints.append(try item.parse(APIEndpoint.parse)) }
        return endpoints
    }

    /// Returns a copy whose `endpoint-url` is just one of ``endpoints()``.
    package func withEndpoint(_ endpoint: APIEndpoint?) -> ClientSettingsSource {
        var source = self
        source.flags["endpoint-url"] = endpoint?.url
        return source
    }

    /// Builds the error for a missing setting. If the configuration file is empty, reports that as the likelier cause.
    package func missingSettingError(_ what: String, advice: String) -> CommandFailure {
        guard let file, file.isEmpty else { return CommandFailure(description: "no \(what): \(advice)") }
        return CommandFailure(
            description:
                "the configuration file '\(file.path)' is empty, so there is no \(what); write the settings into it")
    }

    static func variableNames(of name: String) -> [String] {
        guard SettingNames.aws.contains(name) else { return [EnvironmentVariables.name(of: "agent-\(name)")] }
        let variable = "AWS_" + name.uppercased().map { $0 == "-" ? "_" : String($0) }.joined()
        return name == "region" ? [variable, "AWS_DEFAULT_REGION"] : [variable]
    }

    /// Returns the names that start with `CONCLAVE_AGENT_` but match no setting; they are probably typos.
    package static func unknownVariables(among names: [String]) -> [String] {
        let knownVariables = (SettingNames.agent + ["config"]).flatMap(variableNames)
        return names.filter { $0.hasPrefix(EnvironmentVariables.name(of: "agent-")) && !knownVariables.contains($0) }
            .sorted()
    }
}
