internal import AWSClient
package import ArgumentParser
internal import CommandLine
internal import Crypto
internal import Encodings
internal import Glibc
internal import HTTPClient
internal import NIOCore

/// `conclave login`: the equivalent of `aws login`, using the same profile and cache.
package struct LoginCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "login", abstract: "Sign in with your company's account, in a browser.",
        discussion: """
            The first time, give the cluster's address. The command then writes the profile 'conclave' with the \
            cluster's region and CA, and leaves your settings for AWS alone. Other commands use that profile unless \
            your settings name another endpoint. The AWS CLI 2 and AWS's SDKs can use it too.

            A cluster's own CA is trusted only if you give or confirm its fingerprint. The console and \
            'conclave sign-in profile' show it. A fingerprint that you give must verify the server, so leave it out \
            if the cluster has a certificate of another CA.

            BROWSER names the browser. The profile is in AWS_CONFIG_FILE (default: ~/.aws/config), and the session \
            in AWS_LOGIN_CACHE_DIRECTORY (default: ~/.aws/login/cache).

            Example:
              conclave login https://conclave.example.org:8443
            """)

    @Argument(help: "The cluster's address: https://HOST:PORT. (default: the profile's)")
    var url: String?

    @Option(help: "SHA-256 fingerprint of the cluster's own CA. (default: ask, unless the certificate is trusted)")
    var caFingerprint: String?

    @OptionGroup var options: LoginOptions

    @Option(help: "Region of the cluster, for --endpoint-url. (or AWS_REGION; default: the profile's)")
    var region: String?

    @Flag(help: "The browser is on another machine: paste the code that it shows.")
    var remote = false

    package init() {}

    package func validate() throws {
        if url != nil, options.endpointUrl != nil {
            throw ValidationError("the cluster's address is given twice; leave out --endpoint-url")
        }
        if url == nil, caFingerprint != nil {
            throw ValidationError(
                "--ca-fingerprint needs the cluster's address: conclave login URL --ca-fingerprint ...")
        }
        if caFingerprint != nil, options.caBundle != nil {
            throw ValidationError(
                "--ca-fingerprint and --ca-bundle both name the CA; give the fingerprint only for the cluster's own CA")
        }
    }

    package func run() async throws {
        let url = try url.map { try RawSetting(text: $0, origin: "the address").parse(LoginTarget.parseURL) }
        let fingerprint = try caFingerprint.map {
            try RawSetting(text: $0, origin: "--ca-fingerprint").parse(ClusterTrust.parseFingerprint)
        }
        let (profile, source) = try options.read(region: region, ignoringAWS: url != nil)
        try await checkProfileIsUsable(profile, source)
        let configuredRegion = try source.read("region", ClientSettings.parseRegion)
        let edit = try ProfileEdit(profile, source, replacesCA: url != nil)
        let target =
            if let url {
                try await LoginTarget(url: url, fingerprint: fingerprint, profile, source)
            } else {
                try await LoginTarget(profile, source, savedCAFile: edit.savedCAFile)
            }
        try edit.checkIsWritable()
        await warnIfUnreachable(target)
        let flow = AuthorizationCodeFlow(signInClient: target.client)
        let grant = remote ? try await flow.signInWithPastedCode() : try await flow.signInWithCallback()
        guard let session = grant.token.sessionARN,
            let answeringRegion = (try? ClientSettings.parseRegion(ARN(session)?.region ?? "")) ?? configuredRegion
        else { throw CommandFailure("the answer of \(target.client.endpoint.url) names no session") }
        let region = try await regionToSave(answering: answeringRegion, grant.token, profile, target)
        try await LoginCache(sessionARN: session, directory: profile.cacheDirectory).write(grant.token)
        let usesOnlyPublicURL = grant.nodes.isEmpty && target.endpoints[0] == (try? APIEndpoint.parse(target.publicURL))
        try await edit.write(
            session: session, region: region, nodes: target.endpoints + grant.nodes,
            listsNodes: !usesOnlyPublicURL,
            trust: await target.trustToSave(savedCAFile: edit.savedCAFile))
        if usesOnlyPublicURL, profile[SharedConfig.nodesKey] != nil {
            FileHandles.printToStandardError(
                "Removed \(SharedConfig.nodesKey) from \(profile.displayName): the cluster has a standby, "
                    + "and after a failover those nodes could serve outdated values.")
        }
        await endPreviousSession(of: profile, at: target.client)
        try report(session, of: profile, at: target.client.endpoint).print(as: options.format)
    }

    /// Returns the region that has answered, or the profile's if a standby answers for that one.
    ///
    /// - Throws: If `--region` names neither. The new session is ended then.
    private func regionToSave(answering: String, _ token: LoginToken, _ profile: LoginProfile, _ target: LoginTarget)
        async throws -> String
    {
        if let saved = try? ClientSettings.parseRegion(profile["region"] ?? ""), saved != answering,
            region ?? saved == saved, await !target.client.refuses(token, region: saved)
        {
            FileHandles.printToStandardError(
                "Region \(answering) answers for the profile's region, \(saved), but serves only what the two share. "
                    + "If \(answering) is your usual region, run: conclave login \(target.endpoints[0].url) "
                    + "--profile \(profile.name.asShellWord) --region \(answering)")
            return saved
        }
        guard let region, region != answering else { return answering }
        // Nobody else has the token, so a session that is not ended here only expires later.
        try? await target.client.revoke(token)
        throw CommandFailure(
            "the cluster's region is \(answering), not \(region) (--region), so nothing was changed; give --region \(answering)"
        )
    }

    /// The result, and what other commands need in order to use the session.
    private func report(_ session: String, of profile: LoginProfile, at endpoint: APIEndpoint) -> CommandReport {
        let source = ClientSettingsSource(variable: EnvironmentVariables.text)
        let isSelected = source.profileName == profile.name
        let selection = "export \(EnvironmentVariables.profile)=\(profile.name)"
        var warnings: [String] = []
        if let variable = EnvironmentVariables.appTokenVariable {
            warnings = ["\(variable) is set, and takes precedence over this sign-in; unset it."]
        } else if isSelected, source.variable("AWS_ACCESS_KEY_ID") != nil {
            warnings = ["AWS_ACCESS_KEY_ID is set, and takes precedence over this sign-in; unset it, or \(selection)"]
        }
        let text =
            LineWrapping.wrap("The profile \(profile.name) is signed in as \(callerARN(ofSession: session)).\n")
            + (isSelected ? "" : "To use it: \(selection)\n")
        return CommandReport(
            ["profile": profile.name, "session": session, "endpoint_url": endpoint.url], verbatim: ColouredText(text),
            warnings: warnings)
    }

    /// Warns if the public URL, to which every node redirects the browser, does not answer. The sign-in continues, since
    /// the browser may have another route to it.
    private func warnIfUnreachable(_ target: LoginTarget) async {
        guard let endpoint = try? APIEndpoint.parse(target.publicURL), endpoint != target.client.endpoint else {
            return
        }
        do throws(ClientFailure) {
            _ = try await SignInClient(endpoint, tls: target.trust.tls, responseTimeout: .seconds(3)).publicURL()
        } catch {
            guard error.isRetryable, error.certificateError == nil else { return }
            FileHandles.warn(
                "the cluster's sign-in address \(endpoint.url) does not answer; if your browser cannot connect either, "
                    + "ask an operator to restore it or to change --public-url of 'conclave sign-in enable'.")
        }
    }

    /// Revokes the session that the profile used before, since `logout` could not find it after a change of role. Keeps
    /// the session while any profile still refers to it.
    private func endPreviousSession(of profile: LoginProfile, at signInClient: SignInClient) async {
        guard let cache = profile.cache else { return }
        do {
            guard try !SharedConfig.read(profile.configFile).has("login_session", value: cache.sessionARN),
                let token = try await cache.read(advice: "delete it")
            else { return }
            try await signInClient.checkIssuer(token)
            try await cache.remove()
            try await signInClient.revoke(token)
        } catch { FileHandles.warn("the profile's former session was not ended: \(error)") }
    }

    /// Rejects a profile that is already used for other credentials or for AWS itself.
    private func checkProfileIsUsable(_ profile: LoginProfile, _ source: ClientSettingsSource) async throws {
        _ = try source.read("profile", SharedConfig.profileName)
        let fallback = ClientSettingsSource.fallbackProfileName
        let advice = "sign in with another one, such as --profile \(profile.name == fallback ? "work" : fallback)"
        if let conflict = profile.conflictingCredentials {
            throw CommandFailure("\(profile.displayName) has \(conflict); \(advice)")
        }
        if (try? await profile.cache?.read(advice: advice))?.isIssuedByAWS == true {
            throw CommandFailure("\(profile.displayName) is signed in to AWS; \(advice)")
        }
        // A profile for AWS needs no credentials of its own, since they can come from variables or from the machine.
        if url != nil, profile.name != fallback, profile.values?.isEmpty == false, !profile.hasEndpoint(in: source) {
            throw CommandFailure("\(profile.displayName) names no cluster, so it may be for AWS; \(advice)")
        }
    }
}
