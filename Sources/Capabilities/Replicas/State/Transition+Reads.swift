import LMDB
import Secrets
import State

/// Tracks when replicas were last read. Each region records its own reads, and the primary shows them all (behaviour
/// 3.15).
extension Transition {
    /// Queues a read notification for the primary's region, if the secret is a replica. This happens at most once a
    /// day.
    mutating func notifyPrimary(ofReadOf record: SecretRecord, on day: UTCDay, in txn: inout WriteTransaction) throws {
        guard mutation.level >= .v0_7,
            case .replica(let origin)? = try store.replicas.replication(of: record.number, in: txn),
            try store.replicas.region(origin.region, in: txn) != nil
        else { return }
        // A secret has one delivery row per region, and any other pending change takes priority.
        guard try store.replicas.deliveryRow(to: origin.region, record.number, in: txn)?.changedSince == nil else {
            return
        }
        try enqueueDelivery(origin.region, .read(day), of: record.localResource, in: &txn)
    }

    /// Stores the day on which `region` last read its own replica. The stored day never decreases, so a day from a
    /// clock that is far ahead is ignored.
    mutating func recordReplicaRead(
        of record: SecretRecord, _ replication: SecretReplication, in region: String, on day: UTCDay,
        in txn: inout WriteTransaction
    ) throws {
        guard case .primary(var replicas, let formerPrimary) = replication,
            let replicaIndex = replicas.firstIndex(where: { $0.region == region })
        else { return }
        guard day <= mutation.at.adding(days: 1).day else { return }
        replicas[replicaIndex].lastAccessedDay = day.later(than: replicas[replicaIndex].lastAccessedDay)
        try save(.primary(replicas, former: formerPrimary), of: record.localResource, in: &txn)
    }
}
