internal import Keyring
internal import NIOCore
internal import Requests
package import State
internal import Telemetry

/// Writes. The caller must check the outcome that `apply` returns.
extension AccountView {
    /// Proposes a command. The outcome arrives once the command is durable and applied. A call with an ``audit`` record
    /// must wait for the outcome.
    ///
    /// - Parameter owner: The account that owns the affected resource, if it is not the caller's.
    package func propose(_ command: Command, in owner: AccountID? = nil) -> Reply<Outcome> {
        if arrival?.hasStalled == true { return .later(eventLoop.makeFailedFuture(APIError.stalled)) }
        var mutation = Mutation(
            account: owner ?? account, at: now, keyTerm: replicatedState.store.keyring.currentTerm, permit: permit,
            command: command)
        if arrival != nil, exchange?.beginWrite(mutation.id) == false {
            return .later(eventLoop.makeFailedFuture(StateFailure.log(.unavailable)))
        }
        mutation.origin = audit.map(MutationOrigin.init)
        mutation.receivedAt = arrival?.timeoutStart
        let write = ProposedWrite(mutation, audit: audit, arrival: arrival, on: eventLoop)
        if eventLoop.inEventLoop {
            replicatedState.batchers(of: eventLoop).writes.enqueue(write)
        } else {
            replicatedState.log.propose(write.mutation, completion: write.complete)
        }
        return write.reply
    }
}

extension APIError {
    fileprivate static let stalled = APIError(
        .serviceUnavailable, "The server was paused while this request waited, and has dropped it. Try again.")
}
