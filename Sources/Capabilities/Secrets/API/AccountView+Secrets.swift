package import API
internal import NIOCore
package import State

/// Linearizable reads of secrets.
extension AccountView {
    /// The ARN of a secret of this account.
    package func arn(of secret: SecretReference) -> SecretARN {
        replicatedState.store.scope.arn(account: account, secret)
    }

    /// Runs a query about one secret, once the local state includes every write that was acknowledged before this call.
    package func read<Value: Sendable>(
        _ secret: SecretKey, _ body: @escaping @Sendable (StateStore) throws -> Value
    ) throws(StateFailure) -> Reply<Value> {
        try read(secret.resource, body)
    }

    /// Returns the secret at `address`, even if it is scheduled for deletion. `withDeprecated` also loads its
    /// unlabelled versions.
    func find(_ address: SecretAddress, withDeprecated: Bool = false) throws(StateFailure) -> Reply<SecretRecord?> {
        try read(address.key) { store in try store.secrets.record(at: address, withDeprecated: withDeprecated) }
    }

    /// The secret at `address`, which must exist.
    func require(_ address: SecretAddress, withDeprecated: Bool = false) throws(StateFailure) -> Reply<SecretRecord> {
        try find(address, withDeprecated: withDeprecated).map { record throws(StateFailure) in
            guard let record else { throw .refused(.secretNotFound) }
            return record
        }
    }

    /// The resource policy of the secret at `address`, which must exist and not be scheduled for deletion.
    func policy(_ address: SecretAddress) throws(StateFailure) -> Reply<StoredPolicy> {
        try read(address.key) { store in try store.secrets.policy(at: address) }.map { policy throws(StateFailure) in
            guard let policy else { throw .refused(.secretNotFound) }
            guard !policy.isScheduledForDeletion else { throw .refused(.secretMarkedForDeletion) }
            return policy
        }
    }

    /// Returns a page of the account's secrets. The search runs off the event loop, since a hundred records can hold
    /// megabytes of tags.
    func list(
        _ query: ListQuery, through items: ItemGate, where isIncluded: @escaping @Sendable (SecretRecord) throws -> Bool
    )
        throws(StateFailure)
        -> Reply<ListPage>
    {
        let cluster = replicatedState
        let eventLoop = eventLoop
        let search: @Sendable (StateStore) throws -> ListPage = { store in
            try store.secrets.list(query, through: items, where: isIncluded)
        }
        return try read(nil) { _ in () }.flatMap { (_: Void) throws(StateFailure) -> Reply<ListPage> in
            .later(eventLoop.makeFutureWithTask { try cluster.query(search) })
        }
    }
}

/// Changes to secrets: resolve the secret, build the command, propose it.
extension AccountView {
    /// Maximum attempts when the secret is deleted and recreated while the command is in flight.
    private static let attemptsMax = 3

    /// Proposes a command on the secret at `address`.
    ///
    /// `apply` decides whether the secret exists. The reference is therefore taken from this node's local state,
    /// without a cluster round trip and without waiting for in-flight changes. A linearizable lookup happens only if
    /// nothing is found or the reference proves stale.
    ///
    /// - Parameter command: Builds the command for a secret's name and ARN suffix. Called again if the secret has
    ///   meanwhile been replaced by another of the same name, for which the first command's content (such as an
    ///   encrypted value) is invalid.
    /// - Parameter knownReference: The secret's reference, if the caller has just read it.
    package func change(
        _ address: SecretAddress, knownReference: SecretReference? = nil,
        _ command: @escaping @Sendable (SecretReference) -> Command
    ) throws(StateFailure) -> Reply<Outcome> {
        if let reference = try replicatedState.query({ store in
            try knownReference ?? store.secrets.reference(at: address)
        }) {
            return try change(reference, at: address, attemptsLeft: Self.attemptsMax, command)
        }
        return try require(address).flatMap { record throws(StateFailure) in
            try change(record.reference, at: address, attemptsLeft: Self.attemptsMax, command)
        }
    }

    private func change(
        _ secret: SecretReference, at address: SecretAddress, attemptsLeft: Int,
        _ command: @escaping @Sendable (SecretReference) -> Command
    ) throws(StateFailure) -> Reply<Outcome> {
        let proposal = propose(command(secret), in: address.key.account)
        // An address with a suffix, as every authorized one has, cannot name the replacement of its secret.
        if address.suffix != nil { return proposal }
        return try proposal.flatMap { outcome throws(StateFailure) in
            guard case .failed(.secretNotFound) = outcome, attemptsLeft > 1 else { return .now(outcome) }
            return try require(address).flatMap { record throws(StateFailure) in
                guard record.reference != secret else { return .now(outcome) }
                return try change(record.reference, at: address, attemptsLeft: attemptsLeft - 1, command)
            }
        }
    }
}
