internal import Access
internal import NIOCore
package import Policies
internal import State

/// What a caller must be allowed to do.
package struct Claim: Sendable {
    package let action: Action
    /// See ``Operation/alsoNeeds(_:_:)``.
    package var others: [Right] = []
    /// See ``Operation/condition(_:of:)``.
    var condition: @Sendable (ConditionKey) -> ContextValue? = { _ in nil }
    package let isReadOnly: Bool
    /// Whether the decision may go by this node's state as it is, without any wait. The call's ``Permit`` must then name all that it went by.
    package fileprivate(set) var isOptimistic = false

    /// Decides about the call's ``Call/resource``, and about what the other rights name.
    ///
    /// - Throws: AccessDeniedException.
    package func require(of rights: CallerRights, _ call: Call) throws(APIError) { try require(of: rights, on: call.resource, call) }

    /// The same with the call's resource as it was looked up.
    package func require(of rights: CallerRights, on resource: Resource, _ call: Call) throws(APIError) {
        let check = try AccessCheck(call, rights, on: resource, condition)
        try check.require(action)
        for right in others {
            let other = if let resource = right.resource { try AccessCheck(call, rights, on: resource, condition) } else { check }
            try other.require(Action(right.action))
        }
    }
}

/// A try of carrying something out for a caller who may.
///
/// While it is under way, somebody may change who may do what. So what a read found is told only if its caller may still know it then, and a write
/// names what it was allowed by, without which it is not done. If that has changed there is another try.
struct Attempt<Value: Sendable>: Sendable {
    let authorizer: Authorizer
    var claim: Claim
    let call: Call
    /// Takes the call with what it was allowed by.
    let body: @Sendable (Call) throws(APIError) -> Reply<Value>
    /// How many tries there may be, with this one.
    var left = Authorizer.attemptsMax

    func run() throws(APIError) -> Reply<Value> {
        // Before anything is read that decides: if it is the same at the end, nothing of that has changed.
        let (index, accountIndex) = (authorizer.applier.accessIndex, authorizer.applier.accountIndex)
        return try settled(call).flatMap { call throws(APIError) in
            try Reply.result { () throws(APIError) in try decide(call) }.flatMap { decision throws(APIError) in
                switch decision {
                case .success(let allowed):
                    return try Reply.result { () throws(APIError) in try body(allowed) }.flatMap { result throws(APIError) in
                        try conclude(result, allowed, since: index)
                    }
                case .failure(let denial):
                    // A right that moves from one policy to another is never gone, but the caller's may have been read before the move, and the
                    // resource's behind it.
                    guard authorizer.applier.accountIndex != accountIndex else { throw denial }
                    return try again(insteadOf: denial)
                }
            }
        }
    }

    /// For an ``Operation/isOneProposal``. A first try waits for nothing: `apply` refuses its write if the decision was outdated.
    ///
    /// Only a success is checked that way. A refusal may come from an old state, or tell something to a caller who has lost the right, so the
    /// answer is then that of ``run()``.
    func runOptimistically() throws(APIError) -> Reply<Value> {
        @Sendable func carefully(after error: APIError) throws(APIError) -> Reply<Value> {
            guard error == .accessChanged || !error.isOwnFault else { throw error }
            return try run()
        }
        var first = self
        first.claim.isOptimistic = true
        do throws(APIError) {
            return try first.decide(call).flatMap(body).recover { try carefully(after: APIError($0)) }
        } catch {
            return try carefully(after: error)
        }
    }

    private func conclude(_ result: Result<Value, APIError>, _ allowed: Call, since index: UInt64) throws(APIError) -> Reply<Value> {
        if case .failure(let error) = result, error.isOutdated(for: allowed) { return try again(insteadOf: error) }
        guard authorizer.applier.accessIndex != index, result.tells(isRead: claim.isReadOnly) else { return .now(try result.get()) }
        // What was found may be newer than the right to know it.
        return try Reply.result { () throws(APIError) in
            try settled(allowed).flatMap { call throws(APIError) in try decide(call) }
        }.flatMap { decision throws(APIError) in
            if case .failure(let denial) = decision { return try again(insteadOf: denial) }
            return .now(try result.get())
        }
    }

    private func again(insteadOf error: APIError) throws(APIError) -> Reply<Value> {
        guard left > 1 else { throw error }
        var next = self
        next.left -= 1
        return try next.run()
    }

    // MARK: The decision

    /// The call, once this node shows all that it knows of who may do what. At first the caller's account is enough, which nearly always decides.
    private func settled(_ call: Call) throws(APIError) -> Reply<Call> {
        try call.current().flatMap { call throws(APIError) in
            if left == Authorizer.attemptsMax { return .now(call) }
            return try call.awsErrors { () throws(StateFailure) in try call.state.read(nil) { _ in () } }.map { _ in call }
        }
    }

    /// - Returns: The call, with what it was allowed by. It stays with the resource that was found, even if another one takes that name.
    private func decide(_ call: Call) throws(APIError) -> Reply<Call> {
        // Read before the resource is, so that a write is refused if anything changes from here on.
        let rights = try authorizer.rights(of: call)
        var call = call
        call.state.permit = Permit(accounts: [rights.basis, rights.lenderBasis].compactMap { $0 })
        if case .other(let resource) = call.resource { return try resource.authorize(claim, rights, call) }
        try claim.require(of: rights, call)
        return .now(call)
    }
}

extension APIError {
    /// Our own faults tell nothing, and after them nobody knows whether a write was done.
    fileprivate var isOwnFault: Bool { code.wire.status >= 500 }

    /// Whether a call failed because what was decided about it does not hold any more. It has done nothing then.
    fileprivate func isOutdated(for call: Call) -> Bool {
        if self == .accessChanged { return true }
        guard case .other(let resource) = call.resource else { return false }
        return resource.isOutdated(by: self)
    }
}

extension Result where Failure == APIError {
    /// Whether the caller learns something from it that was not decided about with the call. What a write did was: see ``Mutation/permit``.
    fileprivate func tells(isRead: Bool) -> Bool {
        switch self {
        case .success: isRead
        case .failure(let error): !error.isOwnFault
        }
    }
}

extension Reply {
    /// What `body` gives or fails with, for those who go on in either case.
    package static func result(_ body: () throws(APIError) -> Reply) -> Reply<Result<Value, APIError>> {
        do throws(APIError) {
            switch try body() {
            case .now(let value): return .now(.success(value))
            case .later(let future): return .later(future.map { .success($0) }.recover { .failure(APIError($0)) })
            }
        } catch {
            return .now(.failure(error))
        }
    }
}
