internal import CommandLine
internal import HTTPClient

extension ClientSettingsSource {
    /// Describes settings that are valid, but probably select another identity or cluster than the user expects.
    package var warnings: [String] {
        guard !usesJobToken, !usesAppToken else { return [] }
        // Settings that cannot be resolved get an error instead.
        let resolved = try? resolveIdentity()
        var warnings = syntaxWarnings(includingFatal: resolved != nil)
        guard let resolved, (try? mainEndpoints()) != nil else { return warnings }
        if rawSetting("profile") != nil, let profileFailure {
            warnings.append("\(profileFailure); the credentials come from \(resolved.origin)")
        }
        // A profile without an endpoint is for AWS, so variables that override it are the usual way to a cluster.
        if !isProfileFromFlag, let selection = rawSetting("profile", in: .variable), let profile,
            !endpointSettings(ofProfile: profile.name).isEmpty
        {
            let names = variablesThatOverride(profile, resolved)
            if !names.isEmpty {
                let (verb, pronoun) = names.count == 1 ? ("overrides", "it") : ("override", "them")
                warnings.append(
                    "\(names.joined(separator: ", ")) \(verb) \(profile.displayName) of \(selection.origin); "
                        + "unset \(pronoun), or give --profile \(profile.quotedName)")
            }
        }
        // No cluster answers plain HTTP, so such an endpoint is meant for other programs.
        for service in AWSService.allCases {
            guard let setting = try? endpointSetting(for: service), setting.origin == service.endpointVariable,
                (try? setting.endpoints()) == nil, !setting.text.hasPrefix("http://")
            else { continue }
            warnings.append("\(setting.origin) is ignored, since it is not like https://HOST:PORT")
        }
        return warnings
    }

    /// Describes the first few syntax problems of the selected profile and of its source profiles.
    private func syntaxWarnings(includingFatal: Bool) -> [String] {
        guard let profile else { return [] }
        let chain = sequence(first: profile) { $0["source_profile"].flatMap { profiles.profile(named: $0.text) } }
        var seen: Set<String> = []
        let warnings = chain.prefix(Self.roleChainLengthMax + 1).flatMap(\.problems)
            .filter { includingFatal || !$0.problem.isFatal }.map { $0.problem.description(in: $0.file) }
        return Array(warnings.filter { seen.insert($0).inserted }.prefix(5))
    }

    /// The variables that are in effect, and differ from what the profile defines.
    private func variablesThatOverride(_ profile: SharedProfiles.Profile, _ resolved: ResolvedIdentity) -> [String] {
        var overrides: [RawSetting] = []
        if profile.hasCredentials {
            if let key = variableSetting("AWS_ACCESS_KEY_ID"), resolved.identity == .environmentVariables {
                if key.text != profile["aws_access_key_id"]?.text || profile["role_arn"] != nil {
                    overrides.append(key)
                }
            } else if let token = variableSetting("AWS_WEB_IDENTITY_TOKEN_FILE"),
                resolved.origin.hasSuffix(token.origin), token.text != profile["web_identity_token_file"]?.text
            {
                overrides.append(token)
            }
        }
        if let role = roleSetting(for: resolved.identity), let own = profile["role_arn"], own.text != role.text {
            overrides.append(role)
        }
        let listedNodes = (try? profile[SharedConfig.nodesKey]?.endpoints()) ?? []
        for service in AWSService.allCases {
            guard let setting = try? endpointSetting(for: service), let node = try? setting.endpoints().first,
                let own = try? profileEndpointSetting(for: service)
            else { continue }
            if !(listedNodes + ((try? own.endpoints()) ?? [])).contains(node) { overrides.append(setting) }
        }
        for name in ["region", "ca-bundle"] {
            guard let setting = rawSetting(name), let own = profileSetting(name) else { continue }
            if (try? expandingHome(setting.text)) != (try? expandingHome(own.text)) { overrides.append(setting) }
        }
        return Set(overrides.map(\.origin).filter { $0.hasPrefix("AWS_") }).sorted()
    }
}
