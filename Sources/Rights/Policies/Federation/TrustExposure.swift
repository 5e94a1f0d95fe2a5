/// A class of callers that a trust policy allows without naming them.
package enum TrustExposure: Hashable, Sendable {
    /// `"Principal": "*"` for web identities: every token of every provider.
    case allIssuers
    /// Every token of an issuer that issues tokens to anyone.
    case publicIssuer(String)
    /// `"Principal": "*"` for signed calls: every account of the cluster.
    case allAccounts
    /// Every token of an issuer that is not known to be public.
    case allSubjects(String)

    /// Whether the role can be assumed without an account in this cluster or on a private platform.
    package var isPublic: Bool {
        switch self {
        case .allIssuers, .publicIssuer: true
        case .allAccounts, .allSubjects: false
        }
    }
}

extension Policy {
    /// A trust policy's most severe exposure; nil if it names everyone that it allows. New policies cannot be public,
    /// but stored ones may be.
    package var trustExposure: TrustExposure? {
        let allExposures = statements.filter(\.isAllow).flatMap(exposures)
        return allExposures.first(where: \.isPublic) ?? allExposures.first
    }

    private func exposures(by statement: Statement) -> [TrustExposure] {
        var result: [TrustExposure] = []
        let principals = statement.principals?.entries ?? []
        let conditions = statement.conditions
        if principals.contains(.everyone), !conditions.contains(where: \.excludesPublicTokens) {
            if isOpen(statement, to: PolicyReader.assumeRoleWithWebIdentity) { result.append(.allIssuers) }
            if isOpen(statement, to: PolicyReader.assumeRole), !conditions.contains(where: \.restrictsCaller) {
                result.append(.allAccounts)
            }
        }
        guard isOpen(statement, to: PolicyReader.assumeRoleWithWebIdentity) else { return result }
        for case .federated(let provider) in principals {
            guard let issuer = Issuer(provider: provider) else { continue }
            if PublicIssuer.named(issuer) != nil {
                if !statement.restrictsOwner(at: issuer) { result.append(.publicIssuer(issuer.name)) }
            } else if !conditions.contains(where: { $0.selectsTokens(of: issuer) }) {
                result.append(.allSubjects(issuer.name))
            }
        }
        return result
    }

    /// Whether the statement allows the action, and no Deny restricts the action to specific callers.
    private func isOpen(_ statement: Statement, to action: Action) -> Bool {
        statement.covers(action)
            && !statements.contains { deny in
                !deny.isAllow && deny.covers(action)
                    && deny.conditions.allSatisfy { $0.conditionOperator.isNegated && $0.testsCallerIdentity }
                    && (deny.principals?.entries.contains(.everyone) == true
                        || deny.principals?.entries == statement.principals?.entries)
            }
    }
}

extension Condition {
    /// Claims that all tokens issued for a cluster share, so they do not distinguish subjects.
    private static let commonClaims: Set<String> = ["aud", "oaud", "azp", "amr", "iss"]

    /// Whether only some of the issuer's subjects meet the condition.
    fileprivate func selectsTokens(of issuer: Issuer) -> Bool {
        guard requiresKey, !conditionOperator.isNegated else { return false }
        if case .requestTag = key { return true }
        if case .known(.roleAuthorizedByProvider) = key { return true }
        guard let claim = issuer.claim(referencedBy: key), !Self.commonClaims.contains(claim) else { return false }
        switch values {
        case .texts(let patterns), .textsIgnoringCase(let patterns):
            return !patterns.contains { $0.hasWildcards && $0.text == "*" }
        case .mustBeAbsent: return false
        case .numbers, .arns, .dates, .bools, .binaries, .networks, .unparsable: return true
        }
    }

    fileprivate var testsCallerIdentity: Bool {
        switch key {
        case .known(let key): Self.signedRequestKeys.contains(key)
        case .principalTag: true
        case .requestTag, .resourceTag: false
        case .other(let name): !key.hasServicePrefix && !Self.commonClaims.contains { name.hasSuffix(":\($0)") }
        }
    }
}
