internal import AWSClient
internal import ArgumentParser
internal import CommandLine
internal import HTTPClient

/// Options that select the profile and the cluster for `login` and `logout`.
struct LoginOptions: ParsableArguments {
    @Option(help: "The profile in ~/.aws/config. (or CONCLAVE_PROFILE; default: conclave)")
    var profile: String?

    @Option(help: "Where the cluster is: https://HOST:PORT. (or AWS_ENDPOINT_URL; default: the profile's)")
    var endpointUrl: String?

    @Option(
        help: "PEM file of the authorities to trust. (or AWS_CA_BUNDLE; default: the profile's, or those of the system)"
    )
    var caBundle: String?

    @Option(help: "Output: text or json.")
    var format = OutputFormat.text

    /// Loads the profile and its settings, even if an environment variable supplies an access key.
    ///
    /// - Parameter ignoringAWS: Whether to take a profile for Conclave alone, even if AWS's settings name an endpoint.
    func read(region: String? = nil, ignoringAWS: Bool = false) throws(CommandFailure) -> (
        profile: LoginProfile, source: ClientSettingsSource
    ) {
        var source = settingsSource(region: region)
        if ignoringAWS, !source.isIndependentOfAWS {
            source.selectOwnProfile(
                RawSetting(text: profile ?? ClientSettingsSource.fallbackProfileName, origin: "--profile"))
        }
        if let refusal = source.fallbackRefusal { throw refusal }
        // All of the user's AWS clients follow `[default]`, and may follow `AWS_PROFILE`.
        let isNamed = source.rawSetting("profile") != nil
        let isForAWS = source.profileFailure == nil && source.endpointSettings(ofProfile: source.profileName).isEmpty
        if profile == nil, !source.isIndependentOfAWS, !isNamed || isForAWS {
            source.selectProfile(RawSetting(text: ClientSettingsSource.fallbackProfileName, origin: "default"))
        }
        return (try LoginProfile(source), source)
    }

    /// The settings with the profile that other commands select.
    func settingsSource(region: String? = nil) -> ClientSettingsSource {
        let flags = ["profile": profile, "endpoint-url": endpointUrl, "ca-bundle": caBundle, "region": region]
        return ClientSettingsSource(flags: flags.compactMapValues(\.self), variable: EnvironmentVariables.text)
    }
}

extension LoginProfile {
    /// The phrase "the profile NAME", for use in messages.
    var displayName: String { "the profile \(name.asOneLine)" }

    func hasEndpoint(in source: ClientSettingsSource) -> Bool {
        source.rawSetting("endpoint-url") != nil || self["endpoint_url"] != nil
    }

    /// The nodes that the settings name.
    func configuredEndpoints(_ source: ClientSettingsSource) throws(CommandFailure) -> [APIEndpoint] {
        guard hasEndpoint(in: source) else {
            throw CommandFailure(
                "\(displayName) in '\(configFile)' names no cluster: run 'conclave login URL' with its address, "
                    + "or name another profile with --profile"
            )
        }
        return try source.endpoints()
    }
}
