package import API
package import ByteCodec
package import LMDB
internal import Policies
package import State

/// The set of secrets that a watch covers.
package struct WatchedSecrets: WatchableResources {
    package static var table: TableDescription { .secrets }

    package let filter: ResourceFilter
    /// The ARN suffixes to match, for names that were given only as full ARNs.
    private let suffixes: [ResourceKey: Set<ARNSuffix>]

    /// - Parameter prefixes: Name prefixes within `account`.
    package init(_ addresses: [SecretAddress], prefixes: [String], in account: AccountID) {
        let prefixes = prefixes.map { ResourceKey(account: account, name: $0) }
        let anySuffixFilter = ResourceFilter(
            names: addresses.filter { $0.suffix == nil }.map(\.key.resource), prefixes: prefixes)
        var suffixes: [ResourceKey: Set<ARNSuffix>] = [:]
        for address in addresses where !anySuffixFilter.matches(address.key.resource) {
            if let suffix = address.suffix { suffixes[address.key.resource, default: []].insert(suffix) }
        }
        filter = ResourceFilter(names: addresses.map(\.key.resource), prefixes: prefixes)
        self.suffixes = suffixes
    }

    package static func key(of resource: ResourceKey) -> [UInt8]? {
        SecretName(resource.name).map { StateKeys.secret(SecretKey(account: resource.account, name: $0)).array }
    }

    package static func keys(
        startingWith prefixes: [ResourceKey], within allowedPrefixes: Set<[UInt8]>?, in store: StateStore
    )
        throws -> [[UInt8]]
    {
        guard let allowedPrefixes, let account = prefixes.first?.account else {
            return prefixes.map(StateKeys.secrets(startingWith:))
        }
        let query = NameQuery(account: account, prefix: prefixes.count == 1 ? prefixes[0].name : "", text: "")
        let readablePrefixes = SecretNameIndex.ranges(
            try SecretNameIndex.namePrefixes(within: allowedPrefixes, for: query, in: store), under: query.prefix)
        return prefixes.flatMap { SecretNameIndex.ranges(readablePrefixes, under: Array($0.name.utf8)) }.map {
            StateKeys.secrets(startingWith: ResourceKey(account: account, name: String(decoding: $0, as: UTF8.self)))
        }
    }

    package static func readablePrefixes(by permissions: CallerPermissions) -> Set<[UInt8]>? {
        permissions.caller.kind == .root ? nil : permissions.policies.allowedResourcePrefixes(of: .getSecretValue)
    }

    package var byteCount: Int { suffixes.values.reduce(filter.byteCount) { $0 + 192 + 48 * $1.count } }

    package static func change(at key: [UInt8], in store: StateStore, _ txn: borrowing ReadTransaction) throws
        -> ChangedSecret?
    {
        guard let record = try store.secrets.record(row: key, in: txn) else { return nil }
        return try store.secrets.changedSecret(record, in: txn)
    }

    package func includes(_ removed: ChangedSecret) -> Bool { includes(removed.arn.reference, of: removed.arn.account) }

    package func changeIndex(ofRow row: RawSpan) throws(DecodingFailure) -> UInt64? {
        let head = try SecretRecord(decodingHead: row)
        return includes(head.reference, of: head.account) ? head.changeIndex : nil
    }

    private func includes(_ secret: SecretReference, of account: AccountID) -> Bool {
        let resource = SecretKey(account: account, name: secret.name).resource
        return filter.matches(resource) && suffixes[resource]?.contains(secret.suffix) != false
    }
}

extension SecretQueries {
    /// Returns each account's oldest removed secret, if its retention period has ended.
    func expiredTombstones(by time: Timestamp, limit: Int) throws -> [SecretARN] {
        try store.expiredTombstones(of: ChangedSecret.self, by: time, limit: limit).map(\.arn)
    }
}

/// The change tracking that `apply` does for watchers.
extension Transition {
    /// Uses the state's feature level, not the mutation's: a mutation proposed before the cluster reached the level may
    /// be applied after a cursor was issued.
    func tracksChanges(in txn: borrowing WriteTransaction) throws -> Bool { try store.level(in: txn) >= .v0_9 }

    /// Keeps a tombstone for watchers. Call it before the secret's rows are removed.
    mutating func writeTombstone(of record: SecretRecord, in txn: inout WriteTransaction) throws {
        guard try tracksChanges(in: txn) else { return }
        var tombstone = try store.secrets.changedSecret(record, in: txn)
        tombstone.index = index
        tombstone.changedAt = mutation.at
        try recordRemoval(removed: tombstone, resourceNumber: record.number, in: &txn)
    }

    mutating func pruneExpiredTombstones(in txn: inout WriteTransaction) throws {
        try pruneExpiredTombstones(of: ChangedSecret.self, in: &txn)
    }
}
