import Crypto
internal import Threads

/// Caches the derived signing keys of one verifier (one region and service), so that a request costs one HMAC instead
/// of five.
///
/// An entry is tied to one state of an access key's record: it is dropped when the lookup returns a different
/// generation or secret. Thread-safe.
final class SigningKeyCache: Sendable {
    /// A class, so that a lookup copies only one reference.
    private final class Entry: Sendable {
        let generation: UInt64
        let secret: SecretBytes
        /// Signing keys by day, newest first. Two days are in use around midnight; a signing window of minutes never
        /// needs a third.
        let keysByDay: [(day: UInt64, key: HMACKey)]

        init(_ key: AccessKey, keysByDay: [(day: UInt64, key: HMACKey)]) {
            generation = key.generation
            secret = key.secret
            self.keysByDay = keysByDay.sorted { $0.day > $1.day }
        }

        func belongs(to key: AccessKey) -> Bool {
            let cachedSecret = secret
            let currentSecret = key.secret
            return generation == key.generation
                && (cachedSecret === currentSecret || isEqualInConstantTime(cachedSecret.bytes, currentSecret.bytes))
        }

        func signingKey(_ day: UInt64) -> HMACKey? { keysByDay.first { $0.day == day }?.key }
    }

    private let entries = SharedCache<String, Entry>(countMax: Principal.cachedCountMax)
    private let counts = PerThread((uses: UInt64(0), derivations: 0))

    /// Returns the signing key of `accessKey` for one day, deriving it on a cache miss.
    ///
    /// - Parameter day: The date's 8 bytes `YYYYMMDD` as a big-endian number.
    /// - Parameter staleID: An access key ID that the lookup has just rejected; its entry is evicted.
    /// - Parameter derive: Derives the key. Called at most once, outside the lock.
    func signingKey(of accessKey: AccessKey, day: UInt64, evicting staleID: String?, derive: () -> HMACKey) -> HMACKey {
        if let staleID { entries.removeValue(for: staleID) }
        counts.withLocal { $0.uses += 1 }
        let id = accessKey.id
        if let cached = entries.value(for: id, where: { $0.belongs(to: accessKey) && $0.signingKey(day) != nil })?
            .signingKey(day)
        {
            return cached
        }
        let key = derive().forCaching()
        counts.withLocal { $0.derivations += 1 }
        let otherDayKey = entries.value(for: id) { $0.belongs(to: accessKey) }?.keysByDay.first { $0.day != day }
        entries.insert(Entry(accessKey, keysByDay: [(day, key)] + (otherDayKey.map { [$0] } ?? [])), for: id)
        return key
    }

    /// For tests: the numbers of lookups and derivations, and of cached access keys and signing keys.
    var statistics: (uses: UInt64, derivations: Int, accessKeys: Int, signingKeys: Int) {
        var uses = UInt64(0)
        var derivations = 0
        let cachedEntries = entries.values
        counts.forEach {
            uses = uses + $0.uses
            derivations = derivations + $0.derivations
        }
        return (uses, derivations, cachedEntries.count, cachedEntries.reduce(0) { $0 + $1.keysByDay.count })
    }

    /// For tests: whether the cache has an entry for the access key.
    func contains(_ accessKeyID: String) -> Bool { entries.value(for: accessKeyID) != nil }
}
