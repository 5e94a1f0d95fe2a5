package import Access
package import AuditRecords
package import Policies
package import State

/// The target of a call, as policies see it.
package enum Resource: Sendable {
    /// `*`: no specific resource.
    case any
    /// A user, a role or another resource that is identified only by its ARN. `displayName` is its name in AWS's
    /// access-denied messages.
    case identity(arn: String, displayName: String)
    /// An identity under a new name or path. `arn` is its current ARN; a nil `name` or `path` stays unchanged.
    case renamed(arn: String, name: String?, path: String?)
    /// A resource that a capability manages, such as a secret or a key.
    case capability(any CapabilityResource)

    /// Returns the capability's resource if it is exactly of the final class `kind`.
    package func `as`<Kind: CapabilityResource>(_ kind: Kind.Type) -> Kind? {
        guard case .capability(let resource) = self, ObjectIdentifier(type(of: resource)) == ObjectIdentifier(kind)
        else {
            return nil
        }
        return unsafeDowncast(resource, to: kind)
    }
}

/// What the ``Authorizer`` and the audit trail need from a kind of resource. Conformers are classes, so that passing
/// one around copies only one reference.
package protocol CapabilityResource: AnyObject, Sendable {
    /// Whether a policy could deny the root of the caller's account access to this resource. If not, the root's calls
    /// skip policy evaluation.
    func canRestrictRoot(_ call: Call) -> Bool

    /// The secrets or parameters that this resource stands for, which a standby may have taken over.
    func items(_ call: Call) -> [ItemSelector]

    /// Looks up the resource, then calls ``AccessRequirement/require(of:_:)``. Called after the read barrier, and again
    /// if permissions change during the call.
    ///
    /// - Returns: The call, with the resolved resource as its ``Call/resource``, and with anything else that
    ///   authorization depended on added to its permit.
    /// - Throws: The refusal, worded so that an unauthorized caller cannot tell whether the resource exists.
    func authorize(_ requirement: AccessRequirement, _ permissions: CallerPermissions, _ call: Call) throws(APIError)
        -> Reply<
            Call
        >

    /// Returns the resource's ARN, policy, tags and condition keys.
    ///
    /// - Parameter inputConditions: Returns the values of the condition keys that come from the operation's input.
    func describe(_ call: Call, _ permissions: CallerPermissions, inputConditions: @escaping ConditionValues)
        throws(APIError)
        -> ResourceDescription

    /// Whether the caller may perform this action regardless of policies, so that a policy which denies everything can
    /// still be replaced.
    func isLockoutExemption(_ action: Action, of principal: Principal, _ name: ResourceName) -> Bool

    /// Whether the error shows that the resource found by ``authorize(_:_:_:)`` no longer exists. If so, the call had
    /// no effect and is authorized again.
    func isOutdated(by error: APIError) -> Bool

    /// Adds the resource to the audit record of a finished call.
    ///
    /// - Parameter store: Nil if the call was refused. The caller may be able to read the record, and must not learn
    ///   from it which resources exist.
    func addToAuditRecord(in fields: inout AuditFields, scope: ARNScope, resolvingIn store: StateStore?)
}

/// Returns the value of a policy condition key, or nil if the request does not have that key.
package typealias ConditionValues = (ConditionKey) -> ContextValue?

/// A resource's condition key values: its tags, its account, and the keys specific to its type.
package protocol ResourceAttributes: AnyObject {
    func value(_ key: ConditionKey) -> ContextValue?
}

/// A resource, ready for an ``AccessCheck``.
package struct ResourceDescription {
    /// Nil if the caller's input does not form a valid ARN.
    let name: ResourceName?
    /// The resource's name in access-denied messages. AWS echoes the caller's spelling (iam.md 4.1).
    let displayName: String?
    /// The resource-based policy.
    let policy: Policy?
    let attributes: (any ResourceAttributes)?
    /// The condition keys from the operation's input, plus those that the resource adds.
    let conditions: ConditionValues
    /// Custom evaluation for a resource that more than one policy governs, such as a key with grants. If set, it
    /// replaces `policy`, `attributes` and `conditions`.
    let customDecision: ((Action) throws(APIError) -> Decision)?
    /// For a standby replica, the region of its primary. Policies must then also allow the same request there.
    let primaryRegion: String?

    package init(
        name: ResourceName?, displayName: String?, policy: Policy? = nil, attributes: (any ResourceAttributes)? = nil,
        primaryRegion: String? = nil, conditions: @escaping ConditionValues,
        customDecision: ((Action) throws(APIError) -> Decision)? = nil
    ) {
        self.name = name
        self.displayName = displayName
        self.policy = policy
        self.attributes = attributes
        self.primaryRegion = primaryRegion
        self.conditions = conditions
        self.customDecision = customDecision
    }
}

/// A permission that a caller needs in addition to the call's own action.
package struct RequiredPermission: Sendable {
    /// The action as written in policies, such as `secretsmanager:TagResource`.
    let action: String
    /// Nil means the call's own resource.
    let resource: Resource?

    package init(_ action: String) {
        self.action = action
        resource = nil
    }

    package init(_ action: String, on resource: Resource) {
        self.action = action
        self.resource = resource
    }

    /// - Parameter arn: The ARN of a resource other than the call's own.
    /// - Returns: Nil if `arn` is missing or malformed. The operation reports that error itself.
    package init?(_ action: String, on arn: String?) {
        guard let arn, ResourceName(arn: arn) != nil else { return nil }
        self.action = action
        resource = .identity(arn: arn, displayName: arn)
    }
}
