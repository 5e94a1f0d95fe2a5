internal import AWSClient
package import ArgumentParser
internal import CommandLine
internal import Glibc
internal import HTTPClient
internal import NIOCore

/// `conclave login`: the equivalent of `aws login`, using the same profile and cache.
package struct LoginCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "login", abstract: "Sign in with your company's account, in a browser.",
        discussion: """
            The commands of conclave, the AWS CLI 2 and AWS's SDKs then use the profile, and renew its credentials. The first time, the \
            command adds the cluster's settings to the profile.

            BROWSER names the browser. The profile is in AWS_CONFIG_FILE (default: ~/.aws/config), and the session \
            in AWS_LOGIN_CACHE_DIRECTORY (default: ~/.aws/login/cache).

            Example:
              conclave login --profile conclave --endpoint-url https://conclave.example.org:8443 --region eu-central-1
            """)

    @OptionGroup var options: LoginOptions

    @Option(help: "Region of the cluster. (or AWS_REGION; default: the profile's)")
    var region: String?

    @Flag(help: "The browser is on another machine: paste the code that it shows.")
    var remote = false

    package init() {}

    package func run() async throws {
        let (profile, source) = try options.read(region: region)
        try await checkProfileIsUsable(profile, source)
        let endpoints = try profile.configuredEndpoints(source)
        let edit = try ProfileEdit(profile, source, endpoint: endpoints[0])
        let caFile = try source.caFile()
        let (signInClient, publicURL) = try await endpoints.firstResponse { endpoint async throws(ClientFailure) in
            let client = try SignInClient(endpoint, caFile: caFile)
            return (client, try await client.publicURL())
        }
        // Credentials are renewed at the profile's endpoint, so that endpoint must belong to the cluster that issues
        // them.
        let profileEndpoints = try profile.endpoints()
        if let profileEndpoint = profileEndpoints.first, !profileEndpoints.contains(signInClient.endpoint),
            !endpoints.contains(profileEndpoint), profileEndpoint != (try? APIEndpoint.parse(publicURL))
        {
            throw CommandFailure(
                "\(profile.displayName) is for \(profileEndpoint.url), but \(source.rawSetting("endpoint-url")?.origin ?? "") names another cluster; "
                    + "leave that out, or give another --profile")
        }
        await warnIfUnreachable(publicURL, respondingEndpoint: signInClient.endpoint, caFile: caFile)
        let flow = AuthorizationCodeFlow(signInClient: signInClient)
        let grant = remote ? try await flow.signInWithPastedCode() : try await flow.signInWithCallback()
        guard let session = grant.token.sessionARN else {
            throw CommandFailure("the answer of \(signInClient.endpoint.url) names no session")
        }
        try await LoginCache(sessionARN: session, directory: profile.cacheDirectory).write(grant.token)
        try await edit.write(session: session, nodes: endpoints + grant.nodes)
        await endPreviousSession(of: profile, at: signInClient)
        let result = ["profile": profile.name, "session": session, "endpoint_url": signInClient.endpoint.url]
        let hint =
            profile.name == "default" || EnvironmentVariables.text("AWS_PROFILE") == profile.name
            ? "" : "To use it: export AWS_PROFILE=\(profile.name)\n"
        FileHandles.print(
            options.format == .json
                ? JSONText.line(result)
                : "The profile \(profile.name) is signed in as \(callerARN(ofSession: session)).\n" + hint)
        if EnvironmentVariables.text("AWS_ACCESS_KEY_ID") != nil {
            FileHandles.printToStandardError(
                "AWS_ACCESS_KEY_ID is set, and takes precedence over AWS_PROFILE; unset it.")
        }
    }

    /// Warns if the public URL, to which every node redirects the browser, does not answer. The sign-in continues, since
    /// the browser may have another route to it.
    private func warnIfUnreachable(_ publicURL: String, respondingEndpoint: APIEndpoint, caFile: String?) async {
        guard let endpoint = try? APIEndpoint.parse(publicURL), endpoint != respondingEndpoint else { return }
        do throws(ClientFailure) {
            _ = try await SignInClient(endpoint, caFile: caFile, responseTimeout: .seconds(3)).publicURL()
        } catch {
            guard error.isRetryable, error.certificateError == nil else { return }
            FileHandles.printToStandardError(
                "Warning: the cluster's sign-in address \(endpoint.url) does not answer; if your browser cannot connect either, "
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
        } catch { FileHandles.printToStandardError("The profile's former session was not ended: \(error)") }
    }

    /// Rejects a profile that is already used for other credentials or for AWS itself.
    private func checkProfileIsUsable(_ profile: LoginProfile, _ source: ClientSettingsSource) async throws {
        _ = try source.read("profile", SharedConfig.profileName)
        let advice = "sign in with another one, such as --profile conclave"
        if let conflict = profile.conflictingCredentials {
            throw CommandFailure("\(profile.displayName) has \(conflict); \(advice)")
        }
        if (try? await profile.cache?.read(advice: advice))?.isIssuedByAWS == true {
            throw CommandFailure("\(profile.displayName) is signed in to AWS; \(advice)")
        }
        if source.rawSetting("profile") == nil, profile.values != nil, profile["endpoint_url"] == nil {
            throw CommandFailure(
                "\(profile.displayName) names no cluster, and all AWS clients of this user would change with it; \(advice)"
            )
        }
    }
}
