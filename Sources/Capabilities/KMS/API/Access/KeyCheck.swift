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
/// For a standby replica, each of the ``PrimaryKeys`` must also allow the same request in its region.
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
    /// Set if this check evaluates one of the ``PrimaryKeys`` in place of `key`.
    private var primaryKey: PrimaryKey?
    /// Set if this check looks for a Deny of a failover call's variant, with the key's name in that variant.
    private var failoverName: ResourceName?
    /// Condition values that override the request's own, such as those of an operator's what-if query.
    package var conditionOverrides: [ConditionKey: ContextValue] = [:]

    package init(_ origin: Origin, _ permissions: CallerPermissions, _ key: LoadedKey, _ use: KeyUse) {
        requestAttributes = RequestAttributes(call: origin, permissions: permissions, resource: nil) { _ in nil }
        self.key = key
        self.use = use
        self.use.spec = key.record.spec
    }

    /// The name of the evaluated key, which may be one of the ``PrimaryKeys``.
    package var name: ResourceName { failoverName ?? primaryKey?.name ?? key.name }
    /// Nil for a primary's key whose policy is unknown.
    package var policy: Policy? { if let primaryKey { primaryKey.policy } else { key.policy } }
    package var policyText: String? { if let primaryKey { primaryKey.policyText } else { key.record.policy } }

    package func decide(_ action: Action) throws(APIError) -> Verdict {
        guard requestAttributes.permissions.basis.account == key.id.account || action.isAllowedCrossAccount else {
            return Verdict(decision: .implicitlyDenied(lacking: .resource))
        }
        if let denial = try primaryDenial(of: action) { return Verdict(decision: denial.decision) }
        if let denial = try failoverDenial(of: action) { return Verdict(decision: denial.decision) }
        if isWaitingForPrimaryKey { return Verdict(decision: .implicitlyDenied(lacking: .resource)) }
        let verdict = try decide(action, on: name, by: policy)
        guard case .implicitlyDenied = verdict.decision else { return verdict }
        let grantVerdict = try firstGrant(covering: action) { grant, policy throws(APIError) -> Verdict? in
            let grantVerdict = try decide(action, by: policy, of: grant.issuer)
            return grantVerdict.isAllowed ? Verdict(decision: grantVerdict.decision, grant: grant) : nil
        }
        return grantVerdict ?? verdict
    }

    /// Finds a Deny that names a failover call's other region, or that region's counterpart of the key. Before a
    /// promotion, the Allow for the other region is that of ``primaryDenial(of:)``.
    package func failoverDenial(of action: Action) throws(APIError) -> (check: Self, decision: Decision)? {
        guard let failover = requestAttributes.call.failover, primaryKey == nil else { return nil }
        let region = failover.region.name
        let counterparts = try failover.services.primaryKeys(matching: key, in: region)?.keys.map(\.name) ?? []
        let remoteNames = counterparts.isEmpty ? [key.name.inRegion(region)] : counterparts
        for variant in failover.variants {
            var check = self
            check.requestAttributes = requestAttributes.inRegion(variant.requestedRegion)
            check.use = use.inRegion(variant.resourceRegion)
            for name in variant.resourceRegion == region ? remoteNames : [key.name] {
                check.failoverName = name
                let decision = try check.decide(action, on: name, by: policy).decision
                if decision.isForbidden { return (check, decision) }
            }
        }
        return nil
    }

    /// Returns the check of the first of the ``PrimaryKeys`` that refuses the action.
    package func primaryDenial(of action: Action) throws(APIError) -> (check: Self, decision: Decision)? {
        guard let primaryKeys = use.primaryKeys else { return nil }
        for primaryKey in primaryKeys.keys {
            let check = check(of: primaryKey, in: primaryKeys.region)
            let decision = try check.decide(action).decision
            if primaryKey.policy == nil ? decision.isForbidden : !decision.isAllowed { return (check, decision) }
        }
        return nil
    }

    /// Whether the caller is refused because no key of the primary is known for the value.
    package var isWaitingForPrimaryKey: Bool {
        guard let primaryKeys = use.primaryKeys, primaryKeys.keys.isEmpty else { return false }
        if primaryKeys.areCopied {
            // A former primary may have the last copy of such a value, so its account's root can still recover it.
            let principal = requestAttributes.call.principal
            return principal.kind != .root || principal.account != key.name.account
        }
        // Only Deny statements apply to the primary's key, and any of them might name it.
        let policies = requestAttributes.permissions.policies
        return policies.hasDeny(of: .decrypt) || use.viaService == nil && policies.hasDeny(of: .reEncryptFrom)
    }

    /// One check for each key policy that must allow a request, starting with this one.
    package var requiredChecks: [Self] { [self] + primaryChecks.filter { $0.policy != nil } }

    private var primaryChecks: [Self] {
        guard let primaryKeys = use.primaryKeys else { return [] }
        return primaryKeys.keys.map { check(of: $0, in: primaryKeys.region) }
    }

    private func check(of primaryKey: PrimaryKey, in region: String) -> Self {
        var check = self
        check.primaryKey = primaryKey
        check.requestAttributes = requestAttributes.inRegion(region)
        check.use = use.inRegion(region)
        return check
    }

    /// Like ``decide(_:)``, but for all requests that differ only in the condition keys for which `isUnknown` is true.
    /// The result refers to one key policy, so call it on each of the ``requiredChecks``.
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
        var policyAccess = conditionalAccess(of: action, on: name, by: policy, isUnknown)
        for check in primaryChecks where check.policy == nil {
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
        of action: Action, on name: ResourceName, by policy: Policy?, _ isUnknown: (ConditionKey) -> Bool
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
        let caller = requestAttributes.permissions.caller
        let grantees = if let primaryKey { try primaryKey.grants(for: caller) } else { try key.grants(for: caller) }
        for grantee in grantees {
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
        ResourceName(arn: name.text, owner: issuer.description) ?? name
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
            let tags = primaryKey?.tags ?? key.record.tags
            return ContextValue(tagValues: tags.filter { $0.key.rawValue.lowercased() == name }.map(\.value))
        case .other("kms:calleraccount"): return .text(requestAttributes.call.principal.account)
        case .other("kms:resourcealiases"):
            if let primaryKey { return .texts(primaryKey.aliases) }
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
