internal import Crypto

/// The kinds of key that exist once per key term. The raw value is the prefix of their references.
package enum KeyFamily: String, CaseIterable {
    case domain = "domain/"
    case secretsManager = "aws/secretsmanager/"
    case credentials = "kek/iam/"

    func reference(_ term: UInt32) -> String { rawValue + String(term) }

    func term(of reference: String) -> UInt32? {
        reference.hasPrefix(rawValue) ? UInt32(Substring(reference.utf8.dropFirst(rawValue.utf8.count))) : nil
    }

    /// Returns nil for a key that belongs to no term, such as the fingerprint key or a KMS key.
    static func term(of reference: String) -> UInt32? {
        allCases.first { reference.hasPrefix($0.rawValue) }?.term(of: reference)
    }
}

/// The unwrapped keys of one keyring file. Immutable.
final class KeySet: Sendable {
    /// The keys of one term.
    final class Generation: Sendable {
        let term: UInt32
        let domainKey: Keyring.DomainKey
        let secretsManagerKey: WrappingKey
        let credentialsKey: WrappingKey

        fileprivate init(_ term: UInt32, of file: KeyringFile, under root: WrappingKey) throws(KeyringError) {
            func open(_ family: KeyFamily, under parent: WrappingKey) throws(KeyringError) -> WrappingKey {
                let reference = family.reference(term)
                return WrappingKey(
                    reference: reference, key: try file.open(reference, under: parent), clusterID: file.clusterID)
            }
            let domainWrappingKey = try open(.domain, under: root)
            self.term = term
            let aadPrefix = AssociatedData(
                clusterID: file.clusterID, purpose: .record, keyReference: domainWrappingKey.reference
            ).bytes
            domainKey = Keyring.DomainKey(wrappingKey: domainWrappingKey, recordAADPrefix: aadPrefix)
            secretsManagerKey = try open(.secretsManager, under: domainWrappingKey)
            credentialsKey = try open(.credentials, under: domainWrappingKey)
        }
    }

    /// The fingerprint key is wrapped under the newest domain key.
    static let fingerprintReference = "kek/fingerprint/1"

    let file: KeyringFile
    let rootKey: SecretBytes
    /// Oldest first. There is more than one generation only during a key rotation.
    let generations: [Generation]
    let terms: ClosedRange<UInt32>
    /// Indexed by the references embedded in ciphertexts.
    let keyEncryptionKeys: [String: WrappingKey]
    /// The HMAC key for the fingerprints that `apply` compares. Never rotated, since a new key would make equal values
    /// look different.
    let fingerprintKey: PrefixedHMACKey

    init(_ file: KeyringFile, root: SecretBytes) throws(KeyringError) {
        let rootKey = WrappingKey(root: root, id: file.rootKeyID, clusterID: file.clusterID)
        let storedTerms = Set(file.keys.compactMap { KeyFamily.domain.term(of: $0.reference) }).sorted()
        generations = try storedTerms.map { term throws(KeyringError) in try Generation(term, of: file, under: rootKey)
        }
        guard let oldest = generations.first, let newest = generations.last else {
            throw .file("the keyring has no domain key")
        }
        self.file = file
        self.rootKey = root
        terms = oldest.term...newest.term
        keyEncryptionKeys = Dictionary(
            uniqueKeysWithValues: generations.flatMap { [$0.secretsManagerKey, $0.credentialsKey] }.map {
                ($0.reference, $0)
            }
        )
        fingerprintKey = PrefixedHMACKey(
            HMACKey(try file.open(Self.fingerprintReference, under: newest.domainKey.wrappingKey)),
            likelyPrefix: AssociatedData(
                clusterID: file.clusterID, purpose: .fingerprint, keyReference: Self.fingerprintReference
            ).bytes)
    }

    func generation(withDomainKey reference: String) -> Generation? {
        generations.first { $0.domainKey.wrappingKey.reference == reference }
    }

    /// Generates random keys for a term, wrapped for storage in a keyring file.
    static func generateKeys(term: UInt32, fingerprintKey: SecretBytes, under root: WrappingKey, clusterID: String)
        -> [KeyringFile.Key]
    {
        let bytes = SecretBytes.random(count: AESGCM.keyByteCount)
        let domain = WrappingKey(reference: KeyFamily.domain.reference(term), key: bytes, clusterID: clusterID)
        return [
            .init(domain.reference, bytes, under: root, clusterID: clusterID),
            .init(
                KeyFamily.secretsManager.reference(term), .random(count: AESGCM.keyByteCount), under: domain,
                clusterID: clusterID),
            .init(
                KeyFamily.credentials.reference(term), .random(count: AESGCM.keyByteCount), under: domain,
                clusterID: clusterID),
            .init(fingerprintReference, fingerprintKey, under: domain, clusterID: clusterID),
        ]
    }

    /// Returns the keys of a term, wrapped for the file of another key set.
    func wrappedKeys(of term: UInt32, for target: KeySet) throws(KeyringError) -> [KeyringFile.Key] {
        let root = WrappingKey(root: rootKey, id: file.rootKeyID, clusterID: file.clusterID)
        let targetRoot = WrappingKey(root: target.rootKey, id: target.file.rootKeyID, clusterID: file.clusterID)
        let domain = KeyFamily.domain.reference(term)
        return [.init(domain, try file.open(domain, under: root), under: targetRoot, clusterID: file.clusterID)]
            + file.keys.filter { KeyFamily.term(of: $0.reference) == term && $0.reference != domain }
    }

    /// Returns the existing keys plus keys for a newer term, wrapped for a file with a new root key.
    func adding(term: UInt32, under newRoot: WrappingKey) throws(KeyringError) -> [KeyringFile.Key] {
        let oldRoot = WrappingKey(root: rootKey, id: file.rootKeyID, clusterID: file.clusterID)
        let existingKeys = try file.keys.filter { $0.reference != Self.fingerprintReference }.map {
            key throws(KeyringError) -> KeyringFile.Key in
            guard KeyFamily.domain.term(of: key.reference) != nil else { return key }
            return .init(
                key.reference, try file.open(key.reference, under: oldRoot), under: newRoot, clusterID: file.clusterID)
        }
        let fingerprintKey = try file.open(
            Self.fingerprintReference, under: generations[generations.count - 1].domainKey.wrappingKey)
        return existingKeys
            + Self.generateKeys(term: term, fingerprintKey: fingerprintKey, under: newRoot, clusterID: file.clusterID)
    }
}

extension WrappingKey {
    init(root: SecretBytes, id: String, clusterID: String) {
        self.init(reference: "root/" + id, key: root, clusterID: clusterID)
    }
}

extension KeyPurpose {
    fileprivate init(ofKey reference: String) {
        self = KeyFamily.domain.term(of: reference) == nil ? .keyEncryptionKey : .domainKey
    }
}

extension KeyringFile.Key {
    fileprivate init(_ reference: String, _ key: SecretBytes, under parent: WrappingKey, clusterID: String) {
        let wrapped = MessageWrap.seal(
            key.bytes, under: parent, clusterID: clusterID, purpose: KeyPurpose(ofKey: reference)
        ) {
            $0.append(reference)
        }
        self.init(reference: reference, wrapped: wrapped)
    }
}

extension KeyringFile {
    fileprivate func open(_ reference: String, under parent: WrappingKey) throws(KeyringError) -> SecretBytes {
        guard let key = keys.first(where: { $0.reference == reference }) else {
            throw .unknownKey(reference: reference)
        }
        return try MessageWrap.open(
            key.wrapped.span.bytes, clusterID: clusterID, purpose: KeyPurpose(ofKey: reference),
            findKey: { $0 == parent.reference ? parent : nil },
            fields: { $0.append(reference) })
    }
}
