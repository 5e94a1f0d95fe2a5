package import API
internal import LMDB
internal import Policies
internal import State
internal import Synchronization
internal import Threads

/// The keys that protect a standby replica's value in its primary's region. ``KeyCheck`` evaluates each of them.
package final class PrimaryKeys: Sendable {
    package let region: String
    /// Empty if no key of that region is known to match.
    let keys: [PrimaryKey]
    /// See ``RemoteKeyMatches/areCopied``.
    let areCopied: Bool
    /// Whether the keys' state refuses every caller.
    package let areUnusable: Bool

    fileprivate init(_ matches: RemoteKeyMatches, of key: LoadedKey, in scope: ARNScope) throws {
        region = scope.region
        keys = try matches.keys.map { try PrimaryKey($0, matching: key, in: scope) }
        areCopied = matches.areCopied
        areUnusable = matches.areUnusable
    }
}

/// A key of the primary's region, ready for authorization.
final class PrimaryKey: Sendable {
    let name: ResourceName
    let aliases: [String]
    /// Without a ``KeyCopy``, the local key's tags stand in.
    let tags: [Tag]
    /// Nil without a ``KeyCopy``. Only the caller's own Deny statements then apply to the key.
    let policy: Policy?
    let policyText: String?
    private let grants: Mutex<GrantIndex>

    fileprivate init(_ match: RemoteKeyMatches.Key, matching localKey: LoadedKey, in scope: ARNScope) throws {
        guard let name = ResourceName(arn: scope.kmsARN(account: localKey.id.account, "key/\(match.target.keyID)"))
        else { throw APIError.internalFailure }
        self.name = name
        aliases = try match.copy?.aliases ?? (match.target.aliases.isEmpty ? localKey.aliases() : match.target.aliases)
        tags = (match.copy?.record ?? localKey.record).tags
        policyText = match.copy?.record.policy
        policy = try policyText.map { try Policy(stored: $0, for: .key) }
        var index = GrantIndex()
        for grant in match.copy?.grants ?? [] { index.insert(grant) }
        grants = Mutex(index)
    }

    func grants(for caller: Caller) throws(APIError) -> [GrantIndex.Grantee] {
        do { return try grants.withLock { try $0.grantees(for: caller) } } catch { throw .internalFailure }
    }
}

/// The key that an alias names in a paired region.
package struct RemoteAliasTarget: Hashable, Sendable {
    /// The key's UUID.
    package var keyID: String
    /// All aliases of the key in that region, sorted. Empty if the region has not reported them.
    package var aliases: [String]
    /// Whether the key is disabled or pending deletion. Only the standby's history of matched keys sets it.
    package var isDisabled: Bool

    package init(keyID: String, aliases: [String], isDisabled: Bool = false) {
        self.keyID = keyID
        self.aliases = aliases
        self.isDisabled = isDisabled
    }
}

/// Asks which of `region`'s keys may protect a value that the local `key` encrypts here.
package struct RemoteKeyQuery: Hashable, Sendable {
    package let key: KeyID
    package let region: String
    /// The replica's `KeyId`, if known. A rule delivers a value with an alias of the primary's key in its place.
    package let keyName: String?
    /// Whether every key that has ever matched counts, because no replica holds the value any more.
    package let includesHistory: Bool
}

/// The answer to a ``RemoteKeyQuery``.
package struct RemoteKeyMatches {
    package typealias Key = (target: RemoteAliasTarget, copy: KeyCopy?)

    let keys: [Key]
    /// Whether the region has sent a ``KeyCopy`` of each of its keys.
    let areCopied: Bool
    let areUnusable: Bool

    package init(keys: [Key], areCopied: Bool, areUnusable: Bool) {
        self.keys = keys
        self.areCopied = areCopied
        self.areUnusable = areUnusable
    }
}

/// The component that knows the keys of paired regions. Its answers are cached until ``Applier/accountChangeIndex``
/// advances.
package protocol RemoteKeySource: Component {
    /// - Parameter localAliases: The aliases of the query's key.
    func matches(for query: RemoteKeyQuery, localAliases: [String]) throws -> RemoteKeyMatches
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

    /// Returns the keys that protect, in `region`, a value that `key` encrypts here. See ``RemoteKeyQuery``.
    ///
    /// - Parameter region: The region of a standby replica's primary. Nil for any other resource, and so is the result.
    package func primaryKeys(
        matching key: LoadedKey, in region: String?, named keyName: String? = nil, includesHistory: Bool = false
    ) throws(APIError) -> PrimaryKeys? {
        guard let region else { return nil }
        let query = RemoteKeyQuery(key: key.id, region: region, keyName: keyName, includesHistory: includesHistory)
        let cache = keys
        if let cached = cache.primaryKeys.value(for: query, where: { cache.isCurrent($0.appliedIndex) }) {
            return cached.keys
        }
        // Default keys have the same fixed policy in every region, and signing keys have no counterpart.
        let source = key.id.isAWSManaged || key.record.spec != .symmetric ? nil : standbySources.remoteKeys
        let entry = try state.store.runQuery { store in
            try store.environment.read { txn in
                let matches =
                    try source?.matches(for: query, localAliases: key.aliases())
                    ?? RemoteKeyMatches(keys: [], areCopied: false, areUnusable: false)
                return (
                    appliedIndex: min(key.appliedIndex, try store.position(in: txn).appliedIndex),
                    keys: try PrimaryKeys(matches, of: key, in: ARNScope(partition: scope.partition, region: region))
                )
            }
        }
        cache.primaryKeys.insert(entry, for: query)
        return entry.keys
    }
}
