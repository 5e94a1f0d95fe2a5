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
        let domain: Keyring.DomainKey
        let secretsManager: WrappingKey
        let credentials: WrappingKey

        fileprivate init(_ term: UInt32, of file: KeyringFile, under root: WrappingKey) throws(KeyringError) {
            func open(_ family: KeyFamily, under parent: WrappingKey) throws(KeyringError) -> WrappingKey {
                let reference = family.reference(term)
                return WrappingKey(
                    reference: reference, key: try file.open(reference, under: parent), cluster: file.clusterID)
            }
            let wrapping = try open(.domain, under: root)
            self.term = term
            domain = Keyring.DomainKey(
                wrapping: wrapping, recordSaltKey: HMACKey(wrapping.messageKey(.recordSalt, salt: RawSpan())),
                recordAADPrefix: AssociatedData(
                    cluster: file.clusterID, purpose: .record, keyReference: wrapping.reference
                ).bytes)
            secretsManager = try open(.secretsManager, under: wrapping)
            credentials = try open(.credentials, under: wrapping)
        }
    }

    /// The fingerprint key is wrapped under the newest domain key.
    static let fingerprintReference = "kek/fingerprint/1"

    let file: KeyringFile
    let root: SecretBytes
    /// Oldest first. There is more than one generation only during a key rotation.
    let generations: [Generation]
    let terms: ClosedRange<UInt32>
    /// Indexed by the references embedded in ciphertexts.
    let keyEncryptionKeys: [String: WrappingKey]
    /// The HMAC key for the fingerprints that `apply` compares. Never rotated, since a new key would make equal values
    /// look different.
    let fingerprintKey: HMACKey

    init(_ file: KeyringFile, root: SecretBytes) throws(KeyringError) {
        let rootKey = WrappingKey(root: root, id: file.rootKeyID, cluster: file.clusterID)
        let found = Set(file.keys.compactMap { KeyFamily.domain.term(of: $0.reference) }).sorted()
        generations = try found.map { term throws(KeyringError) in try Generation(term, of: file, under: rootKey) }
        guard let oldest = generations.first, let newest = generations.last else {
            throw .file("the keyring has no domain key")
        }
        self.file = file
        self.root = root
        terms = oldest.term...newest.term
        keyEncryptionKeys = Dictionary(
            uniqueKeysWithValues: generations.flatMap { [$0.secretsManager, $0.credentials] }.map { ($0.reference, $0) }
        )
        fingerprintKey = HMACKey(try file.open(Self.fingerprintReference, under: newest.domain.wrapping))
    }

    func generation(withDomainKey reference: String) -> Generation? {
        generations.first { $0.domain.wrapping.reference == reference }
    }

    /// Generates random keys for a term, wrapped for storage in a keyring file.
    static func make(term: UInt32, fingerprintKey: SecretBytes, under root: WrappingKey, cluster: String)
        -> [KeyringFile.Key]
    {
        let bytes = SecretBytes.random(count: AESGCM.keyByteCount)
        let domain = WrappingKey(reference: KeyFamily.domain.reference(term), key: bytes, cluster: cluster)
        return [
            .init(domain.reference, bytes, under: root, cluster: cluster),
            .init(
                KeyFamily.secretsManager.reference(term), .random(count: AESGCM.keyByteCount), under: domain,
                cluster: cluster),
            .init(
                KeyFamily.credentials.reference(term), .random(count: AESGCM.keyByteCount), under: domain,
                cluster: cluster),
            .init(fingerprintReference, fingerprintKey, under: domain, cluster: cluster),
        ]
    }

    /// Returns the existing keys plus keys for a newer term, wrapped for a file with a new root key.
    func adding(term: UInt32, under newRoot: WrappingKey) throws(KeyringError) -> [KeyringFile.Key] {
        let oldRoot = WrappingKey(root: root, id: file.rootKeyID, cluster: file.clusterID)
        let kept = try file.keys.filter { $0.reference != Self.fingerprintReference }.map {
            key throws(KeyringError) -> KeyringFile.Key in
            guard KeyFamily.domain.term(of: key.reference) != nil else { return key }
            return .init(
                key.reference, try file.open(key.reference, under: oldRoot), under: newRoot, cluster: file.clusterID)
        }
        let fingerprintKey = try file.open(
            Self.fingerprintReference, under: generations[generations.count - 1].domain.wrapping)
        return kept + Self.make(term: term, fingerprintKey: fingerprintKey, under: newRoot, cluster: file.clusterID)
    }
}

extension WrappingKey {
    init(root: SecretBytes, id: String, cluster: String) {
        self.init(reference: "root/" + id, key: root, cluster: cluster)
    }
}

extension Purpose {
    fileprivate init(ofKey reference: String) {
        self = KeyFamily.domain.term(of: reference) == nil ? .keyEncryptionKey : .domainKey
    }
}

extension KeyringFile.Key {
    fileprivate init(_ reference: String, _ key: SecretBytes, under parent: WrappingKey, cluster: String) {
        let wrapped = MessageWrap.seal(key.bytes, under: parent, cluster: cluster, purpose: Purpose(ofKey: reference)) {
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
            key.wrapped.span.bytes, cluster: clusterID, purpose: Purpose(ofKey: reference),
            find: { $0 == parent.reference ? parent : nil },
            fields: { $0.append(reference) })
    }
}
