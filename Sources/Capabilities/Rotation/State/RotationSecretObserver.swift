import ByteCodec
package import LMDB
package import Secrets
package import State

/// Keeps a secret's rotation state consistent with changes to the secret.
package struct RotationSecretObserver: SecretObserver {
    package init() {}

    package func attach(
        to record: inout SecretRecord, in transition: inout Transition, _ txn: borrowing WriteTransaction
    ) {}
    package func checkCreation(of record: SecretRecord, in transition: Transition, _ txn: borrowing WriteTransaction) {}

    package func checkChange(of record: SecretRecord, in transition: Transition, _ txn: borrowing WriteTransaction) {}
    package func checkDeletion(of record: SecretRecord, in transition: Transition) {}

    package func apply(_ move: UpdateSecretVersionStage, in transition: inout Transition, _ txn: inout WriteTransaction)
        throws -> Outcome?
    {
        guard try transition.removesEmptyVersion(move, in: txn) else { return nil }
        return try transition.execute(.abandon, on: move.secret, in: &txn)
    }

    package func adjustPendingLabel(
        of record: inout SecretRecord, formerHolder: VersionID, in transition: Transition,
        _ txn: borrowing WriteTransaction
    ) throws {
        try transition.adjustPendingLabel(of: &record, formerHolder: formerHolder, in: txn)
    }

    package func didCreate(_ record: SecretRecord, in transition: inout Transition, _ txn: inout WriteTransaction) {}

    package func didChange(_ record: SecretRecord, in transition: inout Transition, _ txn: inout WriteTransaction)
        throws
    {
        try transition.updateRotationAfterChange(record, in: &txn)
    }

    package func wasRead(
        _ record: SecretRecord, on day: UTCDay, in transition: inout Transition, _ txn: inout WriteTransaction
    ) {}

    package func didRemove(_ record: SecretRecord, in transition: inout Transition, _ txn: inout WriteTransaction)
        throws
    {
        try transition.removeRotation(of: record, in: &txn)
    }

    package func purge(_ secret: SecretReference, in transition: inout Transition, _ txn: inout WriteTransaction) {}

    package func attachVisibleState(
        _ record: inout SecretRecord, isListed: Bool, in store: StateStore, _ txn: borrowing ReadTransaction
    ) throws {
        record.rotation = try store.rotations.rotation(of: record.number, in: txn).map(RotationSummary.init)
    }

    package func primary(
        of record: SecretRecord, in store: StateStore, _ txn: borrowing some Transaction & ~Copyable
    ) -> RemotePrimary? { nil }

    package func addPolicyAttributes(
        _ attributes: inout SecretAccessAttributes, of record: SecretRecord, in store: StateStore,
        _ txn: borrowing some Transaction & ~Copyable
    ) throws {
        // Every read and write gets here, and even a nil `SecretRotation` is expensive to return.
        guard try store.tables.rotations.raw.contains(StateKeys.number(record.number).span.bytes, in: txn) else {
            return
        }
        attributes.rotationFunction = try store.rotations.rotation(of: record.number, in: txn)?.settings?.function
    }

    package func dueDeletions(
        after start: Timestamp?, by time: Timestamp, limit: Int, in store: StateStore, _ txn: borrowing ReadTransaction
    ) -> [SecretARN] { [] }
}
