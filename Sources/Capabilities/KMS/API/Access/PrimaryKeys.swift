package import API
internal import Policies
package import State
internal import Synchronization

/// The keys that protect a standby replica's value in its primary's region. A caller's Deny on them also holds here.
package struct PrimaryKeys: Sendable {
    let region: String
    /// Empty until that region has reported its keys.
    let names: [ResourceName]
}

/// The component that knows which key an alias names in a paired region.
package protocol RemoteKeySource: Component {
    /// Returns the key's UUID; nil if the region has not reported one.
    func keyID(ofAlias alias: String, of account: AccountID, in region: String) throws -> String?
}

/// Caches the lookup of the ``RemoteKeySource``, which is too slow for the read path.
final class RemoteKeySourceReference: Sendable {
    let source: (any RemoteKeySource)?

    init(in state: ReplicatedState) { source = state.components(of: (any RemoteKeySource).self).first }
}

extension Services {
    /// Returns the keys that have one of `key`'s aliases in `region`.
    ///
    /// - Parameter region: The region of a standby replica's primary. Nil for any other resource, and so is the result.
    package func primaryKeys(matching key: LoadedKey, in region: String?) throws(APIError) -> PrimaryKeys? {
        guard let region else { return nil }
        let reference = keys.remoteKeySource.load() ?? keys.remoteKeySource.storeIfNil(.init(in: state))
        let account = key.id.account
        let aliases = try key.aliases()
        let ids = try state.store.runQuery { _ in
            try aliases.compactMap { try reference.source?.keyID(ofAlias: $0, of: account, in: region) }
        }
        let primaryScope = ARNScope(partition: scope.partition, region: region)
        return PrimaryKeys(
            region: region,
            names: Set(ids).sorted().compactMap {
                ResourceName(arn: primaryScope.kmsARN(account: account, "key/\($0)"))
            })
    }
}
