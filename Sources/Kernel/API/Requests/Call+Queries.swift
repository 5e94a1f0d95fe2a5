internal import Access
package import State

/// Read helpers for the operations of all services.
extension Call {
    /// Runs a query that sees everything acknowledged before this call, and the call's own writes.
    package func read<Value: Sendable>(_ query: @escaping @Sendable (StateStore) throws -> Value) throws(APIError)
        -> Reply<Value>
    {
        do { return try state.read(nil, query) } catch { throw APIError(error) }
    }

    /// Waits until this node's state shows everything acknowledged before this call.
    ///
    /// - Parameter resource: The only resource whose changes matter; nil for all.
    package func waitUntilVisible(_ resource: ResourceKey? = nil) throws(APIError) -> Reply<Void> {
        do { return try state.read(resource) { _ in () } } catch { throw APIError(error) }
    }

    /// Returns the identities of all accounts, once they reflect everything acknowledged before this call.
    package func upToDateIdentities() throws(APIError) -> Reply<IdentityCache> {
        try waitUntilVisible().map { _ in services.identities }
    }

    /// Returns the scope in which this call's pagination tokens are valid.
    ///
    /// - Parameter parameters: The request members that determine what is listed.
    package func pageScope(_ parameters: [String]) -> PageTokens.Scope {
        PageTokens.Scope(operation: endpoint.operation.name, principal: principal.arn, parameters: parameters)
    }
}
