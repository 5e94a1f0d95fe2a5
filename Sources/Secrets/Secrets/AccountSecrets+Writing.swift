internal import AuditTrail
internal import Keyring
internal import NIOCore
package import SecretStore

/// Writes: resolve, build the command, propose. What `apply` decided is for the caller to look at.
extension AccountSecrets {
    /// How often a command is built anew when its secret was deleted and made again while it was on its way.
    private static let attemptsMax = 3

    /// Proposes a command on the secret at `address`.
    ///
    /// Whether the secret is there is for `apply` to say. So its reference is taken from this node's state as it is, without a round
    /// through the cluster and without waiting for changes on their way, and looked for properly only if nothing is found or it proves to
    /// be an old one.
    ///
    /// - Parameter command: Builds it for the secret: name and ARN suffix. Called again if the secret has been replaced by another of its
    ///   name in the meantime, for which nothing in the first command (an encrypted value, say) is good.
    /// - Parameter known: The secret, if the caller has just looked at it.
    package func change(
        _ address: SecretAddress, known: SecretReference? = nil, _ command: @escaping @Sendable (SecretReference) -> Command
    ) throws(SecretsFailure) -> Reply<Outcome> {
        if let known = try cluster.query({ store in try known ?? store.reference(at: address) }) {
            return try change(known, at: address, attempts: Self.attemptsMax, command)
        }
        return try require(address).flatMap { record throws(SecretsFailure) in
            try change(record.reference, at: address, attempts: Self.attemptsMax, command)
        }
    }

    private func change(
        _ secret: SecretReference, at address: SecretAddress, attempts: Int, _ command: @escaping @Sendable (SecretReference) -> Command
    ) throws(SecretsFailure) -> Reply<Outcome> {
        try propose(command(secret), in: address.key.account).flatMap { outcome throws(SecretsFailure) in
            guard case .failed(.secretNotFound) = outcome, attempts > 1 else { return .now(outcome) }
            return try require(address).flatMap { record throws(SecretsFailure) in
                guard record.reference != secret else { return .now(outcome) }
                return try change(record.reference, at: address, attempts: attempts - 1, command)
            }
        }
    }

    /// Proposes a command. The outcome comes when it is durable and applied. A call with an ``audit`` record must wait for it.
    ///
    /// - Parameter owner: The account of what it touches, if that is another one.
    package func propose(_ command: Command, in owner: AccountID? = nil) -> Reply<Outcome> {
        var mutation = Mutation(
            account: owner ?? account, at: now, keyTerm: cluster.store.keyring.currentTerm, permit: permit, command: command)
        mutation.origin = audit.map(Origin.init)
        let write = OpenWrite(mutation: mutation, audit: audit, promise: eventLoop.makePromise())
        if eventLoop.inEventLoop {
            cluster.gates(of: eventLoop).writes.pass(write)
        } else {
            cluster.log.propose(mutation, completion: write.conclude)
        }
        return .later(write.promise.futureResult)
    }
}
