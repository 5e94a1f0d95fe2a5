internal import ByteCodec
internal import LMDB
internal import Rotation
internal import Secrets
internal import State

/// Applies ``StandbyRotationCommand``.
extension Transition {
    mutating func execute(_ command: StandbyRotationCommand, in txn: inout WriteTransaction) throws {
        switch command {
        case .requestContact:
            for region in try store.standbyRecords(.outgoing, in: txn).map(\.region) {
                var contact = try store.standbyContact(with: region, in: txn)
                contact.requestedIndex = index
                try save(contact, with: region, in: &txn)
            }
        case .confirmContact(let region, let confirmedIndex):
            var contact = try store.standbyContact(with: region, in: txn)
            guard confirmedIndex > contact.confirmedIndex, confirmedIndex <= contact.requestedIndex else { return }
            contact.confirmedIndex = confirmedIndex
            try save(contact, with: region, in: &txn)
        case .putCode(let region, let session, let id, let part, let bytes):
            try requireCurrentSession(session: session, of: region, in: txn)
            try requireSharedAccount(mutation.account, with: region, in: txn)
            try putCopiedCode(id, part: part, bytes, in: &txn)
        case .putFunctionCopy(let region, let session, let key, let copy):
            try requireCurrentSession(session: session, of: region, in: txn)
            if copy != nil { try requireSharedAccount(key.account, with: region, in: txn) }
            try putFunctionCopy(copy, of: FunctionSource(region: region, key: key), in: &txn)
        }
    }

    mutating func removeRotationRows(of region: String, in txn: inout WriteTransaction) throws {
        try deleteRegionRows(StandbyContact.key(of: region), in: &txn)
        try removeUnusedFunctionCopies(from: region, in: &txn)
    }

    /// Returns the secret if its rotation must become dormant. Only a takeover qualifies: after
    /// StopReplicationToReplica, the original goes on rotating.
    func rotatedSecret(
        _ resource: LocalResource, takenOverAs replication: SecretReplication, in txn: borrowing WriteTransaction
    ) throws -> SecretRecord? {
        guard mutation.level >= .v0_10, replication.primaryRegion == nil, replication.promotionEpoch > 0,
            let key = resource.id.secret?.key,
            try store.rotation(of: resource.number, in: txn)?.isEnabledOrDormant == true
        else { return nil }
        return try store.record(key, in: txn)
    }

    private func requireSharedAccount(_ account: AccountID, with region: String, in txn: borrowing WriteTransaction)
        throws
    {
        guard try store.isAccount(account, sharedWith: region, in: txn) else {
            throw StandbyFailure.accountsNotShared.asFailure
        }
    }

    private mutating func save(_ contact: StandbyContact, with region: String, in txn: inout WriteTransaction) throws {
        try seal(tables.regions, key: StandbyContact.key(of: region).span.bytes, in: &txn) { contact.encode(to: &$0) }
    }
}
