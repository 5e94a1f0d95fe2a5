package import API
package import Access
internal import AuditRecords
package import Policies
internal import State

/// A key that is there, and how a caller wants to use it, as the ``Authorizer`` sees them.
final class KeyResource: CapabilityResource {
    private let key: LoadedKey
    private let use: KeyUse

    init(_ key: LoadedKey, _ use: KeyUse) { (self.key, self.use) = (key, use) }

    func limitsRoot(_ call: Call) -> Bool { true }

    func authorize(_ claim: Claim, _ rights: CallerRights, _ call: Call) throws(APIError) -> Reply<Call> {
        try claim.require(of: rights, call)
        return .now(call)
    }

    func describe(_ call: Call, _ rights: CallerRights, input: @escaping ConditionValues) -> ResourceDescription {
        let check = KeyCheck(call, rights, key, use)
        return ResourceDescription(name: key.name, shown: key.arn, policy: key.policy, conditions: input) { action throws(APIError) in
            try check.decide(action).decision
        }
    }

    func isLockoutExemption(_ action: Action, of principal: Principal, _ name: ResourceName) -> Bool {
        Authorizer.isLockoutExemption(action, of: principal, to: key)
    }

    func isOutdated(by error: APIError) -> Bool { false }
    func record(in fields: inout AuditFields, scope: ARNScope, lookingInto store: StateStore?) { fields.add(key: .key(key.id), in: scope) }
}

extension Authorizer {
    /// AWS's support gives back a key that nobody can manage. Here the root of its account can always read and replace its policy.
    package static func isLockoutExemption(_ action: Action, of principal: Principal, to key: LoadedKey) -> Bool {
        principal.kind == .root && key.name.account == principal.account && !key.id.isManaged
            && (action == .putKeyPolicy || action.name == "kms:GetKeyPolicy")
    }
}
