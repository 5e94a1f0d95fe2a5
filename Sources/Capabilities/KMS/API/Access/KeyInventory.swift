internal import API
internal import LMDB
internal import Policies
internal import State
internal import Synchronization
internal import Threads

/// In-memory indexes for what the state cannot look up directly: an account's key and alias counts, a key's aliases,
/// and a key's grants by grantee.
///
/// Each index is loaded on first use and then updated incrementally. A result is at least as new as the ``AuthorizationRevision``
/// passed in; if it is newer, a change based on it is rejected when applied. Thread-safe.
///
/// Results that authorization needs are cached per revision, so that reads find them without taking a shared lock.
final class KeyInventory: Sendable {
    /// Maximum number of keys per account whose grants are cached; all are evicted when the limit is reached.
    private static let grantIndexCountMax = 1_024
    /// Maximum number of entries in each result cache.
    private static let cachedResultCountMax = 4_096

    private struct Aliases {
        var targets: [String: KeyID] = [:]
        var byKey: [KeyID: Set<String>] = [:]

        mutating func set(_ name: String, to key: KeyID?) {
            if let old = targets[name] {
                byKey[old]?.remove(name)
                if byKey[old]?.isEmpty == true { byKey[old] = nil }
            }
            targets[name] = key
            if let key { byKey[key, default: []].insert(name) }
        }
    }

    private struct AccountIndexes {
        /// All loaded data is at least as new as this revision.
        var revision: UInt64
        var keyUUIDs: Set<String>?
        var aliases: Aliases?
        var grants: [KeyID: GrantIndex] = [:]

        mutating func apply(_ change: KeyChange) {
            switch change {
            case .key(let key): keyUUIDs?.insert(key.id.uuid)
            case .destroy(let key):
                keyUUIDs?.remove(key.uuid)
                grants[key] = nil
            case .alias(let alias): aliases?.set(alias.name, to: alias.key)
            case .removeAlias(let name): aliases?.set(name, to: nil)
            case .grant(let grant): grants[grant.key]?.insert(grant)
            case .removeGrant(let key, let id): grants[key]?.remove(id)
            case .material, .signingMaterial: break
            }
        }
    }

    /// Each account has its own lock, so that loading one account does not block the others.
    private final class Account: Sendable {
        let indexes: Mutex<AccountIndexes>

        init(revision: UInt64) { indexes = Mutex(AccountIndexes(revision: revision)) }
    }

    private struct GrantCacheKey: Hashable {
        let key: KeyID
        let caller: Caller
    }

    let store: StateStore
    private let accounts = Mutex<[AccountID: Account]>([:])
    private let aliasCache = SharedCache<KeyID, (basis: AuthorizationRevision, names: [String])>(
        countMax: cachedResultCountMax)
    private let grantCache = SharedCache<GrantCacheKey, (basis: AuthorizationRevision, grantees: [GrantIndex.Grantee])>(
        countMax: cachedResultCountMax)

    init(store: StateStore) { self.store = store }

    /// The number of keys in the account, including the two default keys.
    func keyCount(_ basis: AuthorizationRevision) throws(APIError) -> Int {
        try read(basis) { contents in
            if contents.keyUUIDs == nil { contents.keyUUIDs = Set(try store.kms.keyUUIDs(of: basis.account)) }
            return contents.keyUUIDs?.count ?? 0
        }
    }

    /// The number of aliases in the account, including those of the default keys.
    func aliasCount(_ basis: AuthorizationRevision) throws(APIError) -> Int {
        try read(basis) { contents in try aliases(of: basis.account, &contents).targets.count }
    }

    /// Returns the key's alias names, sorted.
    func aliases(of key: KeyID, _ basis: AuthorizationRevision) throws(APIError) -> [String] {
        if let cached = aliasCache.value(for: key, where: { $0.basis == basis }) { return cached.names }
        let names = try read(basis) { contents in try aliases(of: basis.account, &contents).byKey[key]?.sorted() ?? [] }
        aliasCache.insert((basis, names), for: key)
        return names
    }

    func grantCount(on key: KeyID, _ basis: AuthorizationRevision) throws(APIError) -> Int {
        try read(basis) { contents in
            try loadGrants(on: key, &contents)
            return contents.grants[key]?.count ?? 0
        }
    }

    /// Returns the grants that may apply to a caller, grouped by grantee.
    func grants(on key: KeyID, for caller: Caller, _ basis: AuthorizationRevision) throws(APIError) -> [GrantIndex
        .Grantee]
    {
        let cacheKey = GrantCacheKey(key: key, caller: caller)
        if let cached = grantCache.value(for: cacheKey, where: { $0.basis == basis }) { return cached.grantees }
        let grantees = try read(basis) { contents in
            try loadGrants(on: key, &contents)
            return try contents.grants[key]?.grantees(for: caller) ?? []
        }
        grantCache.insert((basis, grantees), for: cacheKey)
        return grantees
    }

    /// Clears the result caches, since each stale entry may retain an old list of grants.
    func clearCachedResults() {
        aliasCache.removeAll { _ in true }
        grantCache.removeAll { _ in true }
    }

    // MARK: Loading

    private func read<Value: Sendable>(_ basis: AuthorizationRevision, _ query: (inout AccountIndexes) throws -> Value)
        throws(APIError)
        -> Value
    {
        let account = accounts.withLock { accounts in
            let account = accounts[basis.account] ?? Account(revision: basis.revision)
            accounts[basis.account] = account
            return account
        }
        return try store.runQuery { store in
            // Callers may wait for the lock inside a read transaction, and LMDB map growth waits for those
            // transactions. The lock holder must therefore be inside a read transaction too, so that its own reads do
            // not wait for the growth and deadlock.
            try store.environment.read { _ in
                try account.indexes.withLock { contents -> Value in
                    if contents.revision < basis.revision { try update(&contents, to: basis) }
                    return try query(&contents)
                }
            }
        }
    }

    private func update(_ contents: inout AccountIndexes, to basis: AuthorizationRevision) throws {
        if let delta = try store.kms.keyChanges(of: basis.account, after: contents.revision) {
            for change in delta.changes { contents.apply(change) }
            contents.revision = delta.revision
        } else {
            contents = AccountIndexes(revision: basis.revision)
        }
    }

    private func aliases(of account: AccountID, _ contents: inout AccountIndexes) throws -> Aliases {
        if let loadedAliases = contents.aliases { return loadedAliases }
        var aliases = Aliases()
        for alias in try store.kms.aliases(of: account) { aliases.set(alias.name, to: alias.key) }
        contents.aliases = aliases
        return aliases
    }

    private func loadGrants(on key: KeyID, _ contents: inout AccountIndexes) throws {
        guard contents.grants[key] == nil else { return }
        var index = GrantIndex()
        for grant in try store.kms.grants(on: key) { index.insert(grant) }
        if contents.grants.count >= Self.grantIndexCountMax { contents.grants.removeAll() }
        contents.grants[key] = index
    }
}
