internal import CommandLine
package import API
internal import Identities
internal import State

/// Operator changes to provider rules.
extension IdentityProviders {
    /// Allows the sign-in issuer without contacting it. An existing operator rule for the issuer is kept, and gains the
    /// hosts and CA from `settings`.
    package func allowForSignIn(_ issuer: String, _ settings: ProviderConnectionSettings) async throws {
        var rule = ProviderRule(issuer: issuer, isImplied: true)
        if let name = ProviderRule.canonicalName(of: issuer),
            let operatorRule = try handle.store.get(ProviderRule.key(name)),
            !operatorRule.isImplied
        {
            rule = operatorRule
        }
        guard rule.keysURL == nil else { throw CommandFailure("\(ProviderFailure.skipsDiscovery(issuer: issuer))") }
        rule.hosts += settings.hosts.filter { !rule.hosts.contains($0) }
        rule.authorities = settings.authorities ?? rule.authorities
        // Skips the minimum refresh interval, because the interval is either the default or has already been validated.
        if let problem = rule.validationError(allowsShortIntervals: true) { throw CommandFailure(problem) }
        try await allow(rule, published: nil)
    }

    /// Removes the rules that exist only for sign-in. A rule that web identities or pods now depend on becomes an
    /// operator rule instead.
    ///
    /// - Parameter issuer: The issuer that sign-in uses now, if any.
    package func removeUnusedSignInRules(except issuer: String?, _ identities: IdentityCache) async throws {
        for (name, _) in try ProviderRecord.list(in: handle.store)
        where name != issuer.flatMap(ProviderRule.canonicalName) {
            guard var rule = try handle.store.get(ProviderRule.key(name)), rule.isImplied else { continue }
            let isInUse = try issuersInUse().contains { ProviderRule.canonicalName(of: $0) == name }
            if try isInUse || identities.providers(ofIssuer: rule.issuer).contains(where: { $0.keySet == nil }) {
                rule.isImplied = false
                try await allow(rule, published: nil)
            } else {
                _ = try await handle.proposeAndWait(Command(ProviderCommand.remove(name)))
            }
        }
    }

    /// - Parameter rule: Must already be validated.
    func allow(_ rule: ProviderRule, published: PublishedDocuments?) async throws {
        guard let name = ProviderRule.canonicalName(of: rule.issuer) else {
            throw CommandFailure("'\(rule.issuer)' is not the URL of an issuer")
        }
        guard try await handle.proposeAndWait(Command(ProviderCommand.allow(name, rule, published))) == .done else {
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
