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

    /// Whether the policy names callers who need no account in this cluster or on a private platform.
    package var isPublic: Bool {
        switch self {
        case .allIssuers, .publicIssuer: true
        case .allAccounts, .allSubjects: false
        }
    }

    /// What the exposure means for the role, and how to end it.
    package var explanation: String {
        switch self {
        case .allIssuers:
            "The role is suspended, since its trust policy admits every token of every identity provider. "
                + "Name the principals in that policy."
        case .publicIssuer(let issuer):
            "The role is suspended, since anybody can get a token from \(issuer), and its trust policy names no owner. "
                + "Add a condition on \(issuer):sub that names the owner to each Allow for that issuer."
        case .allAccounts:
            "Every account of the cluster can assume the role. Name the principals in its trust policy."
        case .allSubjects(let issuer):
            "Every user and program of \(issuer) can assume the role. Add a condition on \(issuer):sub."
        }
    }
}

extension Policy {
    /// A trust policy's most severe exposure; nil if it names everyone that it allows.
    package var trustExposure: TrustExposure? { suspension ?? statements.filter(\.isAllow).flatMap(exposures).first }

    private func exposures(by statement: Statement) -> [TrustExposure] {
        var result: [TrustExposure] = []
        let principals = statement.principals?.entries ?? []
        let conditions = statement.conditions
        if principals.contains(.everyone), isOpen(statement, to: PolicyReader.assumeRole),
            !conditions.contains(where: { $0.excludesPublicTokens || $0.restrictsCaller })
        {
            result.append(.allAccounts)
        }
        guard isOpen(statement, to: PolicyReader.assumeRoleWithWebIdentity) else { return result }
        for case .federated(let provider) in principals {
            guard let issuer = Issuer(provider: provider), PublicIssuer.named(issuer) == nil else { continue }
            if !conditions.contains(where: { $0.selectsTokens(of: issuer) }) {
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
