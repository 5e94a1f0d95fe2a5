internal import API
internal import Access
internal import AuditRecords
internal import Policies
internal import State

/// A function as the resource of a call. Its policy and tags are looked up for each authorization decision.
final class FunctionResource: CapabilityResource {
    let arn: FunctionARN

    fileprivate init(_ arn: FunctionARN) { self.arn = arn }

    func items(_ call: Call) -> [ItemSelector] { [] }

    /// A function's policy can only grant access, so it never restricts the root.
    func canRestrictRoot(_ call: Call) -> Bool { false }

    func authorize(_ requirement: AccessRequirement, _ permissions: CallerPermissions, _ call: Call) throws(APIError)
        -> Reply<Call>
    {
        try requirement.require(of: permissions, call)
        return .now(call)
    }

    func describe(_ call: Call, _ permissions: CallerPermissions, inputConditions: @escaping ConditionValues)
        throws(APIError)
        -> ResourceDescription
    {
        let function = try call.store.runQuery { try $0.functions.function(arn) }
        return ResourceDescription(
            name: ResourceName(arn: arn.description), displayName: arn.description, policy: function?.policy,
            conditions: { key in inputConditions(key) ?? function?.condition(key) })
    }

    func isLockoutExemption(_ action: Action, of principal: Principal, _ name: ResourceName) -> Bool { false }

    func isOutdated(by error: APIError) -> Bool { false }

    func addToAuditRecord(in fields: inout AuditFields, scope: ARNScope, resolvingIn store: StateStore?) {
        fields.addOnce(resource: arn.description)
    }
}

extension Resource {
    static func function(_ arn: FunctionARN) -> Resource { .capability(FunctionResource(arn)) }
}
