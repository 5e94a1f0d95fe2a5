package import LMDB
package import State

/// Hooks for a capability that keeps its own rows about secrets, which must change in the same log entry as their
/// secret.
///
/// Observers are called in list order, and in reverse order for a removal. The order affects the state hash, so it must
/// never change. Every method that takes a ``Transition`` is part of `apply` and bound by its rules.
package protocol SecretObserver: Sendable {
    // MARK: Before a change

    /// Attaches the ``SecretAnnex``es that the observer needs in the calls below.
    func attach(to record: inout SecretRecord, in transition: inout Transition, _ txn: borrowing WriteTransaction)
        throws

    /// - Throws: ``StoreFailure`` if the mutation may not create the secret, which is not stored yet.
    func checkCreation(of record: SecretRecord, in transition: Transition, _ txn: borrowing WriteTransaction) throws

    /// - Throws: ``StoreFailure`` if the mutation may not change the secret.
    func checkChange(of record: SecretRecord, in transition: Transition, _ txn: borrowing WriteTransaction) throws

    /// Called after ``checkChange(of:in:_:)`` when the secret is about to be deleted or scheduled for deletion.
    func checkDeletion(of record: SecretRecord, in transition: Transition) throws(StoreFailure)

    /// Applies a label move that involves a version known only to the observer.
    ///
    /// - Returns: Nil, without changing anything, for any other move.
    func apply(_ move: UpdateSecretVersionStage, in transition: inout Transition, _ txn: inout WriteTransaction) throws
        -> Outcome?

    /// Called before the record is stored with another current version, if some version had AWSPENDING. The observer
    /// may restore or remove that label.
    func adjustPendingLabel(
        of record: inout SecretRecord, formerHolder: VersionID, in transition: Transition,
        _ txn: borrowing WriteTransaction) throws

    // MARK: After a change

    /// Called after CreateSecret has stored a new record.
    func didCreate(_ record: SecretRecord, in transition: inout Transition, _ txn: inout WriteTransaction) throws

    /// Called after the record was stored with another `changedAt`.
    func didChange(_ record: SecretRecord, in transition: inout Transition, _ txn: inout WriteTransaction) throws

    /// Called when the secret was read for the first time on `day`.
    func wasRead(_ record: SecretRecord, on day: UTCDay, in transition: inout Transition, _ txn: inout WriteTransaction)
        throws

    /// Called after the record was removed, and before its versions are.
    func didRemove(_ record: SecretRecord, in transition: inout Transition, _ txn: inout WriteTransaction) throws

    /// Destroys what the observer has kept of the secret with that ARN, if ``dueDeletions(after:by:limit:in:_:)`` lists
    /// it at the mutation's time.
    func purge(_ secret: SecretReference, in transition: inout Transition, _ txn: inout WriteTransaction) throws

    // MARK: Queries

    /// Attaches the observer's client-visible state to the record.
    ///
    /// - Parameter isListed: True if the record is part of a list, and needs only what a list shows.
    func attachVisibleState(
        _ record: inout SecretRecord, isListed: Bool, in store: StateStore, _ txn: borrowing ReadTransaction) throws

    /// The secret's primary, if the observer knows that it is in another region.
    func primary(of record: SecretRecord, in store: StateStore, _ txn: borrowing some Transaction & ~Copyable)
        throws -> RemotePrimary?

    /// Adds the attributes from the observer's rows that policies can test.
    func addPolicyAttributes(
        _ attributes: inout SecretAccessAttributes, of record: SecretRecord, in store: StateStore,
        _ txn: borrowing some Transaction & ~Copyable
    ) throws

    /// Returns the secrets that only the observer still keeps, and that are due for deletion.
    func dueDeletions(
        after start: Timestamp?, by time: Timestamp, limit: Int, in store: StateStore, _ txn: borrowing ReadTransaction
    ) throws -> [SecretARN]
}

/// The region that owns a replica.
package struct RemotePrimary {
    let region: String
    /// See ``SecretAccessAttributes/isRuleReplica``.
    let isRuleReplica: Bool

    package init(region: String, isRuleReplica: Bool) {
        self.region = region
        self.isRuleReplica = isRuleReplica
    }
}

/// The list of observers, stored as the schema context of ``SecretsState``.
final class SecretObserverList: Sendable {
    let observers: [any SecretObserver]

    init(_ observers: [any SecretObserver]) { self.observers = observers }
}

extension SecretQueries {
    var observers: [any SecretObserver] { store.schema.context(SecretObserverList.self).observers }
}
