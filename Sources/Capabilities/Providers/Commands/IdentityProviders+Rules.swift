internal import ByteCodec
internal import CommandLine
package import API
internal import Identities
internal import State

/// Operator changes to provider rules.
extension IdentityProviders {
    /// Allows the sign-in issuer without contacting it. An existing operator rule for the issuer is kept, and gains the
    /// hosts and CA from `settings`.
    ///
    /// - Parameter keepsHosts: Whether a rule that exists only for sign-in keeps its hosts.
    /// - Parameter keepsCA: The same for its CA.
    package func allowForSignIn(
        _ issuer: String, _ settings: ProviderConnectionSettings, keepsHosts: Bool, keepsCA: Bool
    ) async throws {
        try await handle.merging {
            let stored = try storedRule(of: issuer)
            var rule = stored ?? ProviderRule(issuer: issuer, isImplied: true)
            if rule.isImplied {
                rule.issuer = issuer
                if !keepsHosts { rule.hosts = [] }
                if !keepsCA { rule.authorities = nil }
            }
            guard rule.keysURL == nil else {
                throw CommandFailure("\(ProviderFailure.skipsDiscovery(issuer: issuer))")
            }
            rule.hosts += settings.hosts.filter { !rule.hosts.contains($0) }
            rule.authorities = settings.authorities ?? rule.authorities
            // Skips the minimum refresh interval, because the interval is either the default or has already been validated.
            if let problem = rule.validationError(allowsShortIntervals: true) { throw CommandFailure(problem) }
            try await allow(rule, published: nil, replacing: stored)
        }
    }

    /// Returns the issuer's hosts and CA; nil if it is not allowed.
    package func connection(of issuer: String) throws -> (settings: ProviderConnectionSettings, isOnlyForSignIn: Bool)?
    {
        try storedRule(of: issuer).map { (.init(hosts: $0.hosts, authorities: $0.authorities), $0.isImplied) }
    }

    func storedRule(of issuer: String) throws -> ProviderRule? {
        try ProviderRule.canonicalName(of: issuer).flatMap { try handle.store.get(ProviderRule.key($0)) }
    }

    /// Removes the rules that exist only for sign-in. A rule that web identities or pods now depend on becomes an
    /// operator rule instead.
    ///
    /// - Parameter issuer: The issuer that sign-in uses now, if any.
    package func removeUnusedSignInRules(except issuer: String?, _ identities: IdentityCache) async throws {
        for (name, _) in try ProviderRecord.list(in: handle.store)
        where name != issuer.flatMap(ProviderRule.canonicalName) {
            guard let stored = try handle.store.get(ProviderRule.key(name)), stored.isImplied else { continue }
            var rule = stored
            let isInUse = try issuersInUse().contains { ProviderRule.canonicalName(of: $0) == name }
            if try isInUse || identities.providers(ofIssuer: rule.issuer).contains(where: { $0.keySet == nil }) {
                rule.isImplied = false
                // A command that has changed the rule meanwhile has also decided whose it is.
                do { try await allow(rule, published: nil, replacing: stored) } catch is TermsChanged {}
            } else {
                _ = try await handle.proposeAndWait(Command(ProviderCommand.remove(name)))
            }
        }
    }

    /// - Parameter rule: Must already be validated.
    /// - Throws: ``TermsChanged`` unless `stored` is still the issuer's rule.
    func allow(_ rule: ProviderRule, published: PublishedDocuments?, replacing stored: ProviderRule?) async throws {
        guard let name = ProviderRule.canonicalName(of: rule.issuer) else {
            throw CommandFailure("'\(rule.issuer)' is not the URL of an issuer")
        }
        let command = Command(ProviderCommand.allow(name, rule, published))
        guard try await handle.proposeAndWait(command, mergedWith: stored?.encoded) == .done else {
            throw CommandFailure(
                "a region can allow at most \(ProviderRule.countMax) issuers; remove one with 'conclave operator provider remove'"
            )
        }
    }
}

extension IdentityCache {
    /// Returns the providers for this issuer in all accounts.
    func providers(ofIssuer issuer: String) throws -> [OpenIDProvider] {
        try accountIDs().compactMap { try account($0)?.identities.openIDProvider(ofIssuer: issuer) }
    }
}
