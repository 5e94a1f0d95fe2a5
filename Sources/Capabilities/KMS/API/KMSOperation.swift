internal import API
internal import Access
internal import AuditRecords
internal import Policies
internal import State

/// A KMS operation. It names its target, and runs only after the ``Authorizer`` has authorized the caller for that
/// target.
protocol KMSOperation: Operation where Output == ClosureOutput {
    associatedtype Target: KMSTarget

    /// Returns what the call acts on. Called after the read barrier, because resolving an alias or a ciphertext to a
    /// key needs the state.
    ///
    /// - Throws: The errors that AWS reports before it checks the caller's permissions.
    static func target(of input: Input, _ call: Call) throws(APIError) -> Target

    /// Runs the operation. Called again if an account that the call depends on changes before the call's own change is
    /// applied.
    static func perform(_ input: Input, on resolved: Target.Resolved, _ call: Call) throws(APIError) -> Reply<
        ClosureOutput
    >
}

extension KMSOperation {
    /// Keys are not replicated, so no other cluster may have them.
    static var worksOnOutdatedData: Bool { true }

    static var cost: CostClass { .light }
    static var name: String { "\(Self.self)" }

    static func resource(of input: Input, _ call: Call) -> Resource {
        .capability(TargetResource<Target> { call throws(APIError) in try target(of: input, call) })
    }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
        guard let resolved = call.resource.as(TargetResource<Target>.self)?.resolved else { throw .internalFailure }
        return try perform(input, on: resolved, call)
    }
}

/// A read-only KMS operation.
protocol KMSQuery: KMSOperation {
    associatedtype Target

    static func target(of input: Input, _ call: Call) throws(APIError) -> Target
    static func answer(_ input: Input, on resolved: Target.Resolved, _ call: Call) throws(APIError) -> ClosureOutput
}

extension KMSQuery {
    static var isReadOnly: Bool { true }
    static var isAuditedAsRead: Bool { true }

    static func perform(_ input: Input, on resolved: Target.Resolved, _ call: Call) throws(APIError) -> Reply<
        ClosureOutput
    > {
        .now(try answer(input, on: resolved, call))
    }
}

/// The target of a KMS call: a key, an alias, a grant, or `*`. The implementations are in `Access/KMSTargets.swift`.
protocol KMSTarget: Sendable {
    /// The result of the lookup, which is passed to the operation.
    associatedtype Resolved: Sendable

    /// Looks up the target and checks that the caller may perform `action` on it.
    func resolveAndAuthorize(_ action: Action, _ call: Call, _ permissions: CallerPermissions) throws(APIError)
        -> Resolved

    /// A resource of another service that authorization reads. Its acknowledged changes must be visible first.
    func relatedResource(_ call: Call) -> ResourceKey?
}

extension KMSTarget {
    func relatedResource(_ call: Call) -> ResourceKey? { nil }
}

extension Call {
    /// Authorizes an additional resource that a KMS call touches, in the same way as the call's own target.
    ///
    /// - Parameter action: Nil uses the call's own action.
    func authorize<Target: KMSTarget>(_ action: Action? = nil, on target: Target) throws(APIError) -> Target.Resolved {
        try target.resolveAndAuthorize(
            action ?? Action(endpoint.action), self, try services.authorizer.permissions(of: self))
    }
}

/// The target of a call, as the ``Authorizer`` sees it.
private final class TargetResource<Target: KMSTarget>: CapabilityResource {
    private let makeTarget: @Sendable (Call) throws(APIError) -> Target
    /// Nil until the caller is authorized.
    let resolved: Target.Resolved?

    init(resolved: Target.Resolved? = nil, _ makeTarget: @escaping @Sendable (Call) throws(APIError) -> Target) {
        self.makeTarget = makeTarget
        self.resolved = resolved
    }

    func items(_ call: Call) -> [ItemSelector] { [] }

    /// An account root has only the permissions on a key that the key policy gives it.
    func canRestrictRoot(_ call: Call) -> Bool { true }

    func authorize(_ requirement: AccessRequirement, _ permissions: CallerPermissions, _ call: Call) throws(APIError)
        -> Reply<Call>
    {
        // KMS operations check additional permissions with ``Call/authorize(_:on:)``. Any listed in
        // `additionalPermissions` would go unchecked, so fail.
        guard requirement.additionalPermissions.isEmpty else { throw .internalFailure }
        let target = try makeTarget(call)
        @Sendable func resolve() throws(APIError) -> Call {
            let resolved = try target.resolveAndAuthorize(requirement.action, call, permissions)
            var call = call
            call.resource = .capability(TargetResource(resolved: resolved, makeTarget))
            return call
        }
        guard let resource = target.relatedResource(call) else { return .now(try resolve()) }
        return try call.withAPIErrors { () throws(StateFailure) in try call.state.read(resource) { _ in } }
            .map { _ throws(APIError) in try resolve() }
    }

    /// Never called: policies are evaluated against what the target resolves to, such as a ``KeyResource``, not against
    /// the target itself.
    func describe(_ call: Call, _ permissions: CallerPermissions, inputConditions: @escaping ConditionValues)
        throws(APIError)
        -> ResourceDescription
    {
        throw .internalFailure
    }

    func isLockoutExemption(_ action: Action, of principal: Principal, _ name: ResourceName) -> Bool { false }
    func isOutdated(by error: APIError) -> Bool { false }

    /// Records nothing: a target adds its key to the audit record when it looks the key up.
    func addToAuditRecord(in fields: inout AuditFields, scope: ARNScope, resolvingIn store: StateStore?) {}
}
