package import HTTPServer
internal import Requests
internal import State
internal import Synchronization

/// Ends the calls that wait on an unhealthy node (`spec/clients.md` section 3).
extension APIResponder {
    package var isHealthy: Bool { health() == .healthy }

    /// Stops the call's writes. The log then tells the call whether its write may still take effect.
    package func interrupt(_ call: (any ResponseOwner)?) {
        guard let exchange = call as? Exchange, health().overdueError != nil, let id = exchange.stopWrites() else {
            return
        }
        services.state.log.withdraw(id)
    }

    /// - Parameter call: Nil for a request of a ``Site``.
    package func response(toOverdue call: (any ResponseOwner)?) -> HTTPResponse? {
        guard var error = health().overdueError else { return nil }
        guard let exchange = call as? Exchange, let endpoint = exchange.endpoint else {
            // A site's writes are not tracked, so one may still take effect.
            return ErrorResponses.response(to: APIError.outcomeUnknown, in: .rest, id: .random())
        }
        let isQuery = [.query, .revocation, .status, .scan].contains(endpoint.cost)
        // A stale query is working, not waiting. Operators need it most while the cluster has no leader.
        if isQuery, exchange.staleRead != nil { return nil }
        // The tasks of a query can write without the exchange's knowledge.
        if exchange.stopWrites() != nil || isQuery && !endpoint.isRead {
            error = .outcomeUnknown
        } else {
            exchange.overdueError = error
        }
        return ErrorResponses.response(to: error, in: exchange.format, id: exchange.id)
    }
}

extension Exchange {
    /// Records a write that the call is about to propose.
    ///
    /// - Returns: False if the call must not write, because it is overdue.
    func beginWrite(_ id: ProposalID) -> Bool {
        writes.withLock { writes in
            if !writes.areStopped { writes.latest = id }
            return !writes.areStopped
        }
    }

    /// Refuses the call's further writes, and returns its latest one.
    fileprivate func stopWrites() -> ProposalID? {
        writes.withLock { writes in
            writes.areStopped = true
            return writes.latest
        }
    }
}
