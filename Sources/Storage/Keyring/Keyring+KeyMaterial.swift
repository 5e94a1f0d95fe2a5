package import Crypto

/// Wraps the material of KMS keys. The log and the state hold it only wrapped under a domain key.
extension Keyring {
    /// - Parameter reference: Identifies one generation of one key. Unwrapping requires the same reference.
    package func wrapKeyMaterial(_ material: SecretBytes, reference: String) throws(KeyringError) -> [UInt8] {
        let domain = currentGeneration.domainKey.wrappingKey
        return MessageWrap.seal(material.bytes, under: domain, clusterID: clusterID, purpose: .keyEncryptionKey) {
            $0.append(reference)
        }
    }

    /// - Throws: ``KeyringError/notAuthentic``; ``KeyringError/unknownKey(reference:)``.
    package func unwrapKeyMaterial(_ wrapped: RawSpan, reference: String) throws(KeyringError) -> SecretBytes {
        try MessageWrap.open(
            wrapped, clusterID: clusterID, purpose: .keyEncryptionKey, findKey: domainKey(named:),
            fields: { $0.append(reference) })
    }
}
