package import API

extension Service {
    /// The Secrets Manager operations that deal only with replicas, in other regions and in other accounts.
    package static let replicaOperations: [any Operation.Type] = [
        ReplicateSecretToRegions.self, RemoveRegionsFromReplication.self, StopReplicationToReplica.self,
        AssociateCrossAccountReplica.self, DisassociateCrossAccountReplica.self,
    ]
}
