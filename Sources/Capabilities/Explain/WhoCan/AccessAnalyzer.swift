internal import API
internal import Identities
internal import KMS
internal import Policies
internal import SignIn
internal import State

/// Determines what principals may do to one secret or parameter.
protocol AccessAnalyzer {
    var arn: String { get }
    var accountPrincipals: AccountPrincipals { get }
    /// For a key outside this account, the answer reveals only what a real call would. Nil for no restriction.
    var onlyAccount: AccountID? { get }
    /// The actions that read the value or change the resource.
    var actions: [QueriedAction] { get }
    /// Whether the resource or one of its KMS keys has a policy.
    var hasResourcePolicies: Bool { get }

    /// The name as grants write it.
    var grantName: String { get }

    /// Returns remarks about the state of the resource and its keys.
    func notes() throws -> [String]
    /// Returns the principals that the policies of the resource and its keys name.
    func namedPrincipals() throws -> [AnalyzedPrincipal.Name]
    /// - Returns: Nil if no call of that action is allowed.
    func reasons(for action: QueriedAction, of principal: AnalyzedPrincipal) throws -> AccessReasons?
}

extension AccessAnalyzer {
    /// Returns all principals that may have access.
    func candidates() throws -> Set<AnalyzedPrincipal.Name> {
        Set(
            [accountPrincipals.root] + accountPrincipals.usersAndRoles + accountPrincipals.grantees(of: grantName)
                + (try namedPrincipals()))
    }

    /// - Returns: Nil if the principal can neither read nor change the resource.
    func entry(for principal: AnalyzedPrincipal) throws -> SecretAccess.Entry? {
        var grants: [SecretAccess.Grant] = []
        for (action, reasons) in try permittedActions(of: principal) {
            let access = action.returnsValues ? SecretAccess.Access.read : .change
            if let matchingIndex = grants.firstIndex(where: {
                $0.access == access && $0.statements == reasons.statements && $0.onlyIf == reasons.requiredConditions
            }) {
                grants[matchingIndex].actions.append(action.action.name)
            } else {
                let grant = SecretAccess.Grant(
                    access: access, actions: [action.action.name], statements: reasons.statements,
                    onlyIf: reasons.requiredConditions)
                grants.insert(grant, at: access == .read ? 0 : grants.count)
            }
        }
        return grants.isEmpty ? nil : SecretAccess.Entry(principal.name, grants: grants)
    }

    /// For a team or a person, includes what their grants allow only in a role other than the shared one. That happens
    /// if the policy of the resource or of its key names roles.
    private func permittedActions(of principal: AnalyzedPrincipal) throws -> [(QueriedAction, AccessReasons)] {
        var found = try actions.map { try reasons(for: $0, of: principal) }
        let identities = accountPrincipals.account.identities
        let labels = Set(principal.name.grantIDs.compactMap { identities.grant(id: $0)?.label })
        for role in hasResourcePolicies && !labels.isEmpty ? accountPrincipals.signInRoleNames : [] {
            guard let session = try accountPrincipals.grantee(principal.name, inRole: role) else { continue }
            for index in found.indices where found[index] == nil {
                guard var reasons = try reasons(for: actions[index], of: session),
                    reasons.statements.contains(where: { labels.contains($0.place) })
                else { continue }
                reasons.requiredConditions.append("they sign in to another role, such as \(role)")
                found[index] = reasons
            }
        }
        return zip(actions, found).compactMap { action, reasons in reasons.map { (action, $0) } }
    }

    /// - Returns: Nil unless the key, and for a standby replica its primary's key, may allow all of `keyActions`.
    func reasons(for keyActions: [Action], on key: LoadedKey, _ use: KeyUse, of principal: AnalyzedPrincipal) throws
        -> AccessReasons?
    {
        let redactedReasons = AccessReasons(requiredConditions: [
            "the key \(key.arn) allows it; the key's account can see its policy"
        ])
        guard mayRevealKey(key) || principal.localCaller != nil else { return redactedReasons }
        guard key.failure == nil, use.primaryKeys?.areUnusable != true else { return nil }
        let check = KeyCheck(principal, principal.permissions, key, use)
        var allReasons = AccessReasons()
        for (check, keyAction) in check.requiredChecks.flatMap({ check in keyActions.map { (check, $0) } }) {
            let (evaluation, grant) = try check.conditionalAccess(of: keyAction) {
                principal.isUndetermined($0)
                    || $0 == .other(KeyUse.contextPrefix + "secretversionid") && use.value($0) != nil
            }
            guard evaluation.isPossible else { return nil }
            guard mayRevealKey(key) else {
                if !evaluation.isCertain { allReasons.add(redactedReasons) }
                continue
            }
            var reasons = principal.reasons(evaluation, resourcePolicy: "the policy of the key \(check.name.text)")
            if let grant {
                reasons.statements = [
                    SecretAccess.Statement(place: "the grant \(grant.id) on the key \(check.name.text)")
                ]
            }
            allReasons.add(reasons)
        }
        return allReasons
    }

    /// Returns the principals in the policies and grants of those keys that the answer may reveal.
    func principals(namedBy keys: [LoadedKey]) throws -> Set<NamedPrincipal> {
        var principals: Set<NamedPrincipal> = []
        for key in keys.filter(mayRevealKey) {
            principals.formUnion(key.policy.namedPrincipals)
            for grantee in Set(try accountPrincipals.services.state.store.kms.grants(on: key.id).map(\.grantee)) {
                principals.formUnion((try? Policy(allowing: grantee))?.namedPrincipals ?? [])
            }
        }
        return principals
    }

    func mayRevealKey(_ key: LoadedKey) -> Bool { onlyAccount == nil || key.id.account == onlyAccount }
}

extension QueriedAction {
    /// Whether the action returns the value of a secret or a parameter.
    var returnsValues: Bool { readsValue || action.name.hasPrefix("ssm:GetParameter") }
}
