internal import CommandLine
internal import API
internal import Access
internal import AuditRecords
internal import IAM
internal import JSON
internal import KMS
internal import NIOCore
internal import Policies
internal import Secrets
internal import State

extension Service {
    /// The part of the service `conclave` through which callers check their own permissions.
    static let conclavePermissionCheck = Service(
        name: "conclave", format: .json(targetPrefix: "Conclave."), operations: [ListMissingRights.self],
        writeMode: .afterBarrier,
        recordedParameters: RecordedParameters(""), secretMembers: [], requiredComponents: []
    ).servingFailover()
}

/// Tells a caller which of the given calls would certainly be refused, so that the console can disable their buttons.
/// "Rights", in the API name, means permissions.
///
/// It needs no permission, since it reveals only what trying the calls would. Nothing relies on its answer: each real
/// call is authorized separately.
enum ListMissingRights: Operation {
    static let name = "ListMissingRights"
    static let cost = CostClass.query
    static let isReadOnly = true
    static let isSelfAuthorizing = true

    struct Query: InputStructure {
        let action: String
        /// Nil for any resource, such as a secret whose name is not chosen yet.
        let resource: String?

        init(reading members: inout Members) {
            action = members.required("Action", StringShape(3...128))
            resource = members.optional("Resource", StringShape(1...2_048))
        }
    }

    struct Input: InputStructure {
        let queries: [Query]

        init(reading members: inout Members) {
            queries = members.required("Questions", StructureListShape(Query.self, count: 1...100))
        }
    }

    static func resource(of input: Input, _ call: Call) -> Resource { .any }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<ByteBuffer> {
        try call.upToDateIdentities().flatMap { _ throws(APIError) in
            let check = try call.services.authorizer.check(.any, call)
            let ownAction = Action("conclave:\(name)")
            if try check.isDenied(ownAction) { try check.require(ownAction) }
            return try call.offload {
                let answers = try call.services.authorizer.withStablePermissions(of: call) {
                    permissions throws(APIError) in
                    let checker = try CallerPermissionChecker(of: call, permissions)
                    do { return try input.queries.map { try answer($0, checker) } } catch { throw APIError(error) }
                }
                return ClosureOutput { $0.member("Answers", objects: answers) }.encoded
            }
        }
    }

    static func countsAgainstRefusalAuditQuota(_ record: AuditFields) -> Bool { true }

    static func encode(_ output: ByteBuffer, _ call: Call) -> ByteBuffer { output }

    private static func answer(_ query: Query, _ checker: CallerPermissionChecker) throws -> ClosureOutput {
        let action: QueriedAction
        do throws(CommandFailure) {
            action = try QueriedAction(
                query.action, on: query.resource ?? "*", among: checker.call.services.offeredServices)
        } catch {
            return ClosureOutput { $0.member("Problem", "\(error)") }
        }
        let missingPermission = try checker.missingPermission(for: action, on: query.resource)
        return ClosureOutput { $0.member("Missing", ifPresent: missingPermission) }
    }
}

/// Evaluates the permissions of the actual caller, including its session policies, tags and source address.
private struct CallerPermissionChecker: Sendable {
    private static let describeSecretAction = Action("secretsmanager:DescribeSecret")

    let call: Call
    private let permissions: CallerPermissions
    private let queriedCaller: QueriedCaller

    init(of call: Call, _ permissions: CallerPermissions) throws(APIError) {
        guard let account = try call.services.identities.currentAccount(call.account) else { throw .unrecognizedClient }
        self.call = call
        self.permissions = permissions
        queriedCaller = QueriedCaller(of: call, in: account)
    }

    /// - Returns: The name of a missing permission, or nil if the call may be allowed.
    func missingPermission(for action: QueriedAction, on text: String?) throws -> String? {
        guard let text = action.isAccountLevel ? "*" : text else {
            return isAllowedOnAnyResource(action) ? nil : action.action.name
        }
        let resource: QueriedResource
        do {
            resource = try QueriedResource(text, for: action, by: queriedCaller, call.services)
        } catch is CommandFailure { return nil }
        // Do not let the caller probe the policies of another account.
        guard resource.name.account == call.principal.account else { return nil }
        guard let absentResource = resource.asIfAbsent(in: call.services.scope) else {
            return try firstMissingPermission(for: action, on: resource)
        }
        // A secret's policy and tags do not affect a call that does not target a secret.
        guard action.needsSecret || action.isSecretsManagerAction else {
            return try firstMissingPermission(for: action, on: absentResource)
        }
        guard let missing = try firstMissingPermission(for: action, on: resource) else { return nil }
        // Prefer the permission that would be missing if the secret did not exist, so that the answer does not reveal
        // that it exists. Real calls do the same.
        return try firstMissingPermission(for: action, on: absentResource) ?? missing
    }

    private func firstMissingPermission(for action: QueriedAction, on resource: QueriedResource) throws -> String? {
        let requiredActions = [action.action] + (action.additionalAction(on: resource).map { [Action($0)] } ?? [])
        return try requiredActions.first { try !mayBeAllowed($0, as: action, on: resource) }?.name
    }

    private func isAllowedOnAnyResource(_ action: QueriedAction) -> Bool {
        if action.isAllowedUnlessDenied || action.needsNoPermission { return true }
        let policies = permissions.policies
        let limitingPolicies = [policies.permissionsBoundary, policies.session].compactMap { $0 }
        return (call.principal.isRoot ? limitingPolicies : limitingPolicies + [policies.identity]).allSatisfy {
            !CallerPolicies(identity: $0).allowedResourcePrefixes(of: action.action).isEmpty
        }
    }

    private func mayBeAllowed(_ permission: Action, as action: QueriedAction, on resource: QueriedResource) throws
        -> Bool
    {
        let (decision, dependsOnRequest) = decide(permission, as: action, on: resource)
        if decision.isAllowed || action.isAllowedUnlessDenied && !decision.isForbidden { return true }
        if let absentResource = resource.asIfAbsent(in: call.services.scope),
            !decide(Self.describeSecretAction, as: action, on: resource).decision.isAllowed
        {
            // The caller may not describe this secret, so the answer must not reveal that it exists. Evaluate the call
            // as if the secret were absent. If that is refused, use its `dependsOnRequest`. If it is allowed, a real
            // call reveals the secret anyway, so use the real one.
            let resultIfAbsent = decide(permission, as: action, on: absentResource)
            if resultIfAbsent.decision.isAllowed ? dependsOnRequest : resultIfAbsent.dependsOnRequest { return true }
        } else if dependsOnRequest {
            guard let policy = resource.policy, policy.hasDeny else { return true }
            // A Deny's condition must not reveal that the resource exists to a caller who has no Allow.
            let resultWithoutDenies = decide(permission, as: action, on: resource, by: policy.withoutDenies)
            if resultWithoutDenies.decision.isAllowed || resultWithoutDenies.dependsOnRequest { return true }
        }
        guard let key = resource.key else {
            return Authorizer.isLockoutExemption(permission, of: call.principal, resource.name)
        }
        // A KMS grant may allow the call.
        return try Authorizer.isLockoutExemption(permission, of: call.principal, to: key)
            || KeyCheck(queriedCaller, permissions, key, KeyUse(context: nil)).decide(permission).isAllowed
    }

    /// - Parameter policy: Overrides the resource's own policy.
    private func decide(
        _ permission: Action, as action: QueriedAction, on resource: QueriedResource, by policy: Policy? = nil
    ) -> (decision: Decision, dependsOnRequest: Bool) {
        let requestAttributes = RequestAttributes(
            call: call, permissions: permissions, resource: resource.secretAttributes
        ) { _ in nil }
        var dependsOnRequest = false
        func value(_ key: ConditionKey, in region: String?) -> ContextValue? {
            let value = resource.conditionValue(key) ?? requestAttributes.inRegion(region).value(key)
            if value == nil, key.mayBeSetByRequest(hasUnknownTags: action.createsResource || resource.key != nil) {
                dependsOnRequest = true
            }
            // PutParameter creates or overwrites, so the tags of an existing parameter must not reveal that it exists.
            if action.createsResource, resource.explainerDetails != nil, case .resourceTag = key {
                dependsOnRequest = true
            }
            return value
        }
        func decide(on name: ResourceName, in region: String?) -> Decision {
            let request = AccessRequest(caller: permissions.caller, action: permission, resource: name)
            return permissions.policies.decide(request, resourcePolicy: policy ?? resource.policy) {
                value($0, in: region)
            }
        }
        var decision = decide(on: resource.name, in: nil)
        if let failover = call.failover {
            decision = failover.restrict(decision) {
                decide(on: resource.name.inRegion($0.resourceRegion), in: $0.requestedRegion)
            }
        }
        // The answer for a reference must not reveal that its secret exists as a replica.
        guard resource.dependency == nil else { return (decision, dependsOnRequest) }
        let primaryDecision = resource.asPrimary.map { decide(on: $0.name, in: resource.primaryRegion) } ?? decision
        return (primaryDecision.isStricter(than: decision) ? primaryDecision : decision, dependsOnRequest)
    }
}

extension QueriedAction {
    fileprivate var createsResource: Bool { action.name.contains(":Create") || action.name == "ssm:PutParameter" }
}

extension ConditionKey {
    /// Whether a real request may have a value for this key that the query lacks.
    ///
    /// - Parameter hasUnknownTags: Whether the resource's tags are unknown here, because it does not exist yet or is a
    ///   KMS key.
    fileprivate func mayBeSetByRequest(hasUnknownTags: Bool) -> Bool {
        switch self {
        case .known(.tagKeys), .requestTag, .other, .permissionsBoundary: true
        case .known(let key): !key.rawValue.hasPrefix("aws:")
        case .resourceTag: hasUnknownTags
        case .principalTag: false
        }
    }
}
