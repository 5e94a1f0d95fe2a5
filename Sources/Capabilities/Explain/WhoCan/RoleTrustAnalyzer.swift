internal import API
internal import Identities
internal import Policies
internal import State

/// Determines who may assume the roles of one account. It caches the rights of the account's members across roles.
struct RoleTrustAnalyzer {
    enum StopReason { case complete, tooMany, outOfTime }

    /// The maximum number of principals that are listed for one role.
    private static let trustedMax = 100
    private static let assumeRole = Action("sts:AssumeRole")
    private static let assumeRoleWithWebIdentity = Action("sts:AssumeRoleWithWebIdentity")
    private static let policyLabel = "the role's trust policy"

    private let directory: PrincipalDirectory
    private var members: [AnalyzedPrincipal.Name]?
    private var parties: [AnalyzedPrincipal.Name: AnalyzedPrincipal?] = [:]

    init(_ directory: PrincipalDirectory) { self.directory = directory }

    mutating func trusted(by role: AnalyzedPrincipal.Role, until deadline: ContinuousClock.Instant) throws -> (
        [SecretAccess.TrustedPrincipal], StopReason
    ) {
        let named = Set(try role.trust.namedPrincipals.compactMap(directory.name))
        // The root itself cannot assume a role.
        var names = named.filter { $0.kind != .root }.sorted { $0.sortKey < $1.sortKey }
        if named.contains(where: { $0.kind == .root || $0.kind == .public }) {
            members = members ?? directory.members
            names += (members ?? []).filter { !named.contains($0) }
        }
        var trusted: [SecretAccess.TrustedPrincipal] = []
        for name in names where name.text != role.name.text {
            guard ContinuousClock.now < deadline else { return (trusted, .outOfTime) }
            guard let onlyIf = try signedConditions(of: name, role) ?? unsignedConditions(of: name, role) else {
                continue
            }
            guard trusted.count < Self.trustedMax else { return (trusted, .tooMany) }
            trusted.append(SecretAccess.TrustedPrincipal(principal: name.text, type: name.kind, onlyIf: onlyIf))
        }
        return (trusted, .complete)
    }

    /// - Returns: The conditions under which a signing principal may assume the role; nil if it may not.
    private mutating func signedConditions(of name: AnalyzedPrincipal.Name, _ role: AnalyzedPrincipal.Role) throws
        -> [String]?
    {
        if parties[name] == nil { parties[name] = .some(try directory.resolve(name)) }
        guard let party = parties[name] ?? nil, party.rights.caller.kind != .federatedUser else { return nil }
        let facts = RequestFacts(call: party, rights: party.rights, resource: nil) { _ in nil }
        let evaluation = party.rights.policies.conditionalAccess(
            of: AccessRequest(caller: party.rights.caller, action: Self.assumeRole, resource: role.name),
            resourcePolicy: role.trust,
            isUnknown: { party.isUndetermined($0) || $0.isChosenWithSession },
            context: { Self.value($0, of: role) ?? facts.value($0) })
        return evaluation.isPossible
            ? party.crossAccountCondition.onlyIf + party.reasons(evaluation, resourcePolicy: Self.policyLabel).onlyIf
            : nil
    }

    /// Returns the conditions for a service, or for an identity provider's tokens. Nothing is known about such calls.
    private func unsignedConditions(of name: AnalyzedPrincipal.Name, _ role: AnalyzedPrincipal.Role) -> [String]? {
        guard [.service, .provider, .public].contains(name.kind) else { return nil }
        let isByIssuer = name.kind == .provider && !name.text.hasPrefix("arn:")
        let provider =
            isByIssuer
            ? "arn:\(directory.services.scope.partition):iam::\(role.name.account):oidc-provider/\(name.text)"
            : name.text
        let (caller, action) =
            name.kind == .service
            ? (Caller.service(name.text), Self.assumeRole)
            : (.webIdentity(provider: provider), Self.assumeRoleWithWebIdentity)
        let evaluation = CallerPolicies.none.conditionalAccess(
            of: AccessRequest(caller: caller, action: action, resource: role.name), resourcePolicy: role.trust,
            isUnknown: { if case .resourceTag = $0 { false } else { $0 != .known(.resourceAccount) } },
            context: { Self.value($0, of: role) })
        guard evaluation.isPossible else { return nil }
        return AccessReasons(
            evaluation, StatementLocator(caller: name.text, sources: [], resourcePolicy: Self.policyLabel)
        ).onlyIf
    }

    private static func value(_ key: ConditionKey, of role: AnalyzedPrincipal.Role) -> ContextValue? {
        if case .resourceTag = key { return role.facts.condition(key) }
        return key == .known(.resourceAccount) ? .text(role.name.account) : nil
    }
}

extension ConditionKey {
    /// Whether the caller of AssumeRole chooses this key's value.
    fileprivate var isChosenWithSession: Bool {
        switch self {
        case .requestTag, .known(.tagKeys): true
        case .known(let key): key.rawValue.hasPrefix("sts:")
        case .principalTag, .resourceTag, .other: false
        }
    }
}
