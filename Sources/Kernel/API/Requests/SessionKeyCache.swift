package import Access
internal import Keyring
internal import State
internal import Threads

/// Issues and decrypts session tokens with the keys from the replicated state, so that every node accepts every other
/// node's tokens.
///
/// The keys are reloaded whenever the set of valid credentials may have changed (``Applier/accountChangeIndex``).
/// Thread-safe.
package final class SessionKeyCache: Sendable {
    private final class CachedKeys: Sendable {
        let keys: SessionKeys
        let tokens: SessionTokens
        /// The applied index of the state that the keys were read from.
        let appliedIndex: UInt64

        init(keys: SessionKeys, tokens: SessionTokens, appliedIndex: UInt64) {
            self.keys = keys
            self.tokens = tokens
            self.appliedIndex = appliedIndex
        }
    }

    private let store: StateStore
    private let applier: Applier
    private let cachedKeys = PerThread<CachedKeys?>(nil)

    init(store: StateStore, applier: Applier) {
        self.store = store
        self.applier = applier
    }

    package func tokens() throws -> SessionTokens {
        let accountChangeIndex = applier.accountChangeIndex
        let cached = cachedKeys.withLocal { $0 }
        if let cached, cached.appliedIndex >= accountChangeIndex { return cached.tokens }
        let (keys, appliedIndex) = try store.sessionKeys()
        // Reuse the object while the keys are unchanged, because it caches decrypted tokens. A new object starts empty,
        // so tokens of a revoked key are dropped.
        let tokens = if let cached, cached.keys == keys { cached.tokens } else { makeTokens(keys) }
        let reloaded = CachedKeys(keys: keys, tokens: tokens, appliedIndex: appliedIndex)
        cachedKeys.forEach { if appliedIndex >= $0?.appliedIndex ?? 0 { $0 = reloaded } }
        return tokens
    }

    private func makeTokens(_ keys: SessionKeys) -> SessionTokens {
        var otherKeys = keys.retired.map { retired -> SessionTokens.MasterKey in
            let second = retired.signedUntil.millisecondsSince1970 / 1_000
            var key = masterKey(retired.key)
            key.issuedAtMax = second
            key.expiresAtMax = second + SessionKeys.sessionSecondsMax
            return key
        }
        if let next = keys.next { otherKeys.append(masterKey(next)) }
        return SessionTokens(
            masterKey: masterKey(keys.current), otherKeys: otherKeys, cluster: store.keyring.clusterID,
            region: store.scope.region,
            partition: store.scope.partition)
    }

    private func masterKey(_ key: SessionKeys.Key) -> SessionTokens.MasterKey {
        SessionTokens.MasterKey(number: key.number, bytes: store.keyring.sessionKey(seed: key.seed))
    }
}
