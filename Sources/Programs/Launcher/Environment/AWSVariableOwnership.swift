internal import AWSClient
internal import CommandLine

/// Finds the inherited AWS variables that lead to the cluster or hold credentials for it. The other ones are the
/// program's own. The cluster or another server is asked only about a key or an address that the connection does not use.
struct AWSVariableOwnership {
    private static let endpointName = "AWS_ENDPOINT_URL"
    private static let keyNames: Set = [
        "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN", "AWS_SECURITY_TOKEN",
        "AWS_CREDENTIAL_EXPIRATION",
    ]
    private static let profileNames: Set = ["AWS_DEFAULT_PROFILE", "AWS_PROFILE"]
    private static let roleNames: Set = ["AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_ROLE_ARN", "AWS_ROLE_SESSION_NAME"]
    /// A session token of Conclave begins with its format and a small key number; see `SessionTokens`.
    private static let sessionTokenPrefixes = ["AQAA", "AgAA"]

    /// The `AWS_ENDPOINT_URL*` variables that name the cluster.
    private(set) var endpointVariables: Set<String> = []
    /// The variables that hold or select credentials for the cluster.
    private(set) var credentialVariables: Set<String> = []
    /// Whether the program has an `AWS_ENDPOINT_URL*` variable for another server.
    private(set) var hasOwnEndpoint = false

    private let recognizer: ClusterRecognizer
    private var verdicts: [String: ClusterRecognizer.Verdict] = [:]

    /// - Throws: If the cluster does not say whose the exported key is.
    init(_ client: APIClient, source: ClientSettingsSource) async throws {
        let settings = client.settings
        let variable = EnvironmentVariables.text
        recognizer = ClusterRecognizer(settings)
        var endpoints: [RawSetting] = []
        _ = EnvironmentVariables.entries { name in
            guard name.hasPrefix(Self.endpointName), let text = variable(name) else { return false }
            endpoints.append(RawSetting(text: text, origin: name))
            return false
        }
        let clusterNames = [Self.endpointName] + AWSService.allCases.map(\.endpointVariable)
        for setting in endpoints
        where await verdict(on: [setting], asking: clusterNames.contains(setting.origin)) == .cluster {
            endpointVariables.insert(setting.origin)
        }
        let all = EnvironmentVariables.credentialNames.filter { $0.hasPrefix("AWS_") }
        if let id = variable("AWS_ACCESS_KEY_ID") {
            // The endpoint goes with its key, also while it does not answer.
            let endpoint = [AWSService.secretsManager.endpointVariable, Self.endpointName].compactMap { name in
                endpoints.first { $0.origin == name }
            }.prefix(1)
            let isOtherServer = await verdict(on: Array(endpoint)) == .otherServer
            if try await isKeyOfCluster(id, client, isForOtherServer: isOtherServer && !endpoint.isEmpty) {
                credentialVariables = Self.keyNames
                if !isOtherServer { endpointVariables.formUnion(endpoint.map(\.origin)) }
            }
        } else if !endpointVariables.isEmpty {
            // An SDK would take whichever credentials it finds to the cluster.
            credentialVariables = all
        }
        hasOwnEndpoint = endpoints.count > endpointVariables.count
        var usesProfile = false
        switch settings.identity.root {
        case .profile, .configProfile, .login, .external(.process): usesProfile = true
        case .external(.container): credentialVariables.formUnion(all.filter { $0.hasPrefix("AWS_CONTAINER_") })
        case .webIdentity(let file):
            if file == variable("AWS_WEB_IDENTITY_TOKEN_FILE") { credentialVariables.formUnion(Self.roleNames) }
        case .environmentVariables, .appToken, .job, .role: break
        }
        if !settings.isIndependentOfAWS, let role = settings.roleARN, role == variable("AWS_ROLE_ARN") {
            credentialVariables.formUnion(Self.roleNames)
        }
        for name in Self.profileNames {
            guard let profile = variable(name) else { continue }
            let isUsed = usesProfile && profile == source.profileName
            if await isUsed ? true : verdict(on: source.endpointSettings(ofProfile: profile)) == .cluster {
                credentialVariables.insert(name)
            }
        }
    }

    private func isKeyOfCluster(_ id: String, _ client: APIClient, isForOtherServer: Bool) async throws -> Bool {
        if await client.usesKey(id) { return true }
        // No cluster has a record of its sessions, and another server's token must not be sent.
        if let token = EnvironmentVariables.text("AWS_SESSION_TOKEN"), id.hasPrefix("ASIA") {
            return Self.sessionTokenPrefixes.contains(where: token.hasPrefix) && !isForOtherServer
        }
        guard id.isVisibleASCII, id.utf8.count <= 128 else { return false }
        return try await client.hasAccessKey(id) ?? !endpointVariables.isEmpty
    }

    private mutating func verdict(on settings: [RawSetting], asking: Bool = true) async -> ClusterRecognizer.Verdict {
        let urls = settings.flatMap(\.items).map(\.text)
        if urls.contains(where: recognizer.isListed) { return .cluster }
        for url in urls where asking && verdicts[url] == nil { verdicts[url] = await recognizer.verdict(on: url) }
        let all = urls.map { verdicts[$0] }
        return all.contains(.cluster) ? .cluster : all.contains(.unknown) ? .unknown : .otherServer
    }
}
