internal import CommandLine
internal import Keyring

/// An identity, and the setting that selected it.
struct ResolvedIdentity {
    let identity: ClientIdentity
    let origin: String
}

extension ClientSettingsSource {
    /// More roles than any real chain has. Each costs a call to STS.
    static let roleChainLengthMax = 16

    /// Picks the identity by precedence: flags, then variables, then the configuration file. Among variables and within
    /// a profile, botocore's order applies.
    ///
    /// - Throws: ``CommandFailure`` if AWS's tools would use a source that this program does not support, since
    ///   skipping it would select a different identity.
    func resolveIdentity() throws(CommandFailure) -> ResolvedIdentity {
        if usesJobToken { return try selectedJobIdentity() }
        for layer in Layer.allCases {
            if layer == .variable, let token = try appToken?.get() {
                return ResolvedIdentity(identity: .appToken(token), origin: AppToken.origin)
            }
            if layer == .variable, variable("AWS_ACCESS_KEY_ID") != nil {
                return ResolvedIdentity(identity: .environmentVariables, origin: "AWS_ACCESS_KEY_ID")
            }
            if let token = rawSetting("web-identity-token-file", in: layer) {
                if layer == .variable, let profile, Self.assumesRole(profile),
                    (profile["source_profile"] ?? profile["credential_source"]) != nil
                {
                    break
                }
                return try webIdentity(token, of: profile, isSelected: true)
            }
            if rawSetting("profile", in: layer) != nil { break }
            // AWS_SHARED_CREDENTIALS_FILE alone does not select a profile, since it is often set just to keep AWS's
            // tools away from the default file.
            if layer != .variable, rawSetting("shared-credentials-file", in: layer) != nil { break }
        }
        if let profileFailure { throw profileFailure }
        if let profile {
            // A key in a file that the user names for this program is used as it is. AWS's configuration file belongs
            // to other keys then.
            if let file = rawSetting("shared-credentials-file", in: .flag)
                ?? rawSetting("shared-credentials-file", in: .file),
                profile.hasKeyInCredentialsFile, profile.credentialsFileSettings["role_arn"] == nil
            {
                try profile.checkSyntax(of: try credentialsFile())
                return ResolvedIdentity(
                    identity: .profile(profile.name, file: try credentialsFile()), origin: file.origin)
            }
            try profile.checkSyntax()
            if Self.assumesRole(profile) { return try roleIdentity(of: profile, visited: []) }
            if let own = try ownIdentity(of: profile, isSelected: true) { return own }
        }
        return try identityWithoutProfileCredentials()
    }

    /// Refuses two variables that select different profiles, since AWS's tools disagree on which one counts. They do not
    /// matter if neither profile has an endpoint, and variables supply the key.
    func checkProfileVariablesAgree() throws(CommandFailure) {
        guard !isProfileFromFlag, let older = variable("AWS_DEFAULT_PROFILE"), let newer = variable("AWS_PROFILE"),
            older != newer
        else { return }
        let hasEndpoint = [older, newer].contains { !endpointSettings(ofProfile: $0).isEmpty }
        guard hasEndpoint || variable("AWS_ACCESS_KEY_ID") == nil else { return }
        throw CommandFailure(
            "AWS_DEFAULT_PROFILE names the profile \(older.asOneLine), and AWS_PROFILE names \(newer.asOneLine); "
                + "unset one of them, or give --profile")
    }

    /// The role to assume on top of the identity. `AWS_ROLE_ARN` does not apply to a profile that has its own role.
    func roleSetting(for identity: ClientIdentity) -> RawSetting? {
        let explicitRole = rawSetting("role-arn", in: .flag) ?? rawSetting("role-arn", in: .file)
        switch identity {
        // A role that the profile has assumed already is not assumed again.
        case .role(let role, _): return explicitRole?.text == role.arn ? nil : explicitRole
        case .webIdentity where isProfileFromFlag && profile?["role_arn"] != nil: return explicitRole
        default: return rawSetting("role-arn")
        }
    }

    /// Whether the role is that of `AWS_WEB_IDENTITY_TOKEN_FILE`, as in a pod of EKS, while `--profile` has selected
    /// other credentials.
    func isRoleOfUnusedTokenFile(for identity: ClientIdentity) -> Bool {
        if case .webIdentity = identity { return false }
        return isProfileFromFlag && variable("AWS_WEB_IDENTITY_TOKEN_FILE") != nil
            && roleSetting(for: identity)?.origin == "AWS_ROLE_ARN"
    }

    /// The name for sessions that have none of their own. A profile's name belongs to that profile's role alone.
    func sessionNameSetting(for identity: ClientIdentity) -> RawSetting? {
        guard case .role = identity else { return rawSetting("role-session-name") }
        return Layer.allCases.lazy.compactMap { rawSetting("role-session-name", in: $0) }.first
    }

    private func identityWithoutProfileCredentials() throws(CommandFailure) -> ResolvedIdentity {
        guard variable("AWS_CREDENTIAL_FILE") == nil else {
            throw CommandFailure("AWS_CREDENTIAL_FILE is not supported; put its key into a profile")
        }
        // A mistyped file name must not fall back to the container's identity.
        if profile != nil || flags["shared-credentials-file"] == nil, let container = try ContainerEndpoint(variable) {
            return ResolvedIdentity(
                identity: .external(.container(container)), origin: "AWS_CONTAINER_CREDENTIALS_FULL_URI")
        }
        if let token = try jobToken() { return ResolvedIdentity(identity: .job(token), origin: token.variableNames[0]) }
        // Both identities fail when they are used: the first advises signing in, the second names the missing key.
        if let setting = profile?["endpoint_url"] {
            return ResolvedIdentity(identity: .login(try LoginProfile(self)), origin: setting.origin)
        }
        let file = try credentialsFile()
        return ResolvedIdentity(identity: .profile(profileName, file: file), origin: "'\(file)'")
    }

    /// The identity of `--job-token`, which never falls back to other credentials.
    private func selectedJobIdentity() throws(CommandFailure) -> ResolvedIdentity {
        for name in ["profile", "web-identity-token-file", "shared-credentials-file"] where flags[name] != nil {
            throw CommandFailure("--job-token and --\(name) both select credentials; give one of them")
        }
        let role = AssumedRole(arn: try require("role-arn", "role for the job's token", ClientSettings.parseRoleARN))
        guard let token = try JobToken(variable, account: role.account) else {
            throw CommandFailure(
                "--job-token found no token; run this in a job of GitHub Actions, or set \(EnvironmentVariables.idToken)"
            )
        }
        return ResolvedIdentity(identity: .job(token), origin: "--job-token, with \(token.variableNames[0])")
    }

    /// Without `--job-token`, a job's token is the last source of credentials. It needs a role, and does not stand in
    /// for a profile or file that was named for this program.
    private func jobToken() throws(CommandFailure) -> JobToken? {
        guard let role = rawSetting("role-arn"), !isProfileFromFlag,
            [Layer.flag, .file].allSatisfy({ rawSetting("shared-credentials-file", in: $0) == nil })
        else { return nil }
        return try JobToken(variable, account: AssumedRole(arn: try role.parse(ClientSettings.parseRoleARN)).account)
    }

    private static func assumesRole(_ profile: SharedProfiles.Profile) -> Bool {
        profile["role_arn"] != nil && profile["web_identity_token_file"] == nil
    }

    /// Follows `source_profile` until a profile has credentials of its own.
    ///
    /// - Parameter visited: The profiles that led to this one.
    private func roleIdentity(of profile: SharedProfiles.Profile, visited: [String]) throws(CommandFailure)
        -> ResolvedIdentity
    {
        try Self.refuse(["credential_source", "mfa_serial"], in: profile)
        guard let arn = profile["role_arn"], let sourceName = profile["source_profile"] else {
            throw CommandFailure(
                "\(profile.displayName) has role_arn without source_profile; name the profile that assumes the role")
        }
        guard let sourceProfile = profiles.profile(named: sourceName.text) else {
            throw CommandFailure(
                "the profile \(sourceName.text.asOneLine) (\(sourceName.origin)) \(profiles.absenceDescription)")
        }
        try sourceProfile.checkSyntax()
        let chain = visited + [profile.name]
        let hasKey = sourceProfile.hasKeyInCredentialsFile || sourceProfile["aws_access_key_id"] != nil
        guard !chain.contains(sourceProfile.name) || (sourceProfile.name == profile.name && hasKey) else {
            let loop = (chain + [sourceProfile.name]).map(\.asOneLine).joined(separator: " -> ")
            throw CommandFailure("source_profile forms a loop (\(loop)); end it at a profile with a key")
        }
        guard chain.count <= Self.roleChainLengthMax else {
            throw CommandFailure("source_profile chains more than \(Self.roleChainLengthMax) roles; shorten the chain")
        }
        let source: ResolvedIdentity
        if !hasKey, Self.assumesRole(sourceProfile) {
            source = try roleIdentity(of: sourceProfile, visited: chain)
        } else if let own = try ownIdentity(of: sourceProfile, isSelected: false) {
            source = own
        } else {
            throw CommandFailure(
                "\(sourceProfile.displayName) (\(sourceName.origin)) has no credentials; give it a key, or sign in with it"
            )
        }
        let nameFlag = visited.isEmpty ? rawSetting("role-session-name", in: .flag) : nil
        let role = AssumedRole(
            arn: try arn.parse(ClientSettings.parseRoleARN),
            sessionName: try (nameFlag ?? profile["role_session_name"])?.parse(ClientSettings.parseSessionName),
            externalID: profile["external_id"]?.text,
            durationSeconds: try profile["duration_seconds"]?.parse(AssumedRole.parseDuration))
        return ResolvedIdentity(
            identity: .role(role, source: source.identity), origin: "\(arn.origin), with \(source.origin)")
    }

    /// Returns the credentials that a profile has without `source_profile`, or nil if it has none.
    private func ownIdentity(of profile: SharedProfiles.Profile, isSelected: Bool) throws(CommandFailure)
        -> ResolvedIdentity?
    {
        if let token = profile["web_identity_token_file"] {
            return try webIdentity(token, of: profile, isSelected: isSelected)
        }
        try Self.refuse(["sso_account_id", "sso_role_name"], in: profile)
        if profile.hasKeyInCredentialsFile {
            let file = try credentialsFile()
            return ResolvedIdentity(
                identity: .profile(profile.name, file: file),
                origin: "aws_access_key_id of \(profile.displayName) in '\(file)'")
        }
        if let session = profile.configFileSettings["login_session"] {
            guard profile["credential_process"] == nil else {
                throw CommandFailure(
                    "\(profile.displayName) has both login_session and credential_process; remove one of them")
            }
            return ResolvedIdentity(
                identity: .login(try LoginProfile(self, name: profile.name)), origin: session.origin)
        }
        if let command = profile["credential_process"] {
            return ResolvedIdentity(
                identity: .external(.process(try process(command, of: profile))), origin: command.origin)
        }
        if let key = profile["aws_access_key_id"] {
            return ResolvedIdentity(identity: .configProfile(profile.name, file: try configFile()), origin: key.origin)
        }
        try Self.refuse(["sso_session", "sso_start_url"], in: profile)
        return nil
    }

    private func process(_ command: RawSetting, of profile: SharedProfiles.Profile) throws(CommandFailure)
        -> CredentialProcess
    {
        guard profile.credentialsFileSettings["credential_process"] != nil else {
            return try CredentialProcess(command.text, profile: profile.name, fileVariable: "AWS_CONFIG_FILE")
        }
        let file = try credentialsFile()
        do throws(KeyringError) { _ = try PrivateFile.read(file) } catch {
            throw CommandFailure("\(error)")
        }
        return try CredentialProcess(command.text, profile: profile.name, fileVariable: "AWS_SHARED_CREDENTIALS_FILE")
    }

    /// - Parameter isSelected: False for a `source_profile`, to which flags and variables do not apply.
    private func webIdentity(_ token: RawSetting, of profile: SharedProfiles.Profile?, isSelected: Bool)
        throws(CommandFailure) -> ResolvedIdentity
    {
        let identity = ClientIdentity.webIdentity(tokenFile: try expandingHome(token.text))
        let profileRole = profile?["role_arn"]
        let overridingLayers: [Layer] = isProfileFromFlag && profileRole != nil ? [.flag, .file] : Layer.allCases
        if isSelected, overridingLayers.contains(where: { rawSetting("role-arn", in: $0) != nil }) {
            return ResolvedIdentity(identity: identity, origin: token.origin)
        }
        guard let profileRole else {
            guard !isSelected else { return ResolvedIdentity(identity: identity, origin: token.origin) }
            throw CommandFailure("\(token.origin) needs a role_arn beside it")
        }
        let sessionName = isSelected ? rawSetting("role-session-name") : profile?["role_session_name"]
        let role = AssumedRole(
            arn: try profileRole.parse(ClientSettings.parseRoleARN),
            sessionName: try sessionName?.parse(ClientSettings.parseSessionName))
        return ResolvedIdentity(
            identity: .role(role, source: identity), origin: "\(profileRole.origin), with \(token.origin)")
    }

    private static func refuse(_ unsupportedKeys: [String], in profile: SharedProfiles.Profile) throws(CommandFailure) {
        guard let key = unsupportedKeys.first(where: { profile[$0] != nil }) else { return }
        throw CommandFailure(
            "the profile \(profile.quotedName) has \(key), which conclave does not support; use a second profile with: "
                + "credential_process = aws configure export-credentials --format process --profile \(profile.quotedName)"
        )
    }
}
