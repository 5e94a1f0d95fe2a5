package import AgentConfig
package import CommandLine

/// The sources of a client's settings, in order of precedence: flags, environment variables, the configuration file,
/// and the AWS profile. A profile that `--profile` selects hides the variables for the settings that it defines.
/// One that `CONCLAVE_PROFILE` selects hides all of AWS's variables, and so does the fallback profile. An application
/// token hides them too, and takes their place.
///
/// Settings that AWS's tools also have use AWS's variable names: `--role-arn` is `AWS_ROLE_ARN`. All other variables
/// start with `CONCLAVE_AGENT_`.
package struct ClientSettingsSource {
    enum Layer: CaseIterable { case flag, variable, file }

    private static let profileKeyBySetting = [
        "region": "region", "ca-bundle": "ca_bundle", "role-session-name": "role_session_name",
    ]

    /// The variables that locate AWS's shared files, which hold Conclave's profiles too.
    private static let fileVariables: Set = [
        "AWS_CONFIG_FILE", "AWS_SHARED_CREDENTIALS_FILE", "AWS_LOGIN_CACHE_DIRECTORY",
    ]
    /// The profile that `conclave login URL` writes, and that applies if no other setting names an endpoint.
    package static let fallbackProfileName = "conclave"

    /// Command-line values, by setting name.
    package let flags: [String: String]
    /// Looks up an environment variable; returns nil if it is unset, empty, or hidden by ``isIndependentOfAWS``.
    package private(set) var variable: (String) -> String?
    /// Whether the connection ignores AWS's variables for keys, tokens, roles, profile, region, endpoints and CA, which
    /// then belong to other programs.
    package private(set) var isIndependentOfAWS = false
    /// The profile that was selected for Conclave alone. It takes the place of `AWS_PROFILE`.
    private var ownProfile: RawSetting?
    package let file: AgentConfigFile?
    private(set) var profiles = SharedProfiles(configFile: nil, credentialsFile: nil)
    /// The selected profile; nil if it does not exist.
    private(set) var profile: SharedProfiles.Profile?
    /// Why the fallback profile is not used, although it exists and no other setting names an endpoint.
    package private(set) var fallbackRefusal: CommandFailure?
    /// The application token, or why it is unusable. Nil if there is none, or if `--profile` or `--job-token` wins.
    private(set) var appToken: Result<AppToken, CommandFailure>?

    /// - Parameter appToken: Usually ``AppToken/fromEnvironment()``. Nil for a command that works on profiles, such as
    ///   `login`.
    package init(
        flags: [String: String] = [:], variable: @escaping (String) -> String? = { _ in nil },
        file: AgentConfigFile? = nil, appToken: Result<AppToken, CommandFailure>? = nil
    ) {
        self.flags = flags
        self.variable = variable
        self.file = file
        guard !usesJobToken else {
            hideAWSVariables()
            return
        }
        // Without HOME there may be no files to look for.
        profiles = SharedProfiles(configFile: try? configFile(), credentialsFile: try? credentialsFile())
        profile = profiles.profile(named: profileName)
        guard !isProfileFromFlag else { return }
        if let appToken {
            selectAppToken(appToken)
        } else if let setting = variableSetting(EnvironmentVariables.profile) {
            selectOwnProfile(setting)
        } else if needsFallbackProfile {
            fallbackRefusal = conflictWithFallback
            guard fallbackRefusal == nil else { return }
            selectOwnProfile(RawSetting(text: Self.fallbackProfileName, origin: "default"))
        }
    }

    /// Takes a profile whole, without any of AWS's variables.
    package mutating func selectOwnProfile(_ setting: RawSetting) {
        hideAWSVariables()
        fallbackRefusal = nil
        selectProfile(setting)
    }

    /// Takes a profile in place of that of `AWS_PROFILE`. AWS's other variables still override it.
    package mutating func selectProfile(_ setting: RawSetting) {
        ownProfile = setting
        profile = profiles.profile(named: setting.text)
    }

    /// Takes a token whole, without a profile or any of AWS's variables.
    private mutating func selectAppToken(_ token: Result<AppToken, CommandFailure>) {
        appToken = token
        hideAWSVariables()
        profile = nil
        let otherFlag = ["web-identity-token-file", "shared-credentials-file"].first { flags[$0] != nil }
        if let other = variableSetting(EnvironmentVariables.profile)?.origin ?? otherFlag.map({ "--" + $0 }) {
            appToken = .failure(
                CommandFailure("\(AppToken.origin) and \(other) both select credentials; remove one of them"))
        }
    }

    package var usesAppToken: Bool { appToken != nil }

    private mutating func hideAWSVariables() {
        isIndependentOfAWS = true
        variable = { [variable] in $0.hasPrefix("AWS_") && !Self.fileVariables.contains($0) ? nil : variable($0) }
    }

    package var profileName: String { rawSetting("profile")?.text ?? "default" }

    /// Whether `--job-token` selects the identity. AWS's variables and profiles then belong to the job's other tools.
    var usesJobToken: Bool { flags[JobToken.flagName] != nil }

    /// Whether the profile's settings take precedence over variables.
    var isProfileFromFlag: Bool { flags["profile"] != nil }

    func rawSetting(_ name: String, in layer: Layer) -> RawSetting? {
        switch layer {
        case .flag: flags[name].map { RawSetting(text: $0, origin: "--\(name)") }
        case .variable where name == "region" && usesAppToken:
            (try? appToken?.get()).map { RawSetting(text: $0.region, origin: AppToken.origin) }
        case .file where usesAppToken && ["profile", "ca-bundle"].contains(name): nil
        case .variable where name == "profile" && ownProfile != nil: ownProfile
        case .variable:
            isProfileFromFlag && profileSetting(name) != nil
                ? nil : Self.variableNames(of: name).lazy.compactMap(variableSetting).first
        case .file: file?.rawSetting(name)
        }
    }

    /// For `endpoint-url`, returns the setting that applies to Secrets Manager.
    package func rawSetting(_ name: String) -> RawSetting? {
        if name == "endpoint-url" { return try? endpointSetting(for: .secretsManager) }
        return Layer.allCases.lazy.compactMap { rawSetting(name, in: $0) }.first ?? profileSetting(name)
    }

    func variableSetting(_ name: String) -> RawSetting? { variable(name).map { RawSetting(text: $0, origin: name) } }

    func profileSetting(_ name: String) -> RawSetting? { Self.profileKeyBySetting[name].flatMap { profile?[$0] } }

    package func values(ofProfile name: String) -> [String: String] { profiles.values(ofProfile: name) }

    /// Empty if the connection uses no profile.
    package var selectedProfileValues: [String: String] { profile.map { values(ofProfile: $0.name) } ?? [:] }

    func configFile() throws(CommandFailure) -> String {
        try expandingHome(variable("AWS_CONFIG_FILE") ?? "~/.aws/config")
    }

    func credentialsFile() throws(CommandFailure) -> String {
        try expandingHome(rawSetting("shared-credentials-file")?.text ?? "~/.aws/credentials")
    }

    /// The PEM file of the CAs to trust; nil for the system's.
    package func caFile() throws(CommandFailure) -> String? {
        guard let path = try read("ca-bundle", SettingParser.path) else { return nil }
        return try expandingHome(path)
    }

    func expandingHome(_ path: String) throws(CommandFailure) -> String {
        guard path.hasPrefix("~/") else { return path }
        guard let home = variable("HOME") else {
            throw CommandFailure("'\(path)' is in no directory: HOME is not set")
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
        throw missingSettingError(name, what)
    }

    /// Builds the error for a missing AWS setting, or for the profile that should have supplied it.
    func missingSettingError(_ name: String, _ what: String) -> CommandFailure {
        if usesJobToken {
            return CommandFailure("no \(what): give --\(name), since --job-token ignores AWS's variables and profiles")
        }
        let key = name.map { $0 == "-" ? "_" : String($0) }.joined()
        do throws(CommandFailure) { try profile?.checkSyntax() } catch { return error }
        if let ownProfile, let profile {
            if name == "endpoint-url", ownProfile.origin == EnvironmentVariables.profile {
                return CommandFailure(
                    "no \(what): \(profile.displayName) has no \(key); name a cluster's profile in \(ownProfile.origin), or unset it"
                )
            }
            return CommandFailure("no \(what): give --\(name), or \(key) in \(profile.displayName)")
        }
        return profileFailure
            ?? missingSettingError(
                what,
                advice: "give --\(name), or \(Self.variableNames(of: name)[0]), or \(name) in the file of --config, "
                    + "or \(key) in the profile \(profileName.asOneLine)")
    }

    /// Why the selected profile cannot be used: a file is unreadable, or the profile was named and does not exist.
    package var profileFailure: CommandFailure? {
        if let failure = profiles.failure { return failure }
        guard profile == nil, profileName != "default", let setting = rawSetting("profile") else { return nil }
        return CommandFailure(
            "the profile \(setting.text.asOneLine) (\(setting.origin)) \(profiles.absenceDescription)")
    }

    /// Builds the error for a missing setting. If the configuration file is empty, reports that as the likelier cause.
    package func missingSettingError(_ what: String, advice: String) -> CommandFailure {
        guard let file, file.isEmpty else { return CommandFailure("no \(what): \(advice)") }
        return CommandFailure(
            "the configuration file '\(file.path)' is empty, so there is no \(what); write the settings into it")
    }

    static func variableNames(of name: String) -> [String] {
        guard SettingNames.aws.contains(name) else { return [EnvironmentVariables.name(of: "agent-\(name)")] }
        let variable = "AWS_" + name.uppercased().map { $0 == "-" ? "_" : String($0) }.joined()
        return switch name {
        case "region": [variable, "AWS_DEFAULT_REGION"]
        // botocore prefers the older variable.
        case "profile": ["AWS_DEFAULT_PROFILE", variable]
        default: [variable]
        }
    }

    /// Returns the names that start with `CONCLAVE_AGENT_` but match no setting; they are probably typos.
    package static func unknownVariables(among names: [String]) -> [String] {
        let knownVariables = (SettingNames.agent + ["config"]).flatMap(variableNames)
        return names.filter { $0.hasPrefix(EnvironmentVariables.name(of: "agent-")) && !knownVariables.contains($0) }
            .sorted()
    }
}
