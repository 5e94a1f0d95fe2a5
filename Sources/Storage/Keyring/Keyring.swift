internal import Crypto
internal import Encodings
internal import Synchronization
internal import Threads

/// The keys of a cluster while it is unsealed, and everything that is encrypted under them.
///
///     seal -> root key -> domain keys, by term -> key-encryption keys -> one data key per secret version -> value
///
/// A domain key seals log entries and metadata records, and wraps the key-encryption keys. Each layer authenticates the
/// cluster, the purpose, the key's reference and the object that the ciphertext belongs to, so a ciphertext decrypts
/// only in its original location.
///
/// Thread-safe. The keys are replaced as a whole (``KeySet``), and zeroed when the last reference is released.
package final class Keyring: Sendable {
    /// Identifies the cluster in all associated data: 32 hexadecimal digits, chosen at random when the cluster is
    /// created.
    package let clusterID: String

    private let keySetPerThread: PerThread<KeySet>
    /// Updated only after every thread has the keys, so that a node never reports a term that one of its threads is
    /// missing.
    private let availableTerms: Mutex<ClosedRange<UInt32>>
    /// Held while the file is written. Using keys does not take this lock.
    private let changeLock = Mutex(())
    /// The hash of the file's bytes when its keys were unwrapped. Tells damaged memory from a damaged file.
    private let fileHash: Mutex<Digest>
    private let termInUse = Atomic<UInt32>(0)

    /// A domain key with values precomputed from it.
    final class DomainKey: Sendable {
        let wrappingKey: WrappingKey
        /// Derives the salts of records; see ``Keyring/sealRecord(_:table:key:revision:term:)``.
        let recordSaltKey: PrefixedHMACKey
        /// The prefix of every record's associated data. The fields that identify the record follow it.
        let recordAADPrefix: [UInt8]

        init(wrappingKey: WrappingKey, recordAADPrefix: [UInt8]) {
            self.wrappingKey = wrappingKey
            self.recordAADPrefix = recordAADPrefix
            let saltKey = HMACKey(wrappingKey.messageKey(.recordSalt, salt: RawSpan()))
            recordSaltKey = PrefixedHMACKey(saltKey, likelyPrefix: recordAADPrefix)
        }
    }

    /// Makes the keys of a new cluster and writes them, wrapped, to `path`.
    ///
    /// - Throws: ``KeyringError/file(_:)`` when the file cannot be written.
    package static func create(clusterID: String, seal: SealKey, path: String) throws(KeyringError) -> Keyring {
        let root = SecretBytes.random(count: AESGCM.keyByteCount)
        let rootKeyID = Self.randomIdentifier()
        var file = KeyringFile(clusterID: clusterID, sealKind: "", rootKeyID: rootKeyID, sealedRootKey: [], keys: [])
        file.seal(root, underInitial: seal)
        file.keys = newKeys(
            clusterID: clusterID, root: WrappingKey(reference: "root/" + rootKeyID, key: root, clusterID: clusterID))
        try PrivateFile.write(file.encode().span.bytes, to: path)
        return try Keyring(file, rootKey: root)
    }

    /// Opens the keyring file of a node with its seal.
    ///
    /// - Throws: ``KeyringError/wrongSeal``; ``KeyringError/file(_:)`` for a missing, foreign or damaged file.
    package static func open(path: String, seal: SealKey) throws(KeyringError) -> Keyring {
        try SealedKeyring(path: path).open(with: seal)
    }

    /// Opens a keyring from a file's bytes, as returned by ``encoded``. `path` is used in error messages.
    package static func open(_ bytes: [UInt8], from path: String, seal: SealKey) throws(KeyringError) -> Keyring {
        try SealedKeyring(bytes, from: path).open(with: seal)
    }

    /// A keyring of random keys that exists in memory only.
    package static func forTesting(clusterID: String = "0123456789abcdef0123456789abcdef") -> Keyring {
        let root = SecretBytes.random(count: AESGCM.keyByteCount)
        let keys = newKeys(
            clusterID: clusterID, root: WrappingKey(reference: "root/test", key: root, clusterID: clusterID))
        let file = KeyringFile(clusterID: clusterID, sealKind: "none", rootKeyID: "test", sealedRootKey: [], keys: keys)
        guard let keyring = try? Keyring(file, rootKey: root) else {
            preconditionFailure("keys wrapped a line above open with the same root")
        }
        return keyring
    }

    /// The bytes of the keyring file. The keys in it are wrapped, and unusable without a seal.
    package var encoded: [UInt8] { file.encode() }

    /// Writes the keyring's file.
    ///
    /// - Throws: ``KeyringError/file(_:)``.
    package func write(to path: String) throws(KeyringError) { try PrivateFile.write(encoded.span.bytes, to: path) }

    /// 32 random hexadecimal digits.
    package static func randomIdentifier() -> String { Hex.encode(SecureRandom.bytes(16)) }

    // MARK: Building

    /// The key reference of values encrypted under the default key, until the first key rotation.
    package static let firstDefaultKeyReference = KeyFamily.secretsManager.reference(1)

    static func newKeys(clusterID: String, root: WrappingKey) -> [KeyringFile.Key] {
        KeySet.generateKeys(
            term: 1, fingerprintKey: .random(count: AESGCM.keyByteCount), under: root, clusterID: clusterID)
    }

    convenience init(_ file: KeyringFile, rootKey: SecretBytes) throws(KeyringError) {
        self.init(try KeySet(file, root: rootKey))
    }

    private init(_ keys: KeySet) {
        clusterID = keys.file.clusterID
        keySetPerThread = PerThread(keys)
        availableTerms = Mutex(keys.terms)
        fileHash = Mutex(Self.hash(keys.file.encode()))
    }

    private static func hash(_ bytes: [UInt8]) -> Digest { SHA256.hash(bytes.span.bytes) }

    /// Returns a snapshot of the current keys that later changes to this keyring do not affect.
    package func copy() -> Keyring {
        let copy = Keyring(keys)
        copy.activate(term: currentTerm)
        return copy
    }

    // MARK: Changing

    /// Changes keys or seals, one change at a time. The new keys take effect only after they unwrap successfully and
    /// are on disk.
    func updateFile(
        at path: String, _ body: (_ file: inout KeyringFile, _ root: inout SecretBytes) throws(KeyringError) -> Void
    ) throws(KeyringError) {
        try changeLock.withLock { _ throws(KeyringError) in
            var file = self.file
            var root = self.rootKey
            try body(&file, &root)
            let newKeySet = try KeySet(file, root: root)
            try PrivateFile.write(file.encode().span.bytes, to: path)
            publish(newKeySet)
        }
    }

    /// Rewrites the keyring's file unless it has exactly these keys and seals. Returns whether it did.
    package func repairFile(at path: String) throws(KeyringError) -> Bool {
        try changeLock.withLock { _ throws(KeyringError) in
            let expectedHash = fileHash.withLock { $0 }
            let stored = try? PrivateFile.read(path).withUnsafeBytes { [UInt8]($0) }
            if stored.map(Self.hash) == expectedHash { return false }
            guard Self.hash(encoded) == expectedHash else { throw .file("its copy in memory is damaged too") }
            try write(to: path)
            return true
        }
    }

    /// Takes the keys and seals of another keyring of this cluster, in memory only.
    package func replaceKeys(with other: Keyring) { changeLock.withLock { _ in publish(other.keys) } }

    private func publish(_ keys: KeySet) {
        keySetPerThread.forEach { $0 = keys }
        availableTerms.withLock { $0 = keys.terms }
        fileHash.withLock { $0 = Self.hash(keys.file.encode()) }
    }

    /// Encrypts with the keys of `term` from now on. The replicated state decides when, since every node must have the
    /// keys first. The term never decreases.
    package func activate(term: UInt32) { termInUse.max(term, ordering: .sequentiallyConsistent) }

    // MARK: Lookup

    /// The term whose keys encrypt new data.
    package var currentTerm: UInt32 { currentGeneration.term }
    /// The range of terms whose keys this keyring holds.
    package var terms: ClosedRange<UInt32> { availableTerms.withLock { $0 } }

    var keys: KeySet { keySetPerThread.withLocal { $0 } }
    /// The wrapped keys and their references. If the file must match the root key, read both from a single ``keys``
    /// value.
    var file: KeyringFile { keys.file }
    var rootKey: SecretBytes { keys.rootKey }

    var currentGeneration: KeySet.Generation {
        let term = termInUse.load(ordering: .sequentiallyConsistent)
        let keys = keys
        return keys.generations.last { $0.term <= term } ?? keys.generations[0]
    }

    func generation(_ term: UInt32) throws(KeyringError) -> KeySet.Generation {
        guard let found = keys.generations.first(where: { $0.term == term }) else {
            throw .unknownKey(reference: KeyFamily.domain.reference(term))
        }
        return found
    }

    func domainKey(term: UInt32) throws(KeyringError) -> DomainKey { try generation(term).domainKey }

    func domainKey(named reference: String) -> WrappingKey? {
        keys.generation(withDomainKey: reference)?.domainKey.wrappingKey
    }

    func wrappingKey(_ reference: String) -> WrappingKey? { keys.keyEncryptionKeys[reference] }
}
