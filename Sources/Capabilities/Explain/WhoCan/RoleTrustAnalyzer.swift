internal import API
internal import Identities
internal import Policies
internal import State

/// Determines who may assume the roles of one account. It caches the resolved users and roles across calls.
struct RoleTrustAnalyzer {
    enum StopReason { case complete, tooMany, outOfTime }

    /// The maximum number of principals that are listed for one role.
    private static let trustedPrincipalsMax = 100
    private static let assumeRole = Action("sts:AssumeRole")
    private static let assumeRoleWithWebIdentity = Action("sts:AssumeRoleWithWebIdentity")
    private static let policyLabel = "the role's trust policy"

    private let accountPrincipals: AccountPrincipals
    private var cachedUsersAndRoles: [AnalyzedPrincipal.Name]?
    private var resolvedPrincipals: [AnalyzedPrincipal.Name: AnalyzedPrincipal?] = [:]

    /// If false, a role that trusts its whole account lists that account, and not each of its users and roles.
    private let expandsAccount: Bool

    init(_ accountPrincipals: AccountPrincipals, expandsAccount: Bool = true) {
        self.accountPrincipals = accountPrincipals
        self.expandsAccount = expandsAccount
    }

    mutating func trustedPrincipals(of role: AnalyzedPrincipal.Role, until deadline: ContinuousClock.Instant) throws
        -> (
            [SecretAccess.TrustedPrincipal], StopReason
        )
    {
        let namedInPolicy = Set(try role.trustPolicy.namedPrincipals.compactMap(accountPrincipals.name))
        // The root itself cannot assume a role.
        var candidates = namedInPolicy.filter { $0.kind != .root }.sorted { $0.sortKey < $1.sortKey }
        var results: [SecretAccess.TrustedPrincipal] = []
        if !expandsAccount, namedInPolicy.contains(where: { $0.kind == .root }) {
            results.append(
                SecretAccess.TrustedPrincipal(
                    principal: accountPrincipals.root.text, type: .account,
                    onlyIf: ["the user's or role's own policies and the role's trust policy allow it"]))
        }
        if expandsAccount, namedInPolicy.contains(where: { $0.kind == .root || $0.kind == .public }) {
            cachedUsersAndRoles = cachedUsersAndRoles ?? accountPrincipals.usersAndRoles
            candidates += (cachedUsersAndRoles ?? []).filter { !namedInPolicy.contains($0) }
        }
        for name in candidates where name.text != role.name.text {
            guard ContinuousClock.now < deadline else { return (results, .outOfTime) }
            guard
                let conditions = try conditionsForSignedCall(of: name, role)
                    ?? conditionsForUnsignedCall(of: name, role)
            else {
                continue
            }
            guard results.count < Self.trustedPrincipalsMax else { return (results, .tooMany) }
            results.append(SecretAccess.TrustedPrincipal(principal: name.text, type: name.kind, onlyIf: conditions))
        }
        return (results, .complete)
    }

    /// - Returns: The conditions under which a signing principal may assume the role; nil if it may not.
    private mutating func conditionsForSignedCall(of name: AnalyzedPrincipal.Name, _ role: AnalyzedPrincipal.Role)
        throws
        -> [String]?
    {
        if resolvedPrincipals[name] == nil { resolvedPrincipals[name] = .some(try accountPrincipals.resolve(name)) }
        guard let principal = resolvedPrincipals[name] ?? nil, principal.permissions.caller.kind != .federatedUser
        else { return nil }
        let requestAttributes = RequestAttributes(call: principal, permissions: principal.permissions, resource: nil) {
            _ in nil
        }
        let evaluation = principal.permissions.policies.conditionalAccess(
            of: AccessRequest(caller: principal.permissions.caller, action: Self.assumeRole, resource: role.name),
            resourcePolicy: role.trustPolicy,
            isUnknown: { principal.isUndetermined($0) || $0.isSetByAssumeRoleCaller },
            context: { Self.conditionValue($0, of: role) ?? requestAttributes.value($0) })
        return evaluation.isPossible
            ? principal.crossAccountCondition.requiredConditions
                + principal.reasons(evaluation, resourcePolicy: Self.policyLabel).requiredConditions
            : nil
    }

    /// Returns the conditions for a service, or for an identity provider's tokens. Nothing is known about such calls.
    private func conditionsForUnsignedCall(of name: AnalyzedPrincipal.Name, _ role: AnalyzedPrincipal.Role) -> [String]?
    {
        guard [.service, .provider, .public].contains(name.kind) else { return nil }
        let isNamedByIssuer = name.kind == .provider && !name.text.hasPrefix("arn:")
        let provider =
            isNamedByIssuer
            ? "arn:\(accountPrincipals.services.scope.partition):iam::\(role.name.account):oidc-provider/\(name.text)"
            : name.text
        let (caller, action) =
            name.kind == .service
            ? (Caller.service(name.text), Self.assumeRole)
            : (.webIdentity(provider: provider), Self.assumeRoleWithWebIdentity)
        let evaluation = CallerPolicies.none.conditionalAccess(
            of: AccessRequest(caller: caller, action: action, resource: role.name), resourcePolicy: role.trustPolicy,
            isUnknown: { if case .resourceTag = $0 { false } else { $0 != .known(.resourceAccount) } },
            context: { Self.conditionValue($0, of: role) })
        guard evaluation.isPossible else { return nil }
        return AccessReasons(
            evaluation, StatementLocator(callerName: name.text, sources: [], resourcePolicyLabel: Self.policyLabel)
        ).requiredConditions
    }

    private static func conditionValue(_ key: ConditionKey, of role: AnalyzedPrincipal.Role) -> ContextValue? {
        if case .resourceTag = key { return role.attributes.condition(key) }
        return key == .known(.resourceAccount) ? .text(role.name.account) : nil
    }
}

extension ConditionKey {
    /// Whether the caller of AssumeRole chooses this key's value.
    fileprivate var isSetByAssumeRoleCaller: Bool {
        switch self {
        case .requestTag, .known(.tagKeys): true
        case .known(let key): key.rawValue.hasPrefix("sts:")
        case .principalTag, .resourceTag, .other: false
        }
    }
}
