internal import Access
internal import State

/// Lets a call wait until this node's state is up to date.
extension Call {
    /// Returns the call once this node's state includes every earlier acknowledged change that affects the caller's
    /// permissions.
    package func whenCurrent() throws(APIError) -> Reply<Call> {
        if state.isCurrent, services.authorizer.cachedPermissions(of: self) != nil { return .now(self) }
        return try state.afterReadBarrier().flatMap { state throws(APIError) in
            var call = self
            call.state = state
            if services.authorizer.cachedPermissions(of: call) != nil { return .now(call) }
            let identityCache = services.identities
            let callerAccount = try identityCache.currentAccount(account)
            let sourceAccount = try identityCache.sourceAccount(of: principal)
            if callerAccount.map(identityCache.isCurrent) ?? true, sourceAccount.map(identityCache.isCurrent) ?? true {
                return .now(call)
            }
            // The account change is applied but not yet visible, so wait for the state's next commit.
            return try waitUntilVisible().map { [call] _ in
                call
            }
        }
    }

    /// Runs an ``AccountView`` operation, and converts its failure to an AWS error.
    package func withAPIErrors<Value>(_ body: () throws(StateFailure) -> Value) throws(APIError) -> Value {
        do { return try body() } catch { throw APIError(error) }
    }
}
