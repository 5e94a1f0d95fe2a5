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

    /// Authorizes and runs a call.
    ///
    /// - Throws: AccessDeniedException, or the operation's own error.
    func perform(_ task: PreparedCall, _ call: Call) throws(APIError) -> Reply<ByteBuffer> {
        guard let claim = call.principal.runnerClaim else { return try authorizeAndRun(task, call) }
        guard let runnerSessions else { throw .unrecognizedClient }
        return try runnerSessions.requireActiveClaim(claim, call).flatMap { call throws(APIError) in
            try authorizeAndRun(task, call)
        }
    }

    private func authorizeAndRun(_ task: PreparedCall, _ call: Call) throws(APIError) -> Reply<ByteBuffer> {
        if call.endpoint.operation.isSelfAuthorizing { return try task.perform(call) }
        if call.principal.isSignedWithRootKey, call.endpoint.operation.isReadOnly, !call.state.isCurrent,
            case .capability = task.resource
        {
            // The read must wait for the barrier anyway, and only after the barrier is a denying resource policy
            // certain to be visible.
            return try call.state.afterReadBarrier().flatMap { state throws(APIError) in
                var call = call
                call.state = state
                return try authorizeAndRun(task, call)
            }
        }
        if isUnrestrictedRoot(call, on: task.resource) { return try performAsRoot(task, call) }
        let requirement = AccessRequirement(
            action: call.endpoint.policyAction, additionalPermissions: task.additionalPermissions,
            condition: task.condition, isReadOnly: call.endpoint.operation.isReadOnly)
        let attempt = AuthorizationAttempt(authorizer: self, requirement: requirement, call: call, body: task.perform)
        return try call.endpoint.operation.isOneProposal ? attempt.runOptimistically() : attempt.run()
    }

    /// Runs a root call that no policy restricts. The access key is still checked, since it may have been disabled
    /// while this node lagged.
    private func performAsRoot(_ task: PreparedCall, _ call: Call) throws(APIError) -> Reply<ByteBuffer> {
        @Sendable func perform(_ call: Call) throws(APIError) -> Reply<ByteBuffer> {
            _ = try permissions(of: call)
            return try task.perform(call)
        }
        guard !call.endpoint.operation.isReadOnly, call.endpoint.service.writeMode == .optimistic else {
            return try call.whenCurrent().flatMap(perform)
        }
        // The write skips the read barrier: `apply` rejects it if the account has changed since this node's revision.
        var optimisticCall = call
        optimisticCall.state.permit = Permit(accountRevisions: [try permissions(of: call).basis])
        @Sendable func retry(after error: APIError) throws(APIError) -> Reply<ByteBuffer> {
            guard case .accessChanged = error else { throw error }
            return try call.retryingOnAccessChange(perform)
        }
        do throws(APIError) {
            return try task.perform(optimisticCall).recover { try retry(after: APIError($0)) }
        } catch {
            return try retry(after: error)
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
        if isUnrestrictedRoot(call, on: call.resource) { return try body(call) }
        let requirement = AccessRequirement(action: Action(action), condition: condition, isReadOnly: true)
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

    /// Whether the caller is its account's root, and no resource policy could deny it anything.
    package func isUnrestrictedRoot(_ call: Call, on resource: Resource) -> Bool {
        guard call.principal.isSignedWithRootKey else { return false }
        guard case .capability(let resource) = resource else { return true }
        return !resource.canRestrictRoot(call)
    }

    /// Returns the caller's permissions if they were cached after the last change to any account. This is the usual
    /// case, and costs one lookup.
    func cachedPermissions(of call: Call) -> CallerPermissions? {
        cache.permissions(of: call.principal, asOf: applier.accountChangeIndex).flatMap {
            $0.basis.account == call.account ? $0 : nil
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
        return permissions
    }
}
