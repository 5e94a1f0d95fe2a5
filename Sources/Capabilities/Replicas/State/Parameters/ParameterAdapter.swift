internal import LMDB
internal import ParameterStore
internal import State

struct ParameterAdapter: ResourceAdapter {
    let kind = ReplicatedResource.Kind.parameter

    func resources(after key: [UInt8]?, limit: Int, in transition: Transition, _ txn: borrowing WriteTransaction)
        throws -> [(key: [UInt8], resource: LocalResource)]
    {
        var resources: [(key: [UInt8], resource: LocalResource)] = []
        for row in try transition.store.parameters.list(after: key, limit: limit, in: txn) {
            resources.append((row.key, try transition.localResource(row.id, number: row.number, isNew: false, in: txn)))
        }
        return resources
    }

    /// Moves the enforcement of the parameter's policies with its primary, and releases withheld versions.
    func primaryWillMove(
        of resource: LocalResource, to replication: SecretReplication, in transition: inout Transition,
        _ txn: inout WriteTransaction
    ) throws {
        guard case .parameter(let id, _) = resource.id else { return }
        try transition.setWithheldVersions([], of: id, in: &txn)
        try transition.setEnforcesPolicies(replication.primaryRegion == nil, of: id, in: &txn)
    }
}
