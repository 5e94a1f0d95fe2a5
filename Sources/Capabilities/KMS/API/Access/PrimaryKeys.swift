package import API
internal import Policies
package import State
internal import Synchronization

/// The keys that protect a standby replica's value in its primary's region. A caller's Deny on them also holds here.
package struct PrimaryKeys: Sendable {
    let region: String
    /// Empty until that region has reported its keys.
    let keys: [(name: ResourceName, aliases: [String])]
}

/// The key that an alias names in a paired region.
package struct RemoteAliasTarget: Hashable, Sendable {
    /// The key's UUID.
    package var keyID: String
    /// All aliases of the key in that region, sorted. Empty if the region has not reported them.
    package var aliases: [String]

    package init(keyID: String, aliases: [String]) {
        self.keyID = keyID
        self.aliases = aliases
    }
}

/// The component that knows which key an alias names in a paired region.
package protocol RemoteKeySource: Component {
    /// Returns nil if the region has not reported the alias.
    func target(ofAlias alias: String, of account: AccountID, in region: String) throws -> RemoteAliasTarget?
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
        let targets = try state.store.runQuery { _ in
            try aliases.compactMap { try reference.source?.target(ofAlias: $0, of: account, in: region) }
        }
        let primaryScope = ARNScope(partition: scope.partition, region: region)
        return PrimaryKeys(
            region: region,
            keys: Set(targets).sorted { $0.keyID < $1.keyID }.compactMap { target in
                ResourceName(arn: primaryScope.kmsARN(account: account, "key/\(target.keyID)"))
                    .map { (name: $0, aliases: target.aliases.isEmpty ? aliases : target.aliases) }
            })
    }
}
