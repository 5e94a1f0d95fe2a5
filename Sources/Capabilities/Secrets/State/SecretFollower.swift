package import LMDB
package import State

/// A capability that keeps rows of its own about secrets, which must change in the same entry of the log as their secret.
///
/// Followers are asked in the order of their list, and about a removal in the reverse order. That order feeds the state hash, so it never
/// changes. All that takes a ``Transition`` is part of `apply`, and bound by its rules.
package protocol SecretFollower: Sendable {
    // MARK: Before a change

    /// Attaches the ``SecretAnnex``es that the follower needs when it is asked about this record below.
    func attach(to record: inout SecretRecord, in transition: inout Transition, _ txn: borrowing WriteTransaction) throws

    /// - Throws: ``StoreFailure`` if the mutation may not change the secret.
    func checkChange(of record: SecretRecord, in transition: Transition, _ txn: borrowing WriteTransaction) throws

    /// Asked after ``checkChange(of:in:_:)``, when the secret is to be deleted or scheduled for deletion.
    func checkDeletion(of record: SecretRecord, in transition: Transition) throws(StoreFailure)

    /// Applies a move of a label that concerns a version which only the follower knows of.
    ///
    /// - Returns: Nil, and nothing has changed, for every other move.
    func apply(_ move: UpdateSecretVersionStage, in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome?

    // MARK: After a change

    /// The record was stored with a later `changedAt`.
    func changed(_ record: SecretRecord, in transition: inout Transition, _ txn: inout WriteTransaction) throws

    /// The secret was read for the first time on that day.
    func wasRead(_ record: SecretRecord, on day: UTCDay, in transition: inout Transition, _ txn: inout WriteTransaction) throws

    /// The record is gone; its versions go next.
    func removed(_ record: SecretRecord, in transition: inout Transition, _ txn: inout WriteTransaction) throws

    /// Destroys what the follower has kept of a secret of that ARN, if ``dueDeletions(after:by:limit:in:_:)`` names it at the mutation's time.
    func purge(_ secret: SecretReference, in transition: inout Transition, _ txn: inout WriteTransaction) throws

    // MARK: Queries

    /// Attaches what clients are shown.
    ///
    /// - Parameter isListed: Whether the record is one of many, and gets only what a list shows.
    func show(_ record: inout SecretRecord, isListed: Bool, in store: StateStore, _ txn: borrowing ReadTransaction) throws

    /// The region in which the secret can be changed, if the follower knows that it is another one.
    func primaryRegion(of record: SecretRecord, in store: StateStore, _ txn: borrowing some Transaction & ~Copyable) throws -> String?

    /// Adds what policies ask about the follower's rows.
    func complete(
        _ protection: inout SecretProtection, of record: SecretRecord, in store: StateStore, _ txn: borrowing some Transaction & ~Copyable
    ) throws

    /// The secrets that only the follower still keeps, and whose time is up.
    func dueDeletions(
        after start: Timestamp?, by time: Timestamp, limit: Int, in store: StateStore, _ txn: borrowing ReadTransaction
    ) throws -> [SecretARN]
}

/// The list of followers, as the context of ``SecretsState``.
final class SecretFollowers: Sendable {
    let all: [any SecretFollower]

    init(_ all: [any SecretFollower]) { self.all = all }
}

extension StateStore {
    var secretFollowers: [any SecretFollower] { schema.context(SecretFollowers.self).all }
}
