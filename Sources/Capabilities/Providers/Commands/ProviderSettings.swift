package import Operator
package import State

/// An allowed provider as `conclave apply` declares it. It has no token file, since nodes would send that file to the
/// provider.
package struct ProviderSettings: Codable, Equatable, Sendable {
    package struct Stored: Codable, Equatable, Sendable {
        package var settings: ProviderSettings
        package var isOnlyForSignIn: Bool
        package var hasTokenFile: Bool
        package var managedBy: [String]
    }

    package static let countMax = ProviderRule.countMax

    package var issuer: String
    package var connection: ProviderConnectionSettings
    package var keysUrl: String?
    package var refreshSeconds = ProviderRule.refreshSecondsDefault

    package init(issuer: String, connection: ProviderConnectionSettings) {
        self.issuer = issuer
        self.connection = connection
    }

    /// The same for all spellings of the issuer.
    package var name: String { ProviderRule.canonicalName(of: issuer) ?? issuer }

    package var validationError: String? { rule.validationError(allowsShortIntervals: false) }

    fileprivate var rule: ProviderRule {
        ProviderRule(
            issuer: issuer, hosts: connection.hosts, authorities: connection.authorities, keysURL: keysUrl,
            refreshSeconds: refreshSeconds)
    }
}

extension ProviderSettings {
    package static func all(in store: StateStore) throws -> [Stored] {
        try ProviderRecord.list(in: store).compactMap { try store.get(ProviderRule.key($0.name)) }.map { rule in
            var settings = ProviderSettings(
                issuer: rule.issuer, connection: .init(hosts: Set(rule.hosts).sorted(), authorities: rule.authorities))
            settings.keysUrl = rule.keysURL
            settings.refreshSeconds = rule.refreshSeconds
            return Stored(
                settings: settings, isOnlyForSignIn: rule.isImplied, hasTokenFile: rule.tokenFile != nil,
                managedBy: rule.managedBy ?? [])
        }
    }
}

extension AdminClient {
    package func allow(_ provider: ProviderSettings) throws {
        try sendIgnoringAnswer(AllowProviderRequest(rule: provider.rule))
    }

    package func remove(_ provider: ProviderSettings) throws {
        try send(RemoveProviderRequest(issuer: provider.issuer))
    }
}

extension Command {
    /// Returns nil for an invalid issuer.
    package static func setManagedBy(_ files: [String], ofProvider issuer: String) -> Command? {
        ProviderRule.canonicalName(of: issuer).map { Command(ProviderCommand.setManagedBy($0, files)) }
    }
}
