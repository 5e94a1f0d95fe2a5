package import CommandLine
internal import HTTPClient

/// A setting that is in effect, and where it came from. It never contains a secret.
package struct ResolvedSetting: Encodable, Sendable {
    package let name: String
    package let value: String
    package let origin: String
}

extension ClientSettingsSource {
    /// Explains how `settings` were resolved from this source. Lists a service only if it is not at the cluster.
    package func explain(_ settings: ClientSettings) throws(CommandFailure) -> [ResolvedSetting] {
        var rows: [ResolvedSetting] = []
        func add(_ name: String, _ value: String, from origin: String?) {
            rows.append(ResolvedSetting(name: name, value: value, origin: origin ?? "default"))
        }
        if profile != nil { add("profile", profileName, from: rawSetting("profile")?.origin) }
        add("credentials", settings.identity.summary, from: try resolveIdentity().origin)
        if let role = roleSetting(for: settings.identity) { add("role-arn", role.text, from: role.origin) }
        let cluster = try? clusterEndpoints()
        if let cluster { add("endpoint-url", cluster.nodes.map(\.url).joined(separator: ","), from: cluster.origin) }
        for service in AWSService.allCases {
            guard let own = try? endpoints(for: service), own.nodes != cluster?.nodes else { continue }
            add("endpoint-url of \(service.rawValue)", own.nodes.map(\.url).joined(separator: ","), from: own.origin)
        }
        add("region", settings.region, from: rawSetting("region")?.origin)
        if settings.tokenCAs.isEmpty {
            add("ca-bundle", settings.caFile ?? "the system's", from: rawSetting("ca-bundle")?.origin)
        } else {
            add("ca-bundle", "the token's and the system's", from: AppToken.origin)
        }
        return rows
    }
}

extension ClientIdentity {
    fileprivate var summary: String {
        switch self {
        case .environmentVariables, .profile, .configProfile: "access key"
        case .appToken(let token): "access key \(token.accessKeyID)"
        case .webIdentity: "web identity token"
        case .job: "token of the CI job"
        case .login: "sign-in"
        case .external(.process): "credential process"
        case .external(.container): "container endpoint"
        case .role(let role, let source): "\(source.summary), then \(role.arn)"
        }
    }
}
