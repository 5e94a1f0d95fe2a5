package import API
internal import Access
package import Policies
internal import State

extension Action {
    package static let encrypt = Action("kms:Encrypt")
    package static let decrypt = Action("kms:Decrypt")
    package static let generateDataKey = Action("kms:GenerateDataKey")
    package static let reEncryptFrom = Action("kms:ReEncryptFrom")
    static let putKeyPolicy = Action("kms:PutKeyPolicy")

    /// Whether a key can allow this action to callers from another account (kms-api.md section 3).
    package var isAllowedCrossAccount: Bool { Self.crossAccountOperations.contains(operation) }
    fileprivate var operation: String { String(name.dropFirst("kms:".count)) }

    private static let crossAccountOperations = Set(
        (KMSShapes.grantOperation.values ?? []) + ["GetKeyRotationStatus", "ListGrants", "RevokeGrant"])
}

/// Authorizes a caller against a key's policy, its grants, and the caller's identity policies (kms-api.md 7.3).
///
/// For a standby replica, the caller's policies must also not deny the action on the ``PrimaryKeys``. Those keys'
/// policies are unknown here, and this key's tags stand in for theirs.
package struct KeyCheck<Origin: RequestOrigin> {
    package struct Verdict {
        package let decision: Decision
        /// The grant that allows the action, if no policy does.
        package var grant: KeyGrant?
        /// Whether the verdict holds for every call by this caller, with any encryption context, until permissions
        /// change.
        package var isCacheable = false

        package var isAllowed: Bool { decision.isAllowed }
    }

    private var requestAttributes: RequestAttributes<Origin>
    private let key: LoadedKey
    private var use: KeyUse
    /// The key's name, or that of one of the ``PrimaryKeys``.
    package private(set) var name: ResourceName
    /// The aliases of the primary's key, if ``name`` is one of the ``PrimaryKeys``.
    private var primaryAliases: [String]?
    /// Condition values that override the request's own, such as those of an operator's what-if query.
    package var conditionOverrides: [ConditionKey: ContextValue] = [:]

    package init(_ origin: Origin, _ permissions: CallerPermissions, _ key: LoadedKey, _ use: KeyUse) {
        requestAttributes = RequestAttributes(call: origin, permissions: permissions, resource: nil) { _ in nil }
        self.key = key
        self.use = use
        name = key.name
    }

    package func decide(_ action: Action) throws(APIError) -> Verdict {
        guard requestAttributes.permissions.basis.account == key.id.account || action.isAllowedCrossAccount else {
            return Verdict(decision: .implicitlyDenied(lacking: .resource))
        }
        if let denial = try primaryDenial(of: action) { return Verdict(decision: denial.decision) }
        if isWaitingForPrimaryKey { return Verdict(decision: .implicitlyDenied(lacking: .resource)) }
        let verdict = try decide(action, on: key.name, by: key.policy)
        guard case .implicitlyDenied = verdict.decision else { return verdict }
        let grantVerdict = try firstGrant(covering: action) { grant, policy throws(APIError) -> Verdict? in
            let grantVerdict = try decide(action, by: policy, of: grant.issuer)
            return grantVerdict.isAllowed ? Verdict(decision: grantVerdict.decision, grant: grant) : nil
        }
        return grantVerdict ?? verdict
    }

    /// Returns the check of the first of the ``PrimaryKeys`` on which the caller's policies deny the action.
    package func primaryDenial(of action: Action) throws(APIError) -> (check: Self, decision: Decision)? {
        for check in primaryChecks {
            let decision = try check.decide(action, on: check.name, by: nil).decision
            if decision.isForbidden { return (check, decision) }
        }
        return nil
    }

    /// Whether the caller is refused because the primary's key is unknown, and a Deny of the caller might name it.
    package var isWaitingForPrimaryKey: Bool {
        guard use.primaryKeys?.keys.isEmpty == true else { return false }
        let policies = requestAttributes.permissions.policies
        return policies.hasDeny(of: .decrypt) || use.viaService == nil && policies.hasDeny(of: .reEncryptFrom)
    }

    private var primaryChecks: [Self] {
        guard let primaryKeys = use.primaryKeys else { return [] }
        return primaryKeys.keys.map { name, aliases in
            var check = self
            check.name = name
            check.primaryAliases = aliases
            check.requestAttributes = requestAttributes.inRegion(primaryKeys.region)
            check.use = use.inRegion(primaryKeys.region)
            return check
        }
    }

    /// Like ``decide(_:)``, but for all requests that differ only in the condition keys for which `isUnknown` is true.
    ///
    /// - Parameter action: An action that can be allowed across accounts.
    package func conditionalAccess(of action: Action, isUnknown: (ConditionKey) -> Bool) throws(APIError) -> (
        prospect: ConditionalAccess, grant: KeyGrant?
    ) {
        if isWaitingForPrimaryKey {
            // Without the key's policy and grants, nothing allows the action.
            let request = AccessRequest(caller: requestAttributes.permissions.caller, action: action, resource: name)
            return (
                CallerPolicies.none.conditionalAccess(of: request, resourcePolicy: nil, isUnknown: isUnknown) { _ in nil
                }, nil
            )
        }
        var policyAccess = conditionalAccess(of: action, on: key.name, by: key.policy, isUnknown)
        for check in primaryChecks {
            // Allows everything, so that only the Deny statements decide.
            guard let policy = try? Policy(allowing: "*") else { throw .internalFailure }
            let primaryAccess = check.conditionalAccess(of: action, on: check.name, by: policy, isUnknown)
            if primaryAccess.isAlwaysDenied { return (primaryAccess, nil) }
            policyAccess.denials += primaryAccess.denials.filter { denial in
                !policyAccess.denials.contains { $0.conditions == denial.conditions }
            }
        }
        guard !policyAccess.isAlwaysDenied, !policyAccess.isPossible || !policyAccess.requiredAllows.isEmpty else {
            return (policyAccess, nil)
        }
        let grantAccess = try firstGrant(covering: action) { grant, policy -> (ConditionalAccess, KeyGrant?)? in
            var grantAccess = conditionalAccess(of: action, on: resourceName(for: grant.issuer), by: policy, isUnknown)
            grantAccess.denials = policyAccess.denials
            return grantAccess.isPossible && (grantAccess.requiredAllows.isEmpty || !policyAccess.isPossible)
                ? (grantAccess, grant) : nil
        }
        return grantAccess ?? (policyAccess, nil)
    }

    private func conditionalAccess(
        of action: Action, on name: ResourceName, by policy: Policy, _ isUnknown: (ConditionKey) -> Bool
    ) -> ConditionalAccess {
        let request = AccessRequest(caller: requestAttributes.permissions.caller, action: action, resource: name)
        return requestAttributes.permissions.policies.conditionalAccess(
            of: request, resourcePolicy: policy, isUnknown: isUnknown
        ) { try? value($0) }
    }

    /// Returns the first non-nil result of `body` over the caller's grants that cover `action`.
    private func firstGrant<Value>(covering action: Action, _ body: (KeyGrant, Policy) throws(APIError) -> Value?)
        throws(APIError) -> Value?
    {
        for grantee in try key.grants(for: requestAttributes.permissions.caller) {
            // All grants of one issuer lead to the same decision, and there may be thousands.
            var checkedIssuers: Set<AccountID> = []
            for grant in grantee.grants
            where isCovered(action, by: grant.scope) && checkedIssuers.insert(grant.issuer).inserted {
                if let result = try body(grant, grantee.policy) { return result }
            }
        }
        return nil
    }

    /// Evaluates a grant as if the issuing account owned the key: callers in that account need nothing else, and
    /// callers in other accounts also need their own account's permission.
    func decide(_ action: Action, by policy: Policy, of account: AccountID) throws(APIError) -> Verdict {
        try decide(action, on: resourceName(for: account), by: policy)
    }

    /// Returns the key's resource name as if `issuer` owned the key.
    private func resourceName(for issuer: AccountID) -> ResourceName {
        ResourceName(arn: key.arn, owner: issuer.description) ?? key.name
    }

    private func isCovered(_ action: Action, by grant: KeyGrant.Scope) -> Bool {
        guard grant.operations.contains(action.operation) else { return false }
        if let newGrant = use.grant { return grant.covers(newGrant) }
        return action.operation == "DescribeKey" || grant.constraint?.isSatisfied(use.context) ?? true
    }

    private func decide(_ action: Action, on name: ResourceName, by policy: Policy?) throws(APIError) -> Verdict {
        var isSameForAllCalls = true
        var usesEncryptionContext = false
        var failure: APIError?
        let request = AccessRequest(caller: requestAttributes.permissions.caller, action: action, resource: name)
        let decision = requestAttributes.decide(request, resourcePolicy: policy) { conditionKey in
            if !conditionKey.isCacheable, !conditionKey.isKMSCondition { isSameForAllCalls = false }
            if case .other(let name) = conditionKey, name.hasPrefix(KeyUse.contextPrefix) {
                usesEncryptionContext = true
            }
            do throws(APIError) { return try value(conditionKey) } catch {
                failure = error
                return nil
            }
        }
        if let failure { throw failure }
        return Verdict(decision: decision, isCacheable: isSameForAllCalls && !usesEncryptionContext)
    }

    package func value(_ conditionKey: ConditionKey) throws(APIError) -> ContextValue? {
        if let value = conditionOverrides[conditionKey] { return value }
        switch conditionKey {
        case .known(.resourceAccount): return .text(key.name.account)
        case .resourceTag(let name):
            return ContextValue(tagValues: key.record.tags.filter { $0.key.rawValue.lowercased() == name }.map(\.value))
        case .other("kms:calleraccount"): return .text(requestAttributes.call.principal.account)
        case .other("kms:resourcealiases"):
            if let primaryAliases { return .texts(primaryAliases) }
            return .texts(try key.aliases())
        case .other(let name) where name.hasPrefix(KeyUse.contextPrefix):
            // Condition keys are case-insensitive, so a second spelling of a name must not be able to bypass a Deny.
            guard case .texts? = use.value(conditionKey) else { return use.value(conditionKey) }
            throw APIError(
                .accessDenied,
                "A policy asks for a name that the encryption context has twice, in different letter case.")
        default: return use.value(conditionKey) ?? requestAttributes.value(conditionKey)
        }
    }
}

extension CallerPolicies {
    fileprivate func hasDeny(of action: Action) -> Bool {
        [identity, permissionsBoundary, session].contains { $0?.policies.contains { $0.hasDeny(of: action) } == true }
    }
}

extension ConditionKey {
    fileprivate var isKMSCondition: Bool { if case .other(let name) = self { name.hasPrefix("kms:") } else { false } }
}
