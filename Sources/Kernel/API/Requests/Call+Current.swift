internal import Access
internal import State

/// How a call catches up with the state.
extension Call {
    /// The call, once this node shows everything that was acknowledged before it and decides about its caller.
    package func current() throws(APIError) -> Reply<Call> {
        if state.isCurrent, services.authorizer.knownRights(of: self) != nil { return .now(self) }
        return try state.current().flatMap { state throws(APIError) in
            var call = self
            call.state = state
            if services.authorizer.knownRights(of: call) != nil { return .now(call) }
            let directory = services.identities
            let (own, lender) = (try directory.current(account), try directory.lender(to: principal))
            if own.map(directory.isCurrent) ?? true, lender.map(directory.isCurrent) ?? true { return .now(call) }
            // It waits for the next commit of the state.
            return try awsErrors { () throws(StateFailure) in try state.read(nil) { _ in () } }.map { [call] _ in call }
        }
    }

    /// Runs `body` behind ``current()``, and again if a write of its is refused because what it went by has changed.
    func untilSettled<Output: Sendable>(
        left: Int = Authorizer.attemptsMax, _ body: @escaping @Sendable (Call) throws(APIError) -> Reply<Output>
    ) throws(APIError) -> Reply<Output> {
        try current().flatMap { call throws(APIError) in
            try Reply<Output>.result { () throws(APIError) in try body(call) }.flatMap { result throws(APIError) in
                if case .failure(.accessChanged) = result, left > 1 { return try call.untilSettled(left: left - 1, body) }
                return .now(try result.get())
            }
        }
    }

    /// Runs something of ``AccountView``, and gives its failure AWS's words.
    package func awsErrors<Value>(_ body: () throws(StateFailure) -> Value) throws(APIError) -> Value {
        do { return try body() } catch { throw APIError(error) }
    }
}
