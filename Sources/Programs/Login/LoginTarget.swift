internal import AWSClient
internal import CommandLine
internal import Crypto
internal import Glibc
internal import HTTPClient

/// The cluster of a sign-in, verified and known to be the profile's.
struct LoginTarget {
    /// Connects to the node that has answered.
    let client: SignInClient
    let publicURL: String
    let trust: ClusterTrust
    /// The addresses for the profile, its `endpoint_url` first.
    let endpoints: [APIEndpoint]

    /// Also accepts the address of a page of the console.
    static func parseURL(_ text: String) throws(InvalidValue) -> APIEndpoint {
        let parts = text.trimmed.prefix { $0 != "#" }.split(separator: "/", omittingEmptySubsequences: false)
        let isConsole = parts.count > 3 && parts[3] == "console"
        return try APIEndpoint.parse(isConsole ? parts[..<3].joined(separator: "/") : text.trimmed)
    }

    /// Finds the cluster of `conclave login URL`.
    init(url: APIEndpoint, fingerprint: Digest?, _ profile: LoginProfile, _ source: ClientSettingsSource) async throws {
        // Only the profile can say that the address is its cluster's, since the sign-in may replace the profile's CA.
        let nodes = profile.hasEndpoint(in: source) ? try source.endpoints() : [url]
        guard nodes.contains(url) else {
            throw CommandFailure(
                "\(profile.displayName) is for another cluster, \(nodes[0].url); "
                    + "use that address if it is the same one, add --profile NAME to keep both, or remove the profile from '\(profile.configFile)'"
            )
        }
        let caFile = try source.caFile()
        let configured = ClusterTrust(caFile: caFile)
        let isFromFlag = source.flags["ca-bundle"] != nil
        if isFromFlag { _ = try configured.tls.context() }
        // A CA that differs from the one on this machine may be an attacker's, so neither a quick "yes" nor the
        // system's authorities may replace it.
        let reliesOnSystem = caFile == nil && profile.cache != nil
        let hasCA = caFile.map { access($0, F_OK) == 0 } ?? false
        (client, publicURL, trust) = try await nodes.firstResponse(retrying: .interactive) {
            endpoint async throws(ClientFailure) in
            try SignInClient.checkIsNotAWS(endpoint)
            let trust = try await ClusterTrust.establish(
                with: endpoint, fingerprint: fingerprint,
                known: [hasCA ? configured : .system], mayAsk: !hasCA && !reliesOnSystem)
            let client = try SignInClient(endpoint, tls: trust.tls)
            return (client, try await client.publicURL(), trust)
        }
        endpoints = nodes + [try? APIEndpoint.parse(publicURL)].compactMap(\.self)
    }

    /// Finds the cluster that options, variables and the profile name.
    init(_ profile: LoginProfile, _ source: ClientSettingsSource, savedCAFile: String) async throws {
        endpoints = try profile.configuredEndpoints(source)
        guard source.rawSetting("region") != nil else {
            throw CommandFailure(
                "\(profile.displayName) names no region: give the cluster's with --region, "
                    + "or run 'conclave login \(endpoints[0].url)'")
        }
        trust = ClusterTrust(caFile: try source.caFile())
        var tls = trust.tls
        if trust == .file(savedCAFile) { tls.unknownCAAdvice = ClusterTrust.currentLineAdvice }
        (client, publicURL) = try await endpoints.firstResponse(retrying: .interactive) {
            endpoint async throws(ClientFailure) in
            let client = try SignInClient(endpoint, tls: tls)
            return (client, try await client.publicURL())
        }
        // Credentials are renewed at the profile's endpoint, so that endpoint must belong to the cluster that issues
        // them.
        let profileEndpoints = try profile.endpoints()
        if let profileEndpoint = profileEndpoints.first, !profileEndpoints.contains(client.endpoint),
            !endpoints.contains(profileEndpoint), profileEndpoint != (try? APIEndpoint.parse(publicURL))
        {
            let origin = source.rawSetting("endpoint-url")?.origin ?? ""
            throw CommandFailure(
                "\(profile.displayName) is for \(profileEndpoint.url), but \(origin) names another cluster; "
                    + "leave that out, or give another --profile")
        }
    }

    /// The CAs for the profile. Those that came from the cluster follow its CA rotations.
    func trustToSave(savedCAFile: String) async -> ClusterTrust {
        switch trust {
        case .downloaded, .file(savedCAFile): await trust.refreshed(from: client.endpoint)
        case .file, .system: trust
        }
    }
}
