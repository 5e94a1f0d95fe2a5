internal import Access
internal import NIOCore
package import Policies
internal import State

/// Decides whether a caller may do something to something. One place for every service; operations that touch several things ask for each.
///
/// The root of an account may do everything in it that no policy of a resource denies. For anybody else the decision is AWS's (`Policies`), by the
/// users, roles and policies as they are behind the read barrier: a right that was taken away before a call began is of no use to it, nor for
/// what changed after that: see ``Attempt``.
package struct Authorizer: Sendable {
    /// How often something is tried because somebody changes who may do what.
    package static let attemptsMax = 100

    let applier: Applier
    let claimedSessions: (any ClaimedSessions)?
    private let directory: IdentityDirectory
    private let cache: CallerRightsCache

    init(directory: IdentityDirectory, applier: Applier, claimedSessions: (any ClaimedSessions)?) {
        self.claimedSessions = claimedSessions
        self.directory = directory
        self.applier = applier
        cache = CallerRightsCache(directory)
    }

    /// Carries out a call for a caller who may.
    ///
    /// - Throws: AccessDeniedException, or what the call itself fails with.
    func perform(_ task: PreparedCall, _ call: Call) throws(APIError) -> Reply<ByteBuffer> {
        guard let claim = call.principal.runnerClaim else { return try decide(task, call) }
        guard let claimedSessions else { throw .unrecognizedClient }
        return try claimedSessions.whileHolding(claim, call).flatMap { call throws(APIError) in try decide(task, call) }
    }

    private func decide(_ task: PreparedCall, _ call: Call) throws(APIError) -> Reply<ByteBuffer> {
        if call.endpoint.operation.decidesItself { return try task.perform(call) }
        if call.principal.hasRootKey, call.endpoint.operation.isReadOnly, !call.state.isCurrent, case .other = task.resource {
            // It waits for the barrier in any case, and behind that a policy that denies is known.
            return try call.state.current().flatMap { state throws(APIError) in
                var call = call
                call.state = state
                return try decide(task, call)
            }
        }
        if isUnlimited(call, on: task.resource) { return try performAsRoot(task, call) }
        let claim = Claim(
            action: call.endpoint.right, others: task.alsoNeeds, condition: task.condition, isReadOnly: call.endpoint.operation.isReadOnly)
        let attempt = Attempt(authorizer: self, claim: claim, call: call, body: task.perform)
        return try call.endpoint.operation.isOneProposal ? attempt.runOptimistically() : attempt.run()
    }

    /// No policy has a say, but the key may have been disabled while this node was behind.
    private func performAsRoot(_ task: PreparedCall, _ call: Call) throws(APIError) -> Reply<ByteBuffer> {
        @Sendable func perform(_ call: Call) throws(APIError) -> Reply<ByteBuffer> {
            _ = try rights(of: call)
            return try task.perform(call)
        }
        guard !call.endpoint.operation.isReadOnly, call.endpoint.service.writes == .optimistic else {
            return try call.current().flatMap(perform)
        }
        // The write does not wait for the barrier: `apply` tells if the account is not as this node knows it.
        var optimistic = call
        optimistic.state.permit = Permit(accounts: [try rights(of: call).basis])
        @Sendable func again(after error: APIError) throws(APIError) -> Reply<ByteBuffer> {
            guard case .accessChanged = error else { throw error }
            return try call.untilSettled(perform)
        }
        do throws(APIError) {
            return try task.perform(optimistic).recover { try again(after: APIError($0)) }
        } catch {
            return try again(after: error)
        }
    }

    /// Reads one of several things that a call touches, such as a secret of a list, for a caller who may.
    ///
    /// - Parameters:
    ///   - call: Its ``Call/resource`` is that thing.
    ///   - condition: See ``Operation/condition(_:of:)``.
    package func read<Value: Sendable>(
        _ action: String, _ call: Call, condition: @escaping @Sendable (ConditionKey) -> ContextValue? = { _ in nil },
        _ body: @escaping @Sendable (Call) throws(APIError) -> Reply<Value>
    ) throws(APIError) -> Reply<Value> {
        if isUnlimited(call, on: call.resource) { return try body(call) }
        let claim = Claim(action: Action(action), condition: condition, isReadOnly: true)
        return try Attempt(authorizer: self, claim: claim, call: call, body: body).run()
    }

    /// For a call that is under way and comes upon another resource, or needs another right.
    package func check(_ resource: Resource, _ call: Call, condition: @escaping ConditionValues = { _ in nil }) throws(APIError) -> AccessCheck {
        try AccessCheck(call, try rights(of: call), on: resource, condition)
    }

    /// Whether the caller could do something to what its call touches if that had another policy.
    package func wouldAllow(_ action: String, _ call: Call, under policy: Policy) throws(APIError) -> Bool {
        var check = try check(call.resource, call)
        check.policy = policy
        return try check.isAllowed(Action(action))
    }

    /// Whether the caller is the root of its account, and no policy of the resource could deny it anything.
    package func isUnlimited(_ call: Call, on resource: Resource) -> Bool {
        guard call.principal.hasRootKey else { return false }
        guard case .other(let resource) = resource else { return true }
        return !resource.limitsRoot(call)
    }

    /// The caller's rights, if they were put together since the last change of any account: the usual case, and one look-up.
    func knownRights(of call: Call) -> CallerRights? {
        cache.rights(of: call.principal, through: applier.accountIndex).flatMap { $0.basis.account == call.account ? $0 : nil }
    }

    /// What the caller is, as its account is now.
    ///
    /// - Throws: UnrecognizedClientException for one who is gone.
    package func rights(of call: Call) throws(APIError) -> CallerRights {
        if let known = knownRights(of: call) { return known }
        guard let account = try directory.current(call.account),
            let rights = try cache.rights(of: call.principal, in: account, lender: try directory.lender(to: call.principal))
        else { throw .unrecognizedClient }
        return rights
    }
}
