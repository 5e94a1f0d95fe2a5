package import LMDB
package import Secrets
internal import State

/// A secret's part in replication, across regions or accounts.
package enum ReplicaRole: UInt8, Sendable {
    case unreplicated, primary, crossRegionReplica, crossAccountReplica
}

extension ReplicaQueries {
    package func replicaRole(of record: SecretRecord, in txn: borrowing some Transaction & ~Copyable) throws
        -> ReplicaRole
    {
        let replication = try replication(of: record.number, in: txn)
        let link = try store.accountReplicas.accountLink(of: record, in: txn)
        if case .replica? = link { return .crossAccountReplica }
        if replication?.primaryRegion != nil { return .crossRegionReplica }
        // A standby rule replicates a restored secret again by itself.
        return link != nil || replication?.replicas.contains { !$0.isRuleReplica } == true ? .primary : .unreplicated
    }
}
