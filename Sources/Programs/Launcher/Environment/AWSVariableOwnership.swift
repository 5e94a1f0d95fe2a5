internal import AWSClient
internal import CommandLine

/// Finds the inherited AWS variables that lead to the cluster. The other ones are the program's own.
struct AWSVariableOwnership {
    static let endpointName = "AWS_ENDPOINT_URL"
    /// In botocore's order of precedence.
    private static let profileNames = ["AWS_DEFAULT_PROFILE", "AWS_PROFILE"]

    /// The `AWS_ENDPOINT_URL*` variables that name the cluster.
    private(set) var endpointVariables: Set<String> = []
    /// The variables that select a profile of the cluster.
    private(set) var profileVariables: Set<String> = []
    /// Whether `AWS_ACCESS_KEY_ID` is the key that `run` uses, or a profile shows that it is a key of the cluster.
    private(set) var isKeyOfCluster = false
    /// The settings whose servers may be the cluster, but do not answer.
    private(set) var unansweredSettings: Set<String> = []

    private let recognizer: ClusterRecognizer
    /// Whether servers are asked. That is needed only if the program would otherwise inherit credentials.
    private let asksServers: Bool
    private var verdicts: [String: ClusterRecognizer.Verdict] = [:]

    init(_ client: APIClient, source: ClientSettingsSource, keepsCredentials: Bool) async {
        let settings = client.settings
        recognizer = ClusterRecognizer(settings)
        asksServers =
            settings.isIndependentOfAWS && !keepsCredentials
            && EnvironmentVariables.credentialNames.contains {
                $0.hasPrefix("AWS_") && EnvironmentVariables.text($0) != nil
            }
        var endpoints: [RawSetting] = []
        _ = EnvironmentVariables.entries { name in
            guard name.hasPrefix(Self.endpointName), let text = EnvironmentVariables.text(name) else { return false }
            endpoints.append(RawSetting(text: text, origin: name))
            return false
        }
        for setting in endpoints where await namesCluster([setting]) { endpointVariables.insert(setting.origin) }
        let exportedKeyID = EnvironmentVariables.text("AWS_ACCESS_KEY_ID")
        if let exportedKeyID, settings.isIndependentOfAWS { isKeyOfCluster = await client.usesKey(exportedKeyID) }
        // With a job's token, no profile is read.
        if case .job = settings.identity { return }
        for variable in Self.profileNames {
            guard let name = EnvironmentVariables.text(variable) else { continue }
            let namesCluster = await namesCluster(source.endpointSettings(ofProfile: name))
            if namesCluster || name == source.profileName && !source.usesAppToken { profileVariables.insert(variable) }
        }
        let profile = Self.profileNames.lazy.compactMap(EnvironmentVariables.text).first ?? "default"
        guard let exportedKeyID else { return }
        // A profile without credentials signs with the exported key, unless a variable replaces its endpoint.
        let usesExportedKey =
            source.accessKeyID(ofProfile: profile) == exportedKeyID
            || !source.hasCredentials(profile: profile) && EnvironmentVariables.text(Self.endpointName) == nil
        if usesExportedKey, await namesCluster(source.endpointSettings(ofProfile: profile)) { isKeyOfCluster = true }
    }

    private mutating func namesCluster(_ settings: [RawSetting]) async -> Bool {
        let urls = settings.flatMap { setting in setting.items.map { (url: $0.text, origin: setting.origin) } }
        if urls.contains(where: { recognizer.isListed($0.url) }) { return true }
        for (url, origin) in urls where asksServers {
            if verdicts[url] == nil { verdicts[url] = await recognizer.verdict(on: url) }
            if verdicts[url] == .cluster { return true }
            if verdicts[url] == .unknown { unansweredSettings.insert(origin) }
        }
        return false
    }
}
