package import CommandLine
package import HTTPClient
internal import Keyring

/// How a client authenticates to the cluster.
package enum ClientIdentity: Equatable, Sendable {
    /// A platform-issued token, in a file that the platform renews.
    case webIdentity(tokenFile: String)
    /// The key in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, plus AWS_SESSION_TOKEN if set.
    case environmentVariables
    case profile(String, file: String)
    /// A session of `aws login` or `conclave login`.
    case login(LoginProfile)
    /// Credentials from a `credential_process` or a container credentials endpoint.
    case external(ExternalCredentials)

    /// Picks the identity by precedence: flags, then environment variables, then the configuration file. Among
    /// variables, AWS's order applies: key, token, profile.
    package init(_ source: ClientSettingsSource) throws(CommandFailure) {
        if let external = source.externalCredentials {
            self = .external(external)
            return
        }
        for layer in ClientSettingsSource.Layer.allCases {
            if layer == .variable, source.variable("AWS_ACCESS_KEY_ID") != nil {
                self = .environmentVariables
                return
            }
            if let token = source.rawSetting("web-identity-token-file", in: layer) {
                self = .webIdentity(tokenFile: token.text)
                return
            }
            if source.rawSetting("profile", in: layer) != nil { break }
            // AWS_SHARED_CREDENTIALS_FILE alone does not select a profile, since it is often set just to keep AWS's
            // tools away from the default file.
            if layer != .variable, source.rawSetting("shared-credentials-file", in: layer) != nil { break }
        }
        // Avoid `??` here: a typed error thrown from its right operand arrives corrupted.
        if let login = source.loginProfile {
            self = .login(login)
        } else {
            self = .profile(source.rawSetting("profile")?.text ?? "default", file: try source.credentialsFile())
        }
    }

    /// Rereads the user's own credentials. Returns nil for a client that gets credentials from the cluster or from
    /// another program.
    package func userCredentials() throws(ClientFailure) -> AccessCredentials? {
        switch self {
        case .webIdentity, .login, .external: return nil
        case .environmentVariables:
            guard let id = EnvironmentVariables.text("AWS_ACCESS_KEY_ID"),
                let secret = EnvironmentVariables.secret("AWS_SECRET_ACCESS_KEY")
            else {
                throw ClientFailure("AWS_ACCESS_KEY_ID is set without AWS_SECRET_ACCESS_KEY")
            }
            return AccessCredentials(
                accessKeyID: id, secret: secret, sessionToken: EnvironmentVariables.text("AWS_SESSION_TOKEN"))
        case .profile(let profile, let path):
            do throws(KeyringError) {
                if let credentials = CredentialsFile.credentials(of: profile, in: try PrivateFile.read(path)) {
                    return credentials
                }
            } catch { throw ClientFailure("\(error)") }
            throw ClientFailure(
                "'\(path)' has no aws_access_key_id and aws_secret_access_key for the profile '\(profile)'")
        }
    }
}
