package import API
package import Policies
package import State
internal import Synchronization
internal import Threads

/// Caches the KMS keys in use on this node, with their policies compiled and their material unwrapped.
///
/// Every key change advances its account's revision, which invalidates the whole cache. After ``Call/whenCurrent()``, a
/// lookup therefore reflects every acknowledged write. Thread-safe.
package final class KMSKeyCache: Component {
    /// Maximum number of entries in each cache.
    private static let countMax = 4_096

    /// Cache key for a caller that writes secrets of account `owner` with a given `KmsKeyId`.
    package struct Writer: Hashable, Sendable {
        /// Compared by identity: a caller gets a new object when its permissions change.
        let permissions: CallerPermissions
        let keyID: String
        let owner: AccountID

        package init(permissions: CallerPermissions, keyID: String, owner: AccountID) {
            self.permissions = permissions
            self.keyID = keyID
            self.owner = owner
        }

        package static func == (a: Writer, b: Writer) -> Bool {
            a.permissions === b.permissions && a.keyID == b.keyID && a.owner == b.owner
        }

        package func hash(into hasher: inout Hasher) {
            hasher.combine(ObjectIdentifier(permissions))
            hasher.combine(keyID)
        }
    }

    let inventory: KeyInventory
    let standbySources = AtomicLazyReference<StandbySources>()
    let primaryKeys = SharedCache<RemoteKeyQuery, (appliedIndex: UInt64, keys: PrimaryKeys)>(countMax: countMax)
    private let store: StateStore
    private let applier: Applier
    private let keys = SharedCache<KeyName, LoadedKey>(countMax: countMax)
    private let keysByWriter = Mutex<[Writer: LoadedKey]>([:])
    /// The value of ``Applier/accountChangeIndex`` at the last ``everySecond()``.
    private let lastEvictionIndex = Atomic<UInt64>(0)

    init(store: StateStore, applier: Applier) {
        self.store = store
        self.applier = applier
        inventory = KeyInventory(store: store)
    }

    /// Whether no key has changed since `appliedIndex`.
    func isCurrent(_ appliedIndex: UInt64) -> Bool { appliedIndex >= applier.accountChangeIndex }

    package func key(_ name: KeyName) throws(APIError) -> LoadedKey? {
        if let cachedKey = keys.value(for: name, where: { isCurrent($0.appliedIndex) }) {
            return cachedKey
        }
        guard let storedKey = try store.runQuery({ try $0.kms.key(name) }) else { return nil }
        let key = try LoadedKey(storedKey, in: inventory)
        keys.insert(key, for: name)
        return key
    }

    /// Returns the key if the writer is cached as authorized to use it for any secret.
    package func key(allowedTo writer: Writer) -> LoadedKey? {
        guard let cachedKey = keysByWriter.withLock({ $0[writer] }),
            cachedKey.appliedIndex >= applier.accountChangeIndex
        else {
            return nil
        }
        return cachedKey
    }

    package func cache(_ key: LoadedKey, allowedTo writer: Writer) {
        keysByWriter.withLock { writers in
            if writers.count >= Self.countMax { writers.removeAll() }
            writers[writer] = key
        }
    }

    /// Evicts stale entries, which zeroes the material of a key that was disabled.
    package func everySecond() {
        let index = applier.accountChangeIndex
        keys.removeAll { $0.appliedIndex < index }
        primaryKeys.removeAll { $0.appliedIndex < index }
        keysByWriter.withLock { $0.removeAll() }
        if lastEvictionIndex.exchange(index, ordering: .relaxed) != index { inventory.clearCachedResults() }
    }
}

extension Services {
    package var keys: KMSKeyCache { state.component(KMSKeyCache.self) }
}

extension Policy {
    /// Creates a policy that allows everything to one principal.
    ///
    /// - Parameter principal: Must match ``KMSShapes/principal``, so that it needs no JSON escaping.
    package init(allowing principal: String) throws(PolicyError) {
        try self.init(
            stored:
                #"{"Statement":{"Effect":"Allow","Principal":{"AWS":"\#(principal)"},"Action":"*","Resource":"*"}}"#,
            for: .key)
    }
}
