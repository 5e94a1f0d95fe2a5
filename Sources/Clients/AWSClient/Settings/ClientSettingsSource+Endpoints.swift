package import CommandLine
internal import Encodings
package import HTTPClient

/// The services that have endpoint settings of their own. The raw value is the signing name.
package enum AWSService: String, CaseIterable, Sendable {
    case secretsManager = "secretsmanager"
    case ssm, sts, iam, kms, lambda, cloudtrail, signin

    /// The service's key in a `services` section.
    var configKey: String { self == .secretsManager ? "secrets_manager" : rawValue }
    package var endpointVariable: String { "AWS_ENDPOINT_URL_" + configKey.uppercased() }
}

/// The nodes at which a service is called, in the order to try them.
package struct ServiceEndpoints: Sendable {
    /// Never empty.
    package let nodes: [APIEndpoint]
    /// The settings that named the nodes.
    package let origin: String
    /// Whether AWS's tools read that setting too, so that it may be meant for another server.
    let isFromAWSSettings: Bool
}

extension ClientSettingsSource {
    package static let nodesVariable = EnvironmentVariables.name(of: "endpoints")

    /// The cluster's nodes, which are the endpoints of Secrets Manager.
    ///
    /// - Throws: ``CommandFailure`` if none is configured. There is no default, so that AWS is never called by mistake.
    package func clusterEndpoints() throws(CommandFailure) -> ServiceEndpoints {
        if let endpoints = try configuredEndpoints(for: .secretsManager) { return endpoints }
        if let fallbackRefusal { throw fallbackRefusal }
        if let setting = settingThatIgnoresEndpoints {
            throw CommandFailure(
                "no cluster to ask: \(setting.origin) hides the endpoints in variables and profiles; unset it, or give --endpoint-url"
            )
        }
        let failure = missingSettingError("endpoint-url", "cluster to ask")
        guard file == nil, profileFailure == nil, !hasFallbackProfile, !usesJobToken else { throw failure }
        throw CommandFailure(
            "\(failure); for an application, set \(EnvironmentVariables.appToken); to sign in, run 'conclave login URL'"
        )
    }

    /// The cluster's nodes or, if Secrets Manager has no endpoint, those of the first service that has one.
    func mainEndpoints() throws(CommandFailure) -> ServiceEndpoints {
        for service in AWSService.allCases {
            if let endpoints = try? endpoints(for: service) { return endpoints }
        }
        do { return try clusterEndpoints() } catch {
            guard hasFallbackProfile, profileName != Self.fallbackProfileName, !isIndependentOfAWS,
                !isProfileFromFlag, flags["endpoint-url"] == nil, file == nil, fallbackRefusal == nil
            else { throw error }
            let name = Self.fallbackProfileName
            throw CommandFailure("\(error); to use the profile \(name), set \(EnvironmentVariables.profile)=\(name)")
        }
    }

    /// Whether the fallback profile exists, and the other settings name no endpoint. A mistyped profile or endpoint
    /// stays an error, since it may be meant for another cluster than the fallback's.
    var needsFallbackProfile: Bool {
        guard variable(EnvironmentVariables.noFallbackProfile) == nil else { return false }
        guard hasFallbackProfile, profileFailure == nil, rawSetting("profile", in: .file) == nil else { return false }
        let endpointSettings = [
            rawSetting("endpoint-url"), variableSetting(AWSService.secretsManager.endpointVariable),
            variableSetting("AWS_ENDPOINT_URL"),
        ]
        do throws(CommandFailure) {
            try profile?.checkSyntax()
            return try profileEndpointSetting(for: .secretsManager) == nil && endpointSettings.allSatisfy { $0 == nil }
                && (try? mainEndpoints()) == nil
        } catch { return false }
    }

    /// The error for a variable that is meant to select a cluster, but does not. A script whose `$STAGING_URL` is unset
    /// must not write to the fallback profile's cluster.
    var conflictWithFallback: CommandFailure? {
        let name = Self.fallbackProfileName
        let selectors =
            [EnvironmentVariables.profile, "AWS_ENDPOINT_URL", Self.nodesVariable]
            + AWSService.allCases.map(\.endpointVariable)
        let empty = selectors.filter(EnvironmentVariables.isEmpty)
        if !empty.isEmpty {
            let names = empty.joined(separator: " and ")
            return CommandFailure(
                "no cluster to ask: \(names) \(empty.count == 1 ? "is" : "are") empty; "
                    + "name a cluster in AWS_ENDPOINT_URL or \(EnvironmentVariables.profile), "
                    + "or unset \(names) to use the profile \(name)")
        }
        guard let list = variableSetting(Self.nodesVariable) else { return nil }
        let listedNodes = (try? list.endpoints()) ?? []
        if fallbackNodes.contains(where: listedNodes.contains) { return nil }
        return CommandFailure(
            "no cluster to ask: \(list.origin) lists no node of the profile \(name); set AWS_ENDPOINT_URL to one of "
                + "the listed nodes, or unset \(list.origin) to use that profile")
    }

    /// The addresses that the fallback profile has for its cluster.
    private var fallbackNodes: [APIEndpoint] {
        var source = self
        source.selectOwnProfile(RawSetting(text: Self.fallbackProfileName, origin: "default"))
        let endpoints = (try? source.profileEndpointSetting(for: .secretsManager)?.endpoints()) ?? []
        let listedNodes = (try? source.profile?[SharedConfig.nodesKey]?.endpoints()) ?? []
        return endpoints.contains(where: listedNodes.contains) ? endpoints + listedNodes : endpoints
    }

    /// The selected profile or else the fallback, if it names the cluster that is being called.
    var profileWithEndpoint: SharedProfiles.Profile? {
        [profile, profiles.profile(named: Self.fallbackProfileName)].compactMap(\.self).first(where: namesCluster)
    }

    /// A profile's `endpoint_url`, and those of its `services` section for the services of a cluster.
    package func endpointSettings(ofProfile name: String) -> [RawSetting] {
        guard let profile = profiles.profile(named: name) else { return [] }
        let ofServices = AWSService.allCases.map { try? profiles.serviceEndpoint($0.configKey, of: profile) }
        return ([profile["endpoint_url"]] + ofServices).compactMap(\.self)
    }

    private func namesCluster(_ profile: SharedProfiles.Profile) -> Bool {
        let nodes = (try? endpoints()) ?? []
        return (try? profile["endpoint_url"]?.endpoints())?.contains(where: nodes.contains) == true
    }

    /// Whether a nested command that inherits no endpoint could switch to the fallback profile, and so to another cluster.
    package var mayFallBackElsewhere: Bool {
        if usesJobToken || usesAppToken { return true }
        guard profileName != Self.fallbackProfileName else { return false }
        // The program may not inherit the variables that name other files than those in the home directory.
        let atHome = ClientSettingsSource(variable: { [variable] in $0 == "HOME" ? variable($0) : nil })
        return hasFallbackProfile || atHome.hasFallbackProfile
    }

    private var hasFallbackProfile: Bool { profiles.profile(named: Self.fallbackProfileName) != nil }

    /// Whether the user has named a profile, an endpoint or an application token, even if it turns out to be unusable.
    package var hasClusterSettings: Bool {
        usesAppToken
            || (rawSetting("profile") ?? rawSetting("endpoint-url") ?? variableSetting("AWS_ENDPOINT_URL")) != nil
    }

    package func endpoints() throws(CommandFailure) -> [APIEndpoint] { try clusterEndpoints().nodes }

    /// Resolves a service's endpoints. The cluster stands in where botocore would call AWS, and for an endpoint that
    /// cannot be a cluster's, since that is meant for other programs.
    package func endpoints(for service: AWSService) throws(CommandFailure) -> ServiceEndpoints {
        func isAWS(_ endpoints: ServiceEndpoints) -> Bool { AWSHost.isAWS(endpoints.nodes[0].address.host) }
        guard let own = try? configuredEndpoints(for: service), !isAWS(own) || (try? isAWS(clusterEndpoints())) == true
        else { return try clusterEndpoints() }
        return own
    }

    func configuredEndpoints(for service: AWSService) throws(CommandFailure) -> ServiceEndpoints? {
        guard let setting = try endpointSetting(for: service) else { return nil }
        let nodes = try setting.endpoints()
        guard let first = nodes.first else { return nil }
        let isFromAWSSettings = try !isOwnEndpointSetting(setting, of: service)
        // AWS's settings hold one address, so separate settings list all nodes. A list without that address belongs to
        // another cluster.
        if nodes.count == 1, flags["endpoint-url"] == nil, !usesAppToken {
            for list in nodeLists {
                let listedNodes = try list.endpoints()
                guard listedNodes.contains(first) else { continue }
                return ServiceEndpoints(
                    nodes: nodes + listedNodes.filter { $0 != first }, origin: "\(setting.origin), and \(list.origin)",
                    isFromAWSSettings: isFromAWSSettings)
            }
        }
        return ServiceEndpoints(nodes: nodes, origin: setting.origin, isFromAWSSettings: isFromAWSSettings)
    }

    /// Whether the endpoint was named for Conclave alone: by the option, the configuration file, the application token,
    /// the profile of `CONCLAVE_PROFILE`, or the fallback profile.
    private func isOwnEndpointSetting(_ setting: RawSetting, of service: AWSService) throws(CommandFailure) -> Bool {
        let explicitOrigins = [Layer.flag, .file].map { rawSetting("endpoint-url", in: $0)?.origin }
        if isIndependentOfAWS || explicitOrigins.contains(setting.origin) { return true }
        guard profileName == Self.fallbackProfileName else { return false }
        return try profileEndpointSetting(for: service)?.origin == setting.origin
    }

    /// Follows botocore: the service's variable, the general variable, the `services` section, and the profile.
    func endpointSetting(for service: AWSService) throws(CommandFailure) -> RawSetting? {
        if let flag = rawSetting("endpoint-url", in: .flag) { return flag }
        if let token = try appToken?.get() {
            return RawSetting(
                text: token.endpoints.map(\.url).joined(separator: ","), origin: AppToken.origin)
        }
        let fileSetting = rawSetting("endpoint-url", in: .file)
        guard settingThatIgnoresEndpoints == nil else { return fileSetting }
        // If the configuration file names the cluster, a variable that is meant for other programs must not redirect
        // one of its services.
        if let fileSetting, service != .secretsManager,
            try endpointSetting(for: .secretsManager)?.origin == fileSetting.origin
        {
            return fileSetting
        }
        if let setting = variableSetting(service.endpointVariable) ?? variableSetting("AWS_ENDPOINT_URL") {
            guard isProfileFromFlag, try profileEndpointSetting(for: service) != nil else { return setting }
        }
        if let fileSetting { return fileSetting }
        return try profileEndpointSetting(for: service)
    }

    func profileEndpointSetting(for service: AWSService) throws(CommandFailure) -> RawSetting? {
        guard let profile else { return nil }
        return try profiles.serviceEndpoint(service.configKey, of: profile) ?? profile["endpoint_url"]
    }

    private var nodeLists: [RawSetting] {
        let lists = [variableSetting(Self.nodesVariable), profile?[SharedConfig.nodesKey]]
        return (isProfileFromFlag ? lists.reversed() : lists).compactMap(\.self)
    }

    private var settingThatIgnoresEndpoints: RawSetting? {
        let fromVariable = variableSetting("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS")
        let fromProfile = profile?["ignore_configured_endpoint_urls"]
        let setting = isProfileFromFlag ? fromProfile ?? fromVariable : fromVariable ?? fromProfile
        return setting?.text.lowercased() == "true" ? setting : nil
    }
}

extension RawSetting {
    /// Parses a comma-separated list of endpoints.
    package func endpoints() throws(CommandFailure) -> [APIEndpoint] {
        try items.map { item throws(CommandFailure) in try item.parse(APIEndpoint.parse) }
    }
}
