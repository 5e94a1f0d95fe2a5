package import CommandLine

extension EnvironmentVariables {
    /// The variables that hold a client's credentials, or tell an SDK where to get them.
    package static let credentialNames: Set<String> = [
        "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN", "AWS_SECURITY_TOKEN",
        "AWS_CREDENTIAL_EXPIRATION",
        "AWS_PROFILE", "AWS_DEFAULT_PROFILE", "AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_ROLE_ARN", "AWS_ROLE_SESSION_NAME",
        "AWS_CONTAINER_CREDENTIALS_FULL_URI", "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
        "AWS_CONTAINER_AUTHORIZATION_TOKEN",
        "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", "CONCLAVE_ACCESS_KEY_ID", secretAccessKey, "CONCLAVE_AGENT_CONFIG",
        idToken, appToken, appTokenFile, profile,
    ]
}

extension ClientIdentity {
    /// The environment variables that locate this identity's files or token. Variables for other kinds of identity are
    /// left out, since they may serve another purpose, such as keeping SDKs away from `~/.aws`.
    package var fileVariables: Set<String> {
        switch self {
        case .profile: ["AWS_SHARED_CREDENTIALS_FILE"]
        case .configProfile: ["AWS_CONFIG_FILE"]
        case .role(_, let source): source.fileVariables
        case .job(let token): Set(token.variableNames)
        case .login: ["AWS_CONFIG_FILE", "AWS_LOGIN_CACHE_DIRECTORY"]
        case .external(.process(let process)): [process.fileVariable]
        case .environmentVariables, .appToken, .webIdentity, .external(.container): []
        }
    }
}
