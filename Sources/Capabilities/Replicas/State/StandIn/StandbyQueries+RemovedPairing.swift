internal import LMDB
internal import ParameterStore
internal import Secrets
internal import State

extension StandbyQueries {
    /// Returns the regions that this region's primary of the resource lists as its replicas.
    ///
    /// - Returns: Nil unless this region has that primary, and may have removed an earlier pairing with `region`.
    package func replicaRegions(of resource: ReplicatedResource, afterRemoving region: String) throws -> [String]? {
        try store.environment.read { txn in
            guard try mayHaveRemovedPairing(with: region, in: txn),
                case .primary(let replicas, _)? = try replication(of: resource, in: txn)
            else { return nil }
            return replicas.map(\.region)
        }
    }

    /// Returns nil unless this region has the resource itself, and not just one of the same name.
    private func replication(of resource: ReplicatedResource, in txn: borrowing ReadTransaction) throws
        -> SecretReplication?
    {
        switch resource {
        case .secret(let key, let suffix):
            guard let record = try store.secrets.record(key, in: txn), record.suffix == suffix else { return nil }
            return try store.replicas.replication(of: record.number, in: txn) ?? .primary([], former: nil)
        case .parameter(let id, _):
            guard let number = try store.parameters.number(of: id, in: txn),
                let row = try store.replicas.replicationRow(of: number, in: txn), row.resource == resource
            else { return nil }
            return row.replication
        }
    }
}
