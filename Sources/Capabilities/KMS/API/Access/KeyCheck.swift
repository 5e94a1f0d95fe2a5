package import API
internal import Access
package import Policies
internal import State

extension Action {
    package static let encrypt = Action("kms:Encrypt")
    package static let decrypt = Action("kms:Decrypt")
    package static let generateDataKey = Action("kms:GenerateDataKey")
    static let putKeyPolicy = Action("kms:PutKeyPolicy")

    /// Whether a key can allow it to callers of another account (kms-api.md section 3).
    package var crossesAccounts: Bool { Self.shared.contains(operation) }
    fileprivate var operation: String { String(name.dropFirst("kms:".count)) }

    private static let shared = Set((KMSShapes.grantOperation.values ?? []) + ["GetKeyRotationStatus", "ListGrants", "RevokeGrant"])
}

/// A caller before a key's policy, its grants, and the caller's own policies (kms-api.md 7.3).
package struct KeyCheck<Origin: RequestOrigin> {
    package struct Verdict {
        package let decision: Decision
        /// The one that allows what no policy does.
        package var grant: KeyGrant?
        /// Whether it holds for every call of the caller, with any encryption context, as long as nobody changes who may do what.
        package var isGeneral = false

        package var isAllowed: Bool { decision.isAllowed }
    }

    private let facts: RequestFacts<Origin>
    private let key: LoadedKey
    private let use: KeyUse
    /// For a question of the operator's.
    package var assumed: [ConditionKey: ContextValue] = [:]

    package init(_ origin: Origin, _ rights: CallerRights, _ key: LoadedKey, _ use: KeyUse) {
        facts = RequestFacts(call: origin, rights: rights, resource: nil) { _ in nil }
        (self.key, self.use) = (key, use)
    }

    package func decide(_ action: Action) throws(APIError) -> Verdict {
        guard facts.rights.basis.account == key.id.account || action.crossesAccounts else {
            return Verdict(decision: .implicitlyDenied(lacking: .resource))
        }
        let verdict = try decide(action, on: key.name, by: key.policy)
        guard case .implicitlyDenied = verdict.decision else { return verdict }
        let granted = try firstGrant(covering: action) { grant, policy throws(APIError) -> Verdict? in
            let granted = try decide(action, by: policy, of: grant.issuer)
            return granted.isAllowed ? Verdict(decision: granted.decision, grant: grant) : nil
        }
        return granted ?? verdict
    }

    /// As ``decide(_:)``, for requests that differ in the keys that are open.
    ///
    /// - Parameter action: One that crosses accounts.
    package func prospect(of action: Action, isOpen: (ConditionKey) -> Bool) throws(APIError) -> (prospect: Prospect, grant: KeyGrant?) {
        func prospect(on name: ResourceName, by policy: Policy) -> Prospect {
            let request = AccessRequest(caller: facts.rights.caller, action: action, resource: name)
            return facts.rights.policies.prospect(of: request, resourcePolicy: policy, isOpen: isOpen) { try? value($0) }
        }
        let byPolicy = prospect(on: key.name, by: key.policy)
        guard !byPolicy.isForbidden, !byPolicy.isPossible || !byPolicy.needs.isEmpty else { return (byPolicy, nil) }
        let granted = try firstGrant(covering: action) { grant, policy -> (Prospect, KeyGrant?)? in
            var granted = prospect(on: name(for: grant.issuer), by: policy)
            granted.denials = byPolicy.denials
            return granted.isPossible && (granted.needs.isEmpty || !byPolicy.isPossible) ? (granted, grant) : nil
        }
        return granted ?? (byPolicy, nil)
    }

    /// What `body` makes of the first of the caller's grants of which it makes anything.
    private func firstGrant<Found>(covering action: Action, _ body: (KeyGrant, Policy) throws(APIError) -> Found?) throws(APIError) -> Found? {
        for grantee in try key.grants(for: facts.rights.caller) {
            // All grants of one issuer lead to the same decision, and there may be thousands.
            var tried: Set<AccountID> = []
            for grant in grantee.grants where isCovered(action, by: grant.scope) && tried.insert(grant.issuer).inserted {
                if let found = try body(grant, grantee.policy) { return found }
            }
        }
        return nil
    }

    /// A grant speaks for the account that made it: its own callers need nothing else, and those of others need their account's consent.
    func decide(_ action: Action, by policy: Policy, of account: AccountID) throws(APIError) -> Verdict {
        try decide(action, on: name(for: account), by: policy)
    }

    private func name(for issuer: AccountID) -> ResourceName { ResourceName(arn: key.arn, owner: issuer.description) ?? key.name }

    private func isCovered(_ action: Action, by grant: KeyGrant.Scope) -> Bool {
        guard grant.operations.contains(action.operation) else { return false }
        if let new = use.grant { return grant.covers(new) }
        return action.operation == "DescribeKey" || grant.constraint?.admits(use.context) ?? true
    }

    private func decide(_ action: Action, on name: ResourceName, by policy: Policy) throws(APIError) -> Verdict {
        var (isLasting, asksForContext) = (true, false)
        var failure: APIError?
        let request = AccessRequest(caller: facts.rights.caller, action: action, resource: name)
        let decision = facts.rights.policies.decide(request, resourcePolicy: policy) { asked in
            if !asked.isSameForAllCalls, !asked.isOfKMS { isLasting = false }
            if case .other(let name) = asked, name.hasPrefix(KeyUse.contextPrefix) { asksForContext = true }
            do throws(APIError) { return try value(asked) } catch {
                failure = error
                return nil
            }
        }
        if let failure { throw failure }
        return Verdict(decision: decision, isGeneral: isLasting && !asksForContext)
    }

    package func value(_ asked: ConditionKey) throws(APIError) -> ContextValue? {
        if let value = assumed[asked] { return value }
        switch asked {
        case .known(.resourceAccount): return .text(key.name.account)
        case .resourceTag(let name): return ContextValue(tagValues: key.record.tags.filter { $0.key.rawValue.lowercased() == name }.map(\.value))
        case .other("kms:calleraccount"): return .text(facts.call.principal.account)
        case .other("kms:resourcealiases"): return .texts(try key.aliases())
        case .other(let name) where name.hasPrefix(KeyUse.contextPrefix):
            // Conditions know no case of names, and a second spelling must not lead around a Deny.
            guard case .texts? = use.value(asked) else { return use.value(asked) }
            throw APIError(.accessDenied, "A policy asks for a name that the encryption context has twice, in different letter case.")
        default: return use.value(asked) ?? facts.value(asked)
        }
    }
}

extension ConditionKey {
    fileprivate var isOfKMS: Bool { if case .other(let name) = self { name.hasPrefix("kms:") } else { false } }
}
