internal import ArgumentParser
package import CommandLine

/// Operator-supplied settings for connecting to a provider.
package struct ProviderConnectionSettings: Codable, Equatable, Sendable {
    /// Allowed hosts in addition to the issuer's own.
    package var hosts: [String]
    /// The CA certificates in PEM format; nil uses the system's CAs. The property's name is also its JSON key.
    package var authorities: String?

    package init(hosts: [String] = [], authorities: String? = nil) {
        self.hosts = hosts
        self.authorities = authorities
    }
}

/// The flags of every command that allows an issuer.
package struct ProviderOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "A host that nodes may call for this provider, besides the issuer's own. Repeatable.",
            valueName: "host[:port]"))
    var allowHost: [String] = []
    @Option(
        help: ArgumentHelp(
            "PEM file with the CA of the provider's hosts. The cluster stores it. (default: the system's)",
            valueName: "file"))
    var caFile: String?

    package init() {}

    package var hasHosts: Bool { !allowHost.isEmpty }
    package var hasCA: Bool { caFile != nil }

    package func connectionSettings() throws(CommandFailure) -> ProviderConnectionSettings {
        guard let caFile else { return ProviderConnectionSettings(hosts: allowHost) }
        return ProviderConnectionSettings(
            hosts: allowHost, authorities: try CAFile.certificates(in: caFile, of: "provider"))
    }
}
