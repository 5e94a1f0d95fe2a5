package import CommandLine
internal import Glibc
internal import Keyring

/// A profile in the AWS configuration file, as used by `aws login` and `conclave login`.
package struct LoginProfile: Equatable, Sendable {
    /// If any of these keys is set, AWS's tools use other credentials than the sign-in session's, or refuse to sign in.
    private static let conflictingKeys = [
        "aws_access_key_id", "credential_process", "role_arn", "sso_account_id", "sso_role_name", "sso_session",
        "web_identity_token_file",
    ]
    private static let configKeyBySetting = [
        "endpoint-url": "endpoint_url", "region": "region", "ca-bundle": "ca_bundle",
    ]

    package let name: String
    package let configFile: String
    package let cacheDirectory: String
    /// Nil if the file has no such profile.
    package let values: [String: String]?
    private let credentialsFile: String

    /// Reads the profile named in the settings, or `default`.
    package init(_ source: ClientSettingsSource) throws(CommandFailure) {
        name = source.rawSetting("profile")?.text ?? "default"
        configFile = try source.expandingHome(source.variable("AWS_CONFIG_FILE") ?? "~/.aws/config")
        cacheDirectory = try source.expandingHome(source.variable("AWS_LOGIN_CACHE_DIRECTORY") ?? "~/.aws/login/cache")
        credentialsFile = try source.credentialsFile()
        values = try Self.config(at: configFile).values(in: SharedConfig.section(ofProfile: name))
    }

    /// Reads a configuration file. As in AWS's tools, anything but a regular file counts as empty.
    package static func config(at path: String) throws(CommandFailure) -> SharedConfig {
        var status = stat()
        return SharedConfig(
            stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFREG ? try TextFile.read(path) : "")
    }

    package subscript(_ key: String) -> String? { values?[key].flatMap { $0.isEmpty ? nil : $0 } }

    /// The session's cache file; nil before the first sign-in.
    package var cache: LoginCache? {
        self["login_session"].map { LoginCache(sessionARN: $0, directory: cacheDirectory) }
    }

    /// Describes where the profile has another kind of credentials, if it has any.
    package var conflictingCredentials: String? {
        if let key = Self.conflictingKeys.first(where: { self[$0] != nil }) { return "\(key) in '\(configFile)'" }
        let key = (try? PrivateFile.read(credentialsFile)).flatMap { CredentialsFile.credentials(of: name, in: $0) }
        return key.map { _ in "a key in '\(credentialsFile)'" }
    }

    /// Sign-in advice to append to a message about a missing or ended session.
    package var signInAdvice: String {
        let quotedName = (try? SharedConfig.profileName(name)) ?? name.asOneLine.shellQuoted
        return "run 'conclave login --profile \(quotedName)' or 'aws login --profile \(quotedName)'"
    }

    /// - Parameter setting: The setting's flag name, such as `endpoint-url`.
    package func rawSetting(_ setting: String) -> RawSetting? {
        guard let key = Self.configKeyBySetting[setting], let text = self[key] else { return nil }
        return RawSetting(text: text, origin: "\(key) of the profile \(name.asOneLine) in '\(configFile)'")
    }
}
