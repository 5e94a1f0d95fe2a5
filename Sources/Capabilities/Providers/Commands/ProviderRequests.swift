internal import CommandLine
internal import API
internal import Access
internal import AuditRecords
internal import Encodings
internal import Identities
internal import Operator
internal import State

struct ListProvidersRequest: AdminRequest {
    struct Answer: Codable { let providers: [AllowedIssuer] }

    static let path = ["issuer", "_0", "list"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? { nil }

    func answer(on node: NodeContext) async throws -> Answer {
        try await node.withProviders { providers, services in
            Answer(
                providers: try node.store.rows(ProviderRecord.all).map {
                    try AllowedIssuer($0.issuer, providers, services)
                })
        }
    }
}

/// Allows a provider, or replaces its rule and its fetched keys.
struct AllowProviderRequest: AdminRequest {
    let rule: ProviderRule

    enum CodingKeys: String, CodingKey { case rule = "_0" }

    static let path = ["issuer", "_0", "allow"]
    /// Replacing a rule ends the trust in the keys that the old one gave.
    static let impact = AdminImpact.intended
    var auditFields: AuditFields? { AuditFields(.write, ProvidersAuditAction.allowProvider, rule.auditDetails) }

    func answer(on node: NodeContext) async throws -> AllowedIssuer {
        try await node.allowProvider(rule.issuer) { _ in rule }
    }
}

extension ProviderRule {
    var auditDetails: KeyValuePairs<String, String?> {
        [
            "issuer": issuer, "hosts": addresses.map(\.description).joined(separator: " "), "keysUrl": keysURL,
            "tokenFile": tokenFile, "ownCa": "\(authorities != nil)",
        ]
    }
}

/// Fetches a provider's keys now, so that a key that it has withdrawn stops working.
struct RefreshProviderRequest: AdminRequest {
    let issuer: String

    enum CodingKeys: String, CodingKey { case issuer = "_0" }

    static let path = ["issuer", "_0", "refresh"]
    static let impact = AdminImpact.intended
    var auditFields: AuditFields? { AuditFields(.write, ProvidersAuditAction.refreshProviderKeys, ["issuer": issuer]) }

    func answer(on node: NodeContext) async throws -> AllowedIssuer {
        try await node.changeProviders { providers, services in
            _ = try await providers.refresh(issuer)
            return try AllowedIssuer(issuer, providers, services)
        }
    }
}

struct RemoveProviderRequest: AdminRequest {
    let issuer: String

    enum CodingKeys: String, CodingKey { case issuer = "_0" }

    static let path = ["issuer", "_0", "remove"]
    static let impact = AdminImpact.intended
    var auditFields: AuditFields? { AuditFields(.write, ProvidersAuditAction.removeProvider, ["issuer": issuer]) }

    func answer(on node: NodeContext) async throws {
        try await node.changeProviders { providers, services in
            _ = try await services.stateHandle.proposeAndWait(
                Command(ProviderCommand.remove(try providers.record(of: issuer).name)))
        }
    }
}

extension NodeContext {
    /// - Parameter makeRule: Returns the new rule, given the stored one.
    func allowProvider(_ issuer: String, makeRule: (ProviderRule?) throws -> ProviderRule) async throws -> AllowedIssuer
    {
        try await changeProviders { providers, services in
            try await services.stateHandle.merging {
                let stored = try providers.storedRule(of: issuer)
                let rule = try makeRule(stored)
                if let problem = rule.validationError(allowsShortIntervals: services.allowsShortSchedules) {
                    throw CommandFailure(problem)
                }
                // Fetch first, so that a faulty rule does not replace a working one.
                let published = try await FetchedProviderDocuments(by: rule).published
                try await providers.allow(rule, published: published, replacing: stored)
            }
            return try AllowedIssuer(issuer, providers, services)
        }
    }

    /// Runs `body` on the latest state, and rethrows a provider's failure as the command's.
    fileprivate func withProviders<Result>(_ body: (IdentityProviders, Services) async throws -> Result) async throws
        -> Result
    {
        let services = try await caughtUpServices()
        do {
            return try await body(try capability(ProvidersCapability.self).providers, services)
        } catch let failure as ProviderFailure { throw CommandFailure("\(failure)") }
    }

    /// Like ``withProviders(_:)``, but returns only when every responding node sees the change.
    fileprivate func changeProviders<Result>(_ change: (IdentityProviders, Services) async throws -> Result)
        async throws -> Result
    {
        let result = try await withProviders(change)
        try await waitForPropagation()
        return result
    }
}

/// An issuer as the operator sees it.
struct AllowedIssuer: Codable {
    let issuer: String
    let hosts: [String]
    let hasCa: Bool
    let tokenFile: String?
    let keysUrl: String?
    let refreshSeconds: Int64
    let onlyForSignIn: Bool
    /// The IDs of the fetched keys.
    let keys: [String]
    let fetchedAt: String?
    let stale: Bool
    let failure: String?
    /// ARNs of this issuer's providers, in any account, that have registered keys and therefore do not use the fetched
    /// ones.
    let withRegisteredKeys: [String]

    fileprivate init(_ issuerName: String, _ providers: IdentityProviders, _ services: Services) throws {
        let rule = try providers.rule(of: issuerName)
        let record = try providers.record(of: issuerName).record
        issuer = rule.issuer
        hosts = rule.addresses.map(\.description)
        hasCa = rule.authorities != nil
        tokenFile = rule.tokenFile
        keysUrl = rule.keysURL
        refreshSeconds = rule.refreshSeconds
        onlyForSignIn = rule.isImplied
        keys = try record.published.map { try JSONWebKeySet($0.keySet).keyIDs } ?? []
        fetchedAt = record.fetchedAt.map { UTCTime(millisecondsSince1970: $0.millisecondsSince1970).text }
        stale = record.isStale(at: services.now())
        failure = record.failure
        withRegisteredKeys = try services.identities.providers(ofIssuer: rule.issuer).filter { $0.keySet != nil }.map(
            \.arn)
    }
}
