/// The names of a client's settings, as flags and in the configuration file.
package enum SettingNames {
    /// The settings that AWS's tools also have.
    package static let aws = [
        "endpoint-url", "ca-bundle", "region", "role-arn", "role-session-name", "web-identity-token-file",
        "shared-credentials-file", "profile",
    ]
    package static let agent = [
        "listen", "token-file", "token-owner", "refresh-seconds", "reload-pid-file", "reload-signal", "reload-command",
        "log-level",
    ]
}
