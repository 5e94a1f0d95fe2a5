package import CommandLine
package import HTTPClient

/// A profile in the AWS configuration file, as used by `aws login` and `conclave login`.
package struct LoginProfile: Equatable, Sendable {
    /// If any of these keys is set, AWS's tools use other credentials than the sign-in session's, or refuse to sign in.
    private static let conflictingKeys = [
        "aws_access_key_id", "credential_process", "role_arn", "sso_account_id", "sso_role_name", "sso_session",
        "web_identity_token_file",
    ]

    package let name: String
    package let configFile: String
    package let cacheDirectory: String
    /// Nil if the file has no such profile.
    package let values: [String: String]?
    private let credentialsFileWithKey: String?
    /// Whether `conclave login` selects this profile by itself, and ignores AWS's variables.
    private let isOwnProfile: Bool

    /// Reads the profile `name`, by default the one that the settings select.
    package init(_ source: ClientSettingsSource, name: String? = nil) throws(CommandFailure) {
        if let failure = source.profiles.failure { throw failure }
        let name = name ?? source.profileName
        self.name = name
        isOwnProfile = source.isIndependentOfAWS && name == source.profileName && !source.isProfileFromFlag
        configFile = try source.configFile()
        cacheDirectory = try source.expandingHome(source.variable("AWS_LOGIN_CACHE_DIRECTORY") ?? "~/.aws/login/cache")
        let hasKey = source.profiles.profile(named: name)?.hasKeyInCredentialsFile ?? false
        credentialsFileWithKey = hasKey ? source.profiles.credentialsFile : nil
        values = source.profiles.config.values(in: SharedConfig.section(ofProfile: name))
    }

    package subscript(_ key: String) -> String? { values?[key].flatMap { $0.isEmpty ? nil : $0 } }

    /// The session's cache file; nil before the first sign-in.
    package var cache: LoginCache? {
        self["login_session"].map { LoginCache(sessionARN: $0, directory: cacheDirectory) }
    }

    /// Describes where the profile has another kind of credentials, if it has any.
    package var conflictingCredentials: String? {
        if let key = Self.conflictingKeys.first(where: { self[$0] != nil }) { return "\(key) in '\(configFile)'" }
        return credentialsFileWithKey.map { "a key in '\($0)'" }
    }

    /// Sign-in advice to append to a message about a missing or ended session.
    package var signInAdvice: String {
        if isOwnProfile { return "run 'conclave login'" }
        let quotedName = (try? SharedConfig.profileName(name)) ?? name.asOneLine.shellQuoted
        return "run 'conclave login --profile \(quotedName)' or 'aws login --profile \(quotedName)'"
    }

    /// The profile's `endpoint_url`, followed by the other nodes that the profile lists.
    package func endpoints() throws(CommandFailure) -> [APIEndpoint] {
        let own = try setting("endpoint_url")?.endpoints() ?? []
        let listed = try setting(SharedConfig.nodesKey)?.endpoints() ?? []
        return own.contains(where: listed.contains) ? own + listed.filter { !own.contains($0) } : own
    }

    private func setting(_ key: String) -> RawSetting? {
        self[key].map { RawSetting(text: $0, origin: "\(key) of the profile \(name.asOneLine) in '\(configFile)'") }
    }
}
