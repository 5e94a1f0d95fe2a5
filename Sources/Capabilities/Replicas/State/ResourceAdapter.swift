package import LMDB
internal import Rotation
internal import Secrets
internal import State

/// Connects one kind of resource to the code for rules, promotion and rejoin, which is the same for all kinds. Its
/// methods are part of `apply`.
protocol ResourceAdapter: Sendable {
    var kind: ReplicatedResource.Kind { get }

    /// Returns up to `limit` resources in the order of their row keys, starting after `key`.
    func resources(after key: [UInt8]?, limit: Int, in transition: Transition, _ txn: borrowing WriteTransaction)
        throws -> [(key: [UInt8], resource: LocalResource)]

    /// Called before the resource's primary moves to or from this region.
    func primaryWillMove(
        of resource: LocalResource, to replication: SecretReplication, in transition: inout Transition,
        _ txn: inout WriteTransaction)
        throws
}

extension ReplicasState {
    /// In the order in which a rule enrolls existing resources. The order affects the state hash.
    static let adapters: [any ResourceAdapter] = [SecretAdapter(), ParameterAdapter()]
}

struct SecretAdapter: ResourceAdapter {
    let kind = ReplicatedResource.Kind.secret

    func resources(after key: [UInt8]?, limit: Int, in transition: Transition, _ txn: borrowing WriteTransaction)
        throws -> [(key: [UInt8], resource: LocalResource)]
    {
        var resources: [(key: [UInt8], resource: LocalResource)] = []
        for key in try transition.store.replicas.secretRowKeys(after: key, limit: limit, in: txn) {
            if let record = try transition.store.secrets.record(row: key, in: txn) {
                resources.append((key, record.localResource))
            }
        }
        return resources
    }

    /// Touches the secret, which invalidates cached data about it, releases withheld values, and stops its rotation.
    func primaryWillMove(
        of resource: LocalResource, to replication: SecretReplication, in transition: inout Transition,
        _ txn: inout WriteTransaction
    )
        throws
    {
        guard let key = resource.id.secret?.key, var record = try transition.find(key, in: txn) else { return }
        let originalSortKeys = SecretSortKeys(record)
        record.areValuesWithheld = false
        record.touch(by: transition.mutation)
        try transition.stopRotation(of: record, in: &txn)
        try transition.save(&record, replacing: originalSortKeys, in: &txn)
    }
}

extension ReplicaQueries {
    /// Returns up to `limit` keys of the table `secrets`, in order.
    package func secretRowKeys(after key: [UInt8]?, limit: Int, in txn: borrowing some Transaction & ~Copyable) throws
        -> [[UInt8]]
    {
        var keys: [[UInt8]] = []
        let start: Start<[UInt8]> = key.map { .after($0) } ?? .edge
        try store.tables.secrets.raw.forEach(prefix: RawSpan(), from: start, in: txn) { key, _ in
            keys.append(key.withUnsafeBytes { [UInt8]($0) })
            return keys.count < limit ? .continue : .stop
        }
        return keys
    }
}
