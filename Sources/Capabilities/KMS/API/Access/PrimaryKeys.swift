package import API
internal import Policies
package import State
internal import Synchronization

/// The keys that protect a standby replica's value in its primary's region. A caller's Deny on them also holds here.
package struct PrimaryKeys: Sendable {
    let region: String
    /// Empty until that region has reported its keys.
    let keys: [(name: ResourceName, aliases: [String])]
    /// Whether that region has reported one of the keys as disabled or pending deletion.
    let hasDisabledKey: Bool
}

/// The key that an alias names in a paired region.
package struct RemoteAliasTarget: Hashable, Sendable {
    /// The key's UUID.
    package var keyID: String
    /// All aliases of the key in that region, sorted. Empty if the region has not reported them.
    package var aliases: [String]
    /// Whether the key is disabled or pending deletion. Only ``RemoteKeySource/targets(everMatchedBy:in:)`` sets it.
    package var isDisabled: Bool

    package init(keyID: String, aliases: [String], isDisabled: Bool = false) {
        self.keyID = keyID
        self.aliases = aliases
        self.isDisabled = isDisabled
    }
}

/// The component that knows which key an alias names in a paired region.
package protocol RemoteKeySource: Component {
    /// Returns nil if the region has not reported the alias.
    func target(ofAlias alias: String, of account: AccountID, in region: String) throws -> RemoteAliasTarget?

    /// Returns the region's keys that have ever shared an alias with `key`. Empty below ``FeatureLevel/v0_11``.
    func targets(everMatchedBy key: KeyID, in region: String) throws -> [RemoteAliasTarget]
}

/// Caches the lookup of the components that know about standby replicas, which is too slow for the read path.
final class StandbySources: Sendable {
    let remoteKeys: (any RemoteKeySource)?
    let ciphertexts: (any CiphertextSource)?

    init(in state: ReplicatedState) {
        remoteKeys = state.components(of: (any RemoteKeySource).self).first
        ciphertexts = state.components(of: (any CiphertextSource).self).first
    }
}

extension Services {
    var standbySources: StandbySources {
        keys.standbySources.load() ?? keys.standbySources.storeIfNil(StandbySources(in: state))
    }

    /// Returns the keys that have one of `key`'s aliases in `region`.
    ///
    /// - Parameter region: The region of a standby replica's primary. Nil for any other resource, and so is the result.
    /// - Parameter includesHistory: Whether to add the keys that had one of its aliases earlier.
    package func primaryKeys(matching key: LoadedKey, in region: String?, includesHistory: Bool = false)
        throws(APIError) -> PrimaryKeys?
    {
        guard let region else { return nil }
        let source = standbySources.remoteKeys
        let account = key.id.account
        let aliases = try key.aliases()
        var targets = try state.store.runQuery { _ in
            try aliases.compactMap { try source?.target(ofAlias: $0, of: account, in: region) }
        }
        if includesHistory, let source {
            targets += try state.store.runQuery { _ in try source.targets(everMatchedBy: key.id, in: region) }
        }
        let primaryScope = ARNScope(partition: scope.partition, region: region)
        return PrimaryKeys(
            region: region,
            keys: Set(targets).sorted { $0.keyID < $1.keyID }.compactMap { target in
                ResourceName(arn: primaryScope.kmsARN(account: account, "key/\(target.keyID)"))
                    .map { (name: $0, aliases: target.aliases.isEmpty ? aliases : target.aliases) }
            },
            hasDisabledKey: targets.contains(where: \.isDisabled))
    }
}
