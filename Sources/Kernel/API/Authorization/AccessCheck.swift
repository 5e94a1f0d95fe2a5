internal import Access
internal import Identities
package import Policies
internal import State

/// Evaluates policies for one caller and one resource, for any number of actions.
package struct AccessCheck {
    private let resource: Resource
    private let attributes: RequestAttributes<Call>
    private let name: ResourceName
    private let displayName: String?
    private let customDecision: ((Action) throws(APIError) -> Decision)?
    private let primaryRegion: String?
    /// The resource-based policy.
    package var policy: Policy?

    /// - Parameter inputConditions: Returns the values of the condition keys that come from the operation's input.
    package init(
        _ call: Call, _ permissions: CallerPermissions, on resource: Resource,
        _ inputConditions: @escaping ConditionValues
    )
        throws(APIError)
    {
        try self.init(call, permissions, on: resource, try Self.describe(resource, call, permissions, inputConditions))
    }

    init(_ call: Call, _ permissions: CallerPermissions, on resource: Resource, _ description: ResourceDescription)
        throws(APIError)
    {
        guard let name = description.name else { throw .invalidName }
        self.resource = resource
        self.name = name
        displayName = description.displayName
        policy = description.policy
        customDecision = description.customDecision
        primaryRegion = description.primaryRegion
        attributes = RequestAttributes(
            call: call, permissions: permissions, resource: description.attributes,
            inputConditions: description.conditions)
    }

    private static func describe(
        _ resource: Resource, _ call: Call, _ permissions: CallerPermissions,
        _ inputConditions: @escaping ConditionValues
    ) throws(APIError) -> ResourceDescription {
        let account = call.principal.account
        switch resource {
        case .any: return ResourceDescription(name: .any(in: account), displayName: nil, conditions: inputConditions)
        case .capability(let resource):
            return try resource.describe(call, permissions, inputConditions: inputConditions)
        case .identity(let arn, let displayName):
            let identities = try call.services.identities.currentAccount(call.account)?.identities
            let identity = identities?.resourceAttributes(of: arn)
            return ResourceDescription(
                name: arn == "*" ? .any(in: account) : name(ofIdentity: identity?.arn ?? arn, owner: account),
                displayName: displayName,
                conditions: { key in
                    guard case .text(let text)? = inputConditions(key) else {
                        return inputConditions(key) ?? identity?.condition(key)
                    }
                    return .text(identities?.canonicalARN(policy: text) ?? text)
                })
        case .renamed(let arn, let newName, let newPath):
            let identity = try call.services.identities.currentAccount(call.account)?.identities.resourceAttributes(
                of: arn)
            let newARN = renamedARN(identity?.arn ?? arn, to: newName, path: newPath)
            return ResourceDescription(
                name: ResourceName(arn: newARN), displayName: newARN,
                conditions: { inputConditions($0) ?? identity?.condition($0) })
        }
    }

    /// Returns the resource name of an IAM identity. An OIDC provider is the same with or without a trailing slash in
    /// its URL, so a Deny on either spelling applies.
    package static func name(ofIdentity arn: String, owner: String) -> ResourceName? {
        let name = ResourceName(arn: arn, owner: owner)
        guard name?.account == owner, arn.contains(":\(owner):oidc-provider/") else { return name }
        return ResourceName(arn: arn.hasSuffix("/") ? String(arn.dropLast()) : arn, optionalSuffix: "/")
    }

    /// Returns `arn` with its name or path replaced.
    ///
    /// - Parameter arn: For example, `arn:aws:iam::123456789012:user/path/name`.
    private static func renamedARN(_ arn: String, to name: String?, path: String?) -> String {
        guard let pathStart = arn.firstIndex(of: "/"), let nameStart = arn.lastIndex(of: "/").map(arn.index(after:))
        else { return arn }
        return "\(arn[..<pathStart])\(path ?? String(arn[pathStart..<nameStart]))\(name ?? String(arn[nameStart...]))"
    }

    package func isAllowed(_ action: Action) throws(APIError) -> Bool {
        isLockoutExemption(action) ? true : try decide(action).isAllowed
    }

    /// Whether a statement explicitly denies the action, regardless of what other statements allow.
    package func isDenied(_ action: Action) throws(APIError) -> Bool { try decide(action).isForbidden }

    /// Returns AWS's access-denied message, or nil if the action is allowed.
    package func refusal(of action: Action) throws(APIError) -> String? {
        guard !isLockoutExemption(action) else { return nil }
        let decision = try decide(action)
        guard !decision.isAllowed else { return nil }
        let principal = attributes.call.principal
        let rule = attributes.call.services.authorizer.runnerSessions?.sessionRule(for: action, of: principal)
        var refusal = decision.refusal(of: action, to: principal.arn, on: displayName, sessionRule: rule) ?? ""
        if decision == .implicitlyDenied(lacking: .identity), customDecision == nil,
            let command = attributes.permissions.grants?.requestCommand(
                for: AccessRequest(caller: attributes.permissions.caller, action: action, resource: name),
                context: attributes.value)
        {
            refusal += ". You can request access: \(command)"
        }
        if let primaryRegion, decide(action, in: nil).isAllowed {
            refusal += " (evaluated for the primary of this standby replica, in \(primaryRegion))"
        } else if let failover = attributes.call.failover, customDecision == nil, decide(action, in: nil).isAllowed {
            refusal += " (evaluated for \(failover.region.name), for which \(attributes.call.region) answers)"
        }
        return refusal
    }

    /// - Throws: AccessDeniedException with AWS's message.
    package func require(_ action: Action) throws(APIError) {
        if let refusal = try refusal(of: action) { throw APIError(.accessDenied, refusal) }
    }

    private func decide(_ action: Action) throws(APIError) -> Decision {
        if let customDecision { return try customDecision(action) }
        var decision = decide(action, in: nil)
        if let failover = attributes.call.failover { decision = failover.restrict(decision) { decide(action, as: $0) } }
        guard let primaryRegion else { return decision }
        let primaryDecision = decide(action, in: primaryRegion)
        return primaryDecision.isStricter(than: decision) ? primaryDecision : decision
    }

    /// - Parameter region: Nil for this cluster's region.
    private func decide(_ action: Action, in region: String?) -> Decision {
        let attributes = attributes.inRegion(region)
        let request = AccessRequest(
            caller: attributes.permissions.caller, action: action, resource: region.map(name.inRegion) ?? name)
        return attributes.decide(request, resourcePolicy: policy) { attributes.value($0) }
    }

    private func decide(_ action: Action, as variant: FailoverContext.Variant) -> Decision {
        let request = AccessRequest(
            caller: attributes.permissions.caller, action: action, resource: name.inRegion(variant.resourceRegion))
        return attributes.decide(request, resourcePolicy: policy) { attributes.value($0, in: variant) }
    }

    private func isLockoutExemption(_ action: Action) -> Bool {
        guard case .capability(let resource) = resource else { return false }
        return resource.isLockoutExemption(action, of: attributes.call.principal, name)
    }
}
