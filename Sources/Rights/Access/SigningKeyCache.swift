import Crypto
internal import Threads

/// Derived signing keys of one verifier, that is of one region and service, so that a request costs one HMAC and not five.
///
/// An entry belongs to one state of an access key's record: when the lookup returns another generation or another secret, what was
/// derived from the old one is dropped. Safe from any thread.
final class SigningKeyCache: Sendable {
    /// Most access keys held. When there are more, all are dropped; it costs four HMACs to come back.
    static let accessKeyCountMax = 4_096

    /// A class, so that a look-up copies one reference.
    private final class Entry: Sendable {
        let generation: UInt64
        let secret: SecretBytes
        /// The newest first. Around midnight two days are in use; a third is never needed inside a window of minutes.
        let days: [(day: UInt64, key: HMACKey)]

        init(_ key: AccessKey, days: [(day: UInt64, key: HMACKey)]) {
            (generation, secret, self.days) = (key.generation, key.secret, days.sorted { $0.day > $1.day })
        }

        func belongs(to key: AccessKey) -> Bool {
            let (mine, other) = (secret, key.secret)
            return generation == key.generation && (mine === other || isEqualInConstantTime(mine.bytes, other.bytes))
        }

        func signingKey(_ day: UInt64) -> HMACKey? { days.first { $0.day == day }?.key }
    }

    private let entries = SharedCache<String, Entry>(countMax: accessKeyCountMax)
    private let counts = PerThread((uses: UInt64(0), derivations: 0))

    /// The signing key of `accessKey` for one day, from memory or derived now.
    ///
    /// - Parameters:
    ///   - day: The date's 8 bytes `YYYYMMDD` as a big-endian number.
    ///   - staleID: An id that the lookup has just refused; what is held for it is dropped.
    ///   - derive: Makes the key; called at most once, outside the lock.
    func signingKey(of accessKey: AccessKey, day: UInt64, forgetting staleID: String?, derive: () -> HMACKey) -> HMACKey {
        if let staleID { entries.removeValue(for: staleID) }
        counts.withOwn { $0.uses += 1 }
        let id = accessKey.id
        if let held = entries.value(for: id, where: { $0.belongs(to: accessKey) && $0.signingKey(day) != nil })?.signingKey(day) { return held }
        let key = derive()
        counts.withOwn { $0.derivations += 1 }
        let other = entries.value(for: id) { $0.belongs(to: accessKey) }?.days.first { $0.day != day }
        entries.insert(Entry(accessKey, days: [(day, key)] + (other.map { [$0] } ?? [])), for: id)
        return key
    }

    /// How often a key was asked for and derived, and how many access keys and signing keys are held; for tests.
    var statistics: (uses: UInt64, derivations: Int, accessKeys: Int, signingKeys: Int) {
        var (uses, derivations) = (UInt64(0), 0)
        let held = entries.values
        counts.forEach { (uses, derivations) = (uses + $0.uses, derivations + $0.derivations) }
        return (uses, derivations, held.count, held.reduce(0) { $0 + $1.days.count })
    }

    /// Whether anything is held for an access key; for tests.
    func holds(_ accessKeyID: String) -> Bool { entries.value(for: accessKeyID) != nil }
}
