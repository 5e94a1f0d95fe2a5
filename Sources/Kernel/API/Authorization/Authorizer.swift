internal import Access
internal import NIOCore
package import Policies
internal import State

/// Decides whether a caller may perform an action on a resource. All services use it; an operation that touches several
/// resources checks each one.
///
/// An account's root may do everything in that account unless a resource policy denies it. All other callers go through
/// AWS's policy evaluation (`Policies`), using the users, roles and policies as of the read barrier. A permission that
/// was revoked before a call began does not apply to that call, and one that is revoked later gives no access to
/// changes made after the revocation; see ``AuthorizationAttempt``.
package struct Authorizer: Sendable {
    /// Maximum attempts during concurrent permission changes.
    package static let attemptsMax = 100

    let applier: Applier
    let runnerSessions: (any RunnerSessionIssuer)?
    private let identityCache: IdentityCache
    private let cache: CallerPermissionsCache

    init(identityCache: IdentityCache, applier: Applier, runnerSessions: (any RunnerSessionIssuer)?) {
        self.runnerSessions = runnerSessions
        self.identityCache = identityCache
        self.applier = applier
        cache = CallerPermissionsCache(identityCache)
    }

    /// The ways in which a call can be authorized.
    private enum Path {
        /// The operation checks its caller itself. A ``ReadOperation`` does so in the snapshot that it answers from.
        case byOperation
        /// A write is authorized by this node's state and proposed at once, and `apply` checks its ``Permit``.
        case optimistic(isUnrestrictedRoot: Bool)
        /// The call is authorized after the read barrier. An optimistic write falls back to this path.
        case afterBarrier
    }

    /// Authorizes and runs a call.
    ///
    /// - Throws: AccessDeniedException, or the operation's own error.
    func run(_ task: PreparedCall, _ call: Call) throws(APIError) -> Reply<ByteBuffer> {
        if call.staleRead != nil, call.principal.session?.signIn?.accessRequestID != nil { throw .staleReadByApproval }
        guard call.principal.runnerClaim != nil else { return try runOnPath(task, call) }
        return try requireActiveClaim(call).flatMap { call throws(APIError) in try runOnPath(task, call) }
    }

    /// A function's session is valid only while its runner holds the invocation.
    private func requireActiveClaim(_ call: Call) throws(APIError) -> Reply<Call> {
        guard let claim = call.principal.runnerClaim else { return .now(call) }
        guard let runnerSessions else { throw .unrecognizedClient }
        return try runnerSessions.requireActiveClaim(claim, call)
    }

    private func runOnPath(_ task: PreparedCall, _ call: Call) throws(APIError) -> Reply<ByteBuffer> {
        switch path(of: call) {
        case .byOperation: try task.body(call)
        case .optimistic(let isRoot): try attempt(task, call).runOptimistically(asUnrestrictedRoot: isRoot)
        case .afterBarrier: try attempt(task, call).run()
        }
    }

    private func path(of call: Call) -> Path {
        let operation = call.endpoint.operation
        if operation.isSelfAuthorizing { return .byOperation }
        // No permit covers what a failover call reaches.
        if operation.isReadOnly || call.failover != nil { return .afterBarrier }
        if call.endpoint.service.writeMode == .optimistic, isUnrestrictedRoot(call) {
            return .optimistic(isUnrestrictedRoot: true)
        }
        return operation.isOneProposal ? .optimistic(isUnrestrictedRoot: false) : .afterBarrier
    }

    private func attempt(_ task: PreparedCall, _ call: Call) -> AuthorizationAttempt<ByteBuffer> {
        AuthorizationAttempt(authorizer: self, requirement: requirement(of: task, call), call: call, body: task.body)
    }

    private func requirement(of task: PreparedCall, _ call: Call) -> AccessRequirement {
        AccessRequirement(
            action: call.endpoint.policyAction, additionalPermissions: task.additionalPermissions,
            condition: task.condition, isReadOnly: call.endpoint.operation.isReadOnly)
    }

    /// Authorizes a call and runs its ``PreparedCall/preparation``.
    func prepare(_ task: PreparedCall, _ call: Call, with preparation: @escaping Preparation<PreparedCall>)
        throws(APIError) -> Reply<PreparedCall>
    {
        try requireActiveClaim(call).flatMap { call throws(APIError) in
            try AuthorizationAttempt(
                authorizer: self, requirement: requirement(of: task, call), call: call, body: preparation
            ).run()
        }
    }

    /// Authorizes and reads one of several resources that a call touches, such as one secret in a batch.
    ///
    /// - Parameters:
    ///   - call: Its ``Call/resource`` must be the resource to read.
    ///   - condition: Returns the request's value for a policy condition key.
    package func read<Value: Sendable>(
        _ action: String, _ call: Call, condition: @escaping @Sendable (ConditionKey) -> ContextValue? = { _ in nil },
        _ body: @escaping @Sendable (Call) throws(APIError) -> Reply<Value>
    ) throws(APIError) -> Reply<Value> {
        let requirement = AccessRequirement(action: Action(action), condition: condition, isReadOnly: true)
        return try AuthorizationAttempt(authorizer: self, requirement: requirement, call: call, body: body).run()
    }

    /// Authorizes and runs a write whose input decides which action it needs on the call's ``Call/resource``.
    package func write<Value: Sendable>(
        _ action: String, _ call: Call, condition: @escaping @Sendable (ConditionKey) -> ContextValue? = { _ in nil },
        _ body: @escaping @Sendable (Call) throws(APIError) -> Reply<Value>
    ) throws(APIError) -> Reply<Value> {
        let requirement = AccessRequirement(action: Action(action), condition: condition, isReadOnly: false)
        return try AuthorizationAttempt(authorizer: self, requirement: requirement, call: call, body: body).run()
    }

    /// Creates an access check for a running call that reaches another resource, or needs another permission.
    package func check(_ resource: Resource, _ call: Call, condition: @escaping ConditionValues = { _ in nil })
        throws(APIError) -> AccessCheck
    {
        try AccessCheck(call, try permissions(of: call), on: resource, condition)
    }

    /// Whether the caller would be allowed `action` on the call's resource if that resource had `policy`.
    package func wouldAllow(_ action: String, _ call: Call, under policy: Policy) throws(APIError) -> Bool {
        var check = try check(call.resource, call)
        check.policy = policy
        return try check.isAllowed(Action(action))
    }

    /// Whether the caller is its account's root, and no policy of the call's resource could deny it anything.
    func isUnrestrictedRoot(_ call: Call) -> Bool {
        // A failover call must stay bound to the item that it was found to reach.
        guard call.principal.isSignedWithRootKey, call.failover == nil else { return false }
        guard case .capability(let resource) = call.resource else { return true }
        return !resource.canRestrictRoot(call)
    }

    /// Returns the caller's permissions if they were cached after the last change to any account. This is the usual
    /// case, and costs one lookup.
    func cachedPermissions(of call: Call) -> CallerPermissions? {
        cache.permissions(of: call.principal, asOf: applier.accountChangeIndex).flatMap {
            $0.basis.account == call.account ? $0.applying(to: call) : nil
        }
    }

    /// Returns the caller's permissions, based on the current state of its account.
    ///
    /// - Throws: UnrecognizedClientException if the caller no longer exists, or its credentials are no longer valid.
    package func permissions(of call: Call) throws(APIError) -> CallerPermissions {
        if let cached = cachedPermissions(of: call) { return cached }
        guard let account = try identityCache.currentAccount(call.account),
            let permissions = try cache.permissions(
                of: call.principal, in: account, sourceAccount: try identityCache.sourceAccount(of: call.principal))
        else { throw .unrecognizedClient }
        return permissions.applying(to: call)
    }
}
