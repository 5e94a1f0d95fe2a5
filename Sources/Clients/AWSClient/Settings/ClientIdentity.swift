package import CommandLine
package import HTTPClient
internal import Keyring

/// How a client authenticates to the cluster.
package enum ClientIdentity: Equatable, Sendable {
    /// A platform-issued token, in a file that the platform renews.
    case webIdentity(tokenFile: String)
    /// The token of the CI job in which the client runs.
    case job(JobToken)
    /// The key in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, plus AWS_SESSION_TOKEN if set.
    case environmentVariables
    /// The key of an application token.
    case appToken(AppToken)
    /// A profile's key in AWS's credentials file.
    case profile(String, file: String)
    /// A profile's key in AWS's configuration file.
    case configProfile(String, file: String)
    /// A session of `aws login` or `conclave login`.
    case login(LoginProfile)
    /// Credentials from a `credential_process` or a container credentials endpoint.
    case external(ExternalCredentials)
    /// A profile's `role_arn`, assumed by another identity.
    indirect case role(AssumedRole, source: ClientIdentity)

    package init(_ source: ClientSettingsSource) throws(CommandFailure) { self = try source.resolveIdentity().identity }

    /// The identity at the start of a chain of roles.
    package var root: ClientIdentity {
        if case .role(_, let source) = self { source.root } else { self }
    }

    /// Rereads the user's own credentials. Returns nil for a client that gets credentials from the cluster or from
    /// another program.
    package func userCredentials() throws(ClientFailure) -> AccessCredentials? {
        switch self {
        case .webIdentity, .job, .login, .external, .role: return nil
        case .appToken(let token):
            // The file may have a new key by now, or may have been removed after the start.
            let token = token.file.flatMap { try? AppToken.read($0).get() } ?? token
            return AccessCredentials(accessKeyID: token.accessKeyID, secret: token.secret)
        case .environmentVariables:
            guard let id = EnvironmentVariables.text("AWS_ACCESS_KEY_ID"),
                let secret = EnvironmentVariables.secret("AWS_SECRET_ACCESS_KEY")
            else {
                throw ClientFailure("AWS_ACCESS_KEY_ID is set without AWS_SECRET_ACCESS_KEY")
            }
            let token =
                EnvironmentVariables.text("AWS_SESSION_TOKEN") ?? EnvironmentVariables.text("AWS_SECURITY_TOKEN")
            return AccessCredentials(accessKeyID: id, secret: secret, sessionToken: token)
        case .profile(let profile, let path): return try Self.readKey(of: profile, in: path, kind: .credentials)
        case .configProfile(let profile, let path): return try Self.readKey(of: profile, in: path, kind: .config)
        }
    }

    private static func readKey(of profile: String, in path: String, kind: SharedConfig.Kind) throws(ClientFailure)
        -> AccessCredentials
    {
        let file: CredentialsFile
        do throws(KeyringError) { file = CredentialsFile(try PrivateFile.readText(path), kind: kind) } catch {
            throw ClientFailure("\(error)")
        }
        return try file.credentials(of: profile, path: path)
    }
}
