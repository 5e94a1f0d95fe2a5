internal import Keyring
internal import NIOCore
package import State

/// Writes. The caller must check the outcome that `apply` returns.
extension AccountView {
    /// Proposes a command. The outcome arrives once the command is durable and applied. A call with an ``audit`` record
    /// must wait for the outcome.
    ///
    /// - Parameter owner: The account that owns the affected resource, if it is not the caller's.
    package func propose(_ command: Command, in owner: AccountID? = nil) -> Reply<Outcome> {
        var mutation = Mutation(
            account: owner ?? account, at: now, keyTerm: replicatedState.store.keyring.currentTerm, permit: permit,
            command: command)
        mutation.origin = audit.map(MutationOrigin.init)
        let write = ProposedWrite(mutation: mutation, audit: audit, promise: eventLoop.makePromise())
        if eventLoop.inEventLoop {
            replicatedState.batchers(of: eventLoop).writes.enqueue(write)
        } else {
            replicatedState.log.propose(mutation, completion: write.complete)
        }
        return .later(write.promise.futureResult)
    }
}
