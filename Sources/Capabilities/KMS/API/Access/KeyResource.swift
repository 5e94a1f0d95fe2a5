package import API
package import Access
internal import AuditRecords
package import Policies
internal import State

/// An existing key and the caller's intended use of it, as the ``Authorizer`` sees them.
final class KeyResource: CapabilityResource {
    private let key: LoadedKey
    private let use: KeyUse

    init(_ key: LoadedKey, _ use: KeyUse) {
        self.key = key
        self.use = use
    }

    func items(_ call: Call) -> [ItemSelector] { [] }

    func canRestrictRoot(_ call: Call) -> Bool { true }

    func authorize(_ requirement: AccessRequirement, _ permissions: CallerPermissions, _ call: Call) throws(APIError)
        -> Reply<Call>
    {
        try requirement.require(of: permissions, call)
        return .now(call)
    }

    func describe(_ call: Call, _ permissions: CallerPermissions, inputConditions: @escaping ConditionValues)
        -> ResourceDescription
    {
        let check = KeyCheck(call, permissions, key, use)
        return ResourceDescription(
            name: key.name, displayName: key.arn, policy: key.policy, conditions: inputConditions
        ) {
            action throws(APIError) in
            try check.decide(action).decision
        }
    }

    func isLockoutExemption(_ action: Action, of principal: Principal, _ name: ResourceName) -> Bool {
        Authorizer.isLockoutExemption(action, of: principal, to: key)
    }

    func isOutdated(by error: APIError) -> Bool { false }
    func addToAuditRecord(in fields: inout AuditFields, scope: ARNScope, resolvingIn store: StateStore?) {
        fields.add(key: .key(key.id), in: scope)
    }
}

extension Authorizer {
    /// In AWS, support can recover a key that nobody is allowed to manage. Here, the account root can always read and
    /// replace the key policy.
    package static func isLockoutExemption(_ action: Action, of principal: Principal, to key: LoadedKey) -> Bool {
        principal.kind == .root && key.name.account == principal.account && !key.id.isAWSManaged
            && (action == .putKeyPolicy || action.name == "kms:GetKeyPolicy")
    }
}
