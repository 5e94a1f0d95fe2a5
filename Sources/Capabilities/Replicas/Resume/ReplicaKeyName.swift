internal import KMS
internal import LMDB
internal import ParameterStore
internal import Secrets
internal import State

/// The KMS key of a replica's current value, as its restored primary learns it.
struct ReplicaKeyName: Equatable {
    /// See ``StandbyKey/name``.
    var name: String?
    var isRuleReplica: Bool
}

extension StandbyKeyResolver {
    /// Returns the ``StandbyKey/name`` for the item's current value.
    mutating func currentKeyName(of resource: ReplicatedResource, in txn: borrowing ReadTransaction) throws -> String? {
        switch resource {
        case .secret(let secret, _):
            guard let record = try store.secrets.record(secret, in: txn) else { return nil }
            return try key(of: record, in: txn).name
        case .parameter(let id, _):
            guard let version = try store.parameters.customerKeyVersions(of: id, in: txn).last,
                try version.number == store.parameters.retainedVersions(of: id, in: txn).last
            else { return nil }
            return try key(matching: version.key, named: version.keyName, for: id.account, in: txn).name
        }
    }

    /// Returns the name of the key that a recovered item needs; nil for the default key.
    ///
    /// A restored secret keeps its key, unless a rule's replica shows that the primary had moved to another alias. The
    /// key of a requested replica says nothing about that of its primary.
    mutating func recoveryKeyName(
        of resource: ReplicatedResource, _ replicaKey: ReplicaKeyName, in txn: borrowing ReadTransaction
    ) throws -> String? {
        guard case .secret(let secret, _) = resource, let record = try store.secrets.record(secret, in: txn) else {
            return replicaKey.name
        }
        if replicaKey.isRuleReplica, case let localKey = try key(of: record, in: txn), localKey.refusal == nil,
            localKey.name != replicaKey.name
        {
            return replicaKey.name
        }
        return record.hasOwnKey ? record.kmsKeyID : nil
    }
}
