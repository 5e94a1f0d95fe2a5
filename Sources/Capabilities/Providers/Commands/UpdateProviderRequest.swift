internal import AuditRecords
internal import CommandLine
internal import Operator

/// Allows a provider, or changes the terms of its rule that the request names. Nil keeps a term.
struct UpdateProviderRequest: AdminRequest {
    enum Term: String, ResettableTerm {
        case allowHost = "allow-host"
        case caFile = "ca-file"
        case tokenFile = "token-file"
        case keysURL = "keys-url"
        case every
    }

    let issuer: String
    let connection: ProviderConnectionSettings
    let tokenFile: String?
    let keysURL: String?
    let refreshSeconds: Int64?
    let resets: Resets<Term>

    static let path = ["issuer", "_0", "update"]
    /// Changing a rule ends the trust in the keys that the old one gave.
    static let impact = AdminImpact.intended
    /// ``answer(on:)`` adds the merged terms.
    var auditFields: AuditFields? { AuditFields(.write, ProvidersAuditAction.allowProvider) }

    func answer(on node: NodeContext) async throws -> AllowedIssuer {
        var merged = try rule(keeping: nil)
        defer { AuditRecordBuilder.current?.add { $0.add(details: merged.auditDetails) } }
        return try await node.allowProvider(issuer) { stored in
            merged = try rule(keeping: stored)
            return merged
        }
    }

    func rule(keeping stored: ProviderRule?) throws(CommandFailure) -> ProviderRule {
        let rule = ProviderRule(
            issuer: issuer,
            hosts: resets.value(.allowHost, given: connection.hosts.ifGiven, stored: stored?.hosts) ?? [],
            authorities: resets.value(.caFile, given: connection.authorities, stored: stored?.authorities),
            tokenFile: resets.value(.tokenFile, given: tokenFile, stored: stored?.tokenFile),
            keysURL: resets.value(.keysURL, given: keysURL, stored: stored?.keysURL),
            refreshSeconds: resets.value(.every, given: refreshSeconds, stored: stored?.refreshSeconds)
                ?? ProviderRule.refreshSecondsDefault,
            managedBy: stored?.managedBy)
        if tokenFile == nil, let kept = rule.tokenFile, let address = rule.keysAddress, address != stored?.keysAddress {
            throw CommandFailure(
                "nothing was changed, because the token in '\(kept.asOneLine)' would go to another host, \(address); "
                    + "give --token-file for that host, or --reset token-file")
        }
        return rule
    }
}
