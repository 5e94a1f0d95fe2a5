internal import Access
internal import NIOCore
package import Policies
internal import State

/// The permissions that a caller needs for a call.
package struct AccessRequirement: Sendable {
    package let action: Action
    /// The permissions required besides the operation's action, from ``Operation/additionalPermissions(_:_:)``.
    package var additionalPermissions: [RequiredPermission] = []
    /// Returns the request's value for a policy condition key. See ``Operation/condition(_:of:)``.
    var condition: @Sendable (ConditionKey) -> ContextValue? = { _ in nil }
    package let isReadOnly: Bool
    /// Whether authorization may use this node's state without waiting for the read barrier. The call's ``Permit`` must
    /// then cover everything that the decision depended on.
    package fileprivate(set) var isOptimistic = false

    /// Checks the action against the call's ``Call/resource``, and each additional permission against the resource that
    /// it names.
    ///
    /// - Throws: AccessDeniedException.
    package func require(of permissions: CallerPermissions, _ call: Call) throws(APIError) {
        try require(of: permissions, on: call.resource, call)
    }

    /// Like ``require(of:_:)``, but with the call's resource already looked up.
    package func require(of permissions: CallerPermissions, on resource: Resource, _ call: Call) throws(APIError) {
        let check = try AccessCheck(call, permissions, on: resource, condition)
        try check.require(action)
        for permission in additionalPermissions {
            let permissionCheck =
                if let resource = permission.resource {
                    try AccessCheck(call, permissions, on: resource, condition)
                } else {
                    check
                }
            try permissionCheck.require(Action(permission.action))
        }
    }
}

/// Authorizes and runs a call; retries if permissions change.
///
/// Permissions can change while the call is in progress. A read's result is therefore returned only if the caller is
/// still authorized afterwards. A write carries the state that authorized it, and is rejected if that state has
/// changed. In both cases the call is retried.
///
/// A class, since each step's closure would otherwise copy all members.
final class AuthorizationAttempt<Value: Sendable>: Sendable {
    let authorizer: Authorizer
    let requirement: AccessRequirement
    let call: Call
    /// Runs the operation. Receives the call with its permit set.
    let body: @Sendable (Call) throws(APIError) -> Reply<Value>
    /// The remaining attempts, including this one.
    let attemptsLeft: Int

    init(
        authorizer: Authorizer, requirement: AccessRequirement, call: Call, attemptsLeft: Int = Authorizer.attemptsMax,
        body: @escaping @Sendable (Call) throws(APIError) -> Reply<Value>
    ) {
        self.authorizer = authorizer
        self.requirement = requirement
        self.call = call
        self.attemptsLeft = attemptsLeft
        self.body = body
    }

    /// Waits for the read barrier, authorizes the call and runs it.
    func run() throws(APIError) -> Reply<Value> {
        // Read the indexes before any state that authorization depends on. If they are the same at the end, that state
        // has not changed.
        let permissionChangeIndex = authorizer.applier.permissionChangeIndex
        let accountChangeIndex = authorizer.applier.accountChangeIndex
        return try waitForPermissionChanges(call).flatMap { [self] call throws(APIError) in
            try Reply.result { () throws(APIError) in try authorize(call) }.flatMap {
                [self] decision throws(APIError) in
                switch decision {
                case .success(let authorizedCall):
                    return try Reply.result { () throws(APIError) in try runBody(authorizedCall) }.flatMap {
                        [self] result throws(APIError) in
                        try revalidate(result, authorizedCall, since: permissionChangeIndex)
                    }
                case .failure(let denial):
                    // A permission that moves from one policy to another is never absent. But the caller's policies may
                    // have been read before the move and the resource's policy after it, so retry if an account has
                    // changed.
                    guard authorizer.applier.accountChangeIndex != accountChangeIndex else { throw denial }
                    return try retry(insteadOf: denial)
                }
            }
        }
    }

    /// Runs a write without the read barrier, because `apply` rejects it if the authorization was stale. In that case
    /// the write falls back to ``run()``.
    ///
    /// Only successes are checked that way. Where policies decide, a refusal may be based on stale state, or reveal
    /// something to a caller who has lost access, so refusals fall back too. That is safe only for an operation that is
    /// ``Operation/isOneProposal``.
    func runOptimistically(asUnrestrictedRoot isRoot: Bool) throws(APIError) -> Reply<Value> {
        @Sendable func fallBack(after error: APIError) throws(APIError) -> Reply<Value> {
            guard error == .accessChanged || !isRoot && !error.isServerFault else { throw error }
            return try run()
        }
        var optimisticRequirement = requirement
        optimisticRequirement.isOptimistic = true
        do throws(APIError) {
            let (call, permissions) = try withPermit(call)
            let reply =
                isRoot ? try runBody(call) : try require(optimisticRequirement, of: permissions, call).flatMap(runBody)
            return reply.recover { try fallBack(after: APIError($0)) }
        } catch {
            return try fallBack(after: error)
        }
    }

    /// Runs the operation of an authorized call, unless another cluster has replaced its data, or it is a failover
    /// call that does not reach its items.
    private func runBody(_ call: Call) throws(APIError) -> Reply<Value> {
        guard call.items.mayRefuse else { return try body(call) }
        try call.requireClusterNotSuperseded()
        guard case .capability(let resource) = call.resource else { return try body(call) }
        return try call.items.require(resource.items(call)).flatMap { [body] _ throws(APIError) in try body(call) }
    }

    /// Returns the operation's result if its authorization still holds; otherwise retries the call.
    private func revalidate(
        _ result: Result<Value, APIError>, _ authorizedCall: Call, since permissionChangeIndex: UInt64
    ) throws(APIError)
        -> Reply<Value>
    {
        if case .failure(let error) = result, error.isOutdated(for: authorizedCall) {
            return try retry(insteadOf: error)
        }
        guard authorizer.applier.permissionChangeIndex != permissionChangeIndex,
            result.revealsState(isRead: requirement.isReadOnly)
        else {
            return .now(try result.get())
        }
        // The result may reflect state that is newer than the authorization, so authorize again.
        return try Reply.result { () throws(APIError) in
            try waitForPermissionChanges(authorizedCall).flatMap(authorize)
        }.flatMap { [self] decision throws(APIError) in
            if case .failure(let denial) = decision { return try retry(insteadOf: denial) }
            return .now(try result.get())
        }
    }

    private func retry(insteadOf error: APIError) throws(APIError) -> Reply<Value> {
        guard attemptsLeft > 1 else { throw error }
        return try AuthorizationAttempt(
            authorizer: authorizer, requirement: requirement, call: call, attemptsLeft: attemptsLeft - 1, body: body
        ).run()
    }

    // MARK: Authorization

    /// Returns the call once this node's state shows the permission changes that it has applied. The first attempt
    /// waits only for the caller's account, which is nearly always enough; retries wait for all changes.
    private func waitForPermissionChanges(_ call: Call) throws(APIError) -> Reply<Call> {
        try call.whenCurrent().flatMap { [attemptsLeft] call throws(APIError) in
            if attemptsLeft == Authorizer.attemptsMax { return .now(call) }
            return try call.waitUntilVisible().map { _ in
                call
            }
        }
    }

    /// Authorizes a call that has passed the read barrier.
    ///
    /// - Returns: The call with its permit set. The call stays bound to the resource that was found, even if another
    ///   resource later takes that name.
    private func authorize(_ call: Call) throws(APIError) -> Reply<Call> {
        if authorizer.isUnrestrictedRoot(call) {
            // No policy applies, but the access key may have been disabled while this node lagged.
            _ = try authorizer.permissions(of: call)
            return .now(call)
        }
        let (call, permissions) = try withPermit(call)
        return try require(requirement, of: permissions, call)
    }

    /// Reads the caller's permissions, and records their revisions in the call's permit. This comes before the resource
    /// is read, so that a write is rejected if anything changes from here on.
    private func withPermit(_ call: Call) throws(APIError) -> (Call, CallerPermissions) {
        let permissions = try authorizer.permissions(of: call)
        var call = call
        call.state.permit = Permit(
            accountRevisions: permissions.sourceAccountBasis.map { [permissions.basis, $0] } ?? [permissions.basis])
        return (call, permissions)
    }

    private func require(_ requirement: AccessRequirement, of permissions: CallerPermissions, _ call: Call)
        throws(APIError) -> Reply<Call>
    {
        if case .capability(let resource) = call.resource {
            return try resource.authorize(requirement, permissions, call)
        }
        try requirement.require(of: permissions, call)
        return .now(call)
    }
}

extension APIError {
    /// Whether this is a 5xx error. Such an error reveals nothing to the caller, and leaves it unknown whether a write
    /// was applied.
    fileprivate var isServerFault: Bool { code.jsonForm.status >= 500 }

    /// Whether the call failed because its authorization is stale. In that case the call had no effect.
    fileprivate func isOutdated(for call: Call) -> Bool {
        if self == .accessChanged { return true }
        guard case .capability(let resource) = call.resource else { return false }
        return resource.isOutdated(by: self)
    }
}

extension Result where Failure == APIError {
    /// Whether the result reveals state that authorization has not covered. A successful write is covered by
    /// ``Mutation/permit``.
    fileprivate func revealsState(isRead: Bool) -> Bool {
        switch self {
        case .success: isRead
        case .failure(let error): !error.isServerFault
        }
    }
}

extension Reply {
    /// Wraps the value or error of `body` in a `Result`, for callers that continue in either case.
    package static func result(_ body: () throws(APIError) -> Reply) -> Reply<Result<Value, APIError>> {
        do throws(APIError) {
            switch try body() {
            case .now(let value): return .now(.success(value))
            case .later(let future): return .later(future.map { .success($0) }.recover { .failure(APIError($0)) })
            case .afterWrite(let write, let resume):
                return .afterWrite(write) {
                    result { () throws(APIError) in
                        do { return try resume() } catch { throw APIError(error) }
                    }
                }
            }
        } catch {
            return .now(.failure(error))
        }
    }
}
