package import Crypto
internal import Files
internal import Glibc

/// The 32-byte key that a seal protects. It is stored in a file, split into shares, or provided by a KMS or a TPM.
///
/// A key pair is derived from it, so a new root key can be encrypted for a seal whose key is not available; see
/// ``SealRecipient``.
package struct SealKey: Sendable {
    /// Length of the key, in bytes.
    package static let keyByteCount = 32

    package let secret: SecretBytes
    private let key: WrappingKey

    /// Reads the key file.
    ///
    /// - Throws: ``KeyringError/file(_:)`` if the file is missing, accessible to other users or not 32 bytes long.
    package init(keyFile path: String) throws(KeyringError) {
        guard PrivateFile.exists(path) || errno != ENOENT else {
            throw .file(
                "cannot open '\(path)': \(String(cString: strerror(ENOENT))); name the file of the seal key with --seal-key-file"
            )
        }
        let bytes = try PrivateFile.read(path)
        guard bytes.count == Self.keyByteCount else {
            throw .file("'\(path)' is not a seal key: it must hold exactly 32 bytes")
        }
        self.init(key: bytes)
    }

    package static func random() -> SealKey { SealKey(key: .random(count: keyByteCount)) }

    var privateKey: SecretBytes { key.messageKey(.sealPair, salt: RawSpan()) }

    package init(key: SecretBytes) {
        secret = key
        self.key = WrappingKey(reference: "seal/file", key: key, clusterID: "")
    }

    /// Creates a key file with mode 0600 unless it already exists, so that concurrent callers end up with the same key.
    ///
    /// - Returns: Whether the file was created.
    @discardableResult
    package static func createKeyFile(at path: String) throws(KeyringError) -> Bool {
        do throws(FileFailure) {
            let file = try DurableFile(path: path)
            try file.write(SecretBytes.random(count: keyByteCount).bytes)
            return try file.publishIfNew()
        } catch {
            throw .file("\(error)")
        }
    }

    /// Encrypts symmetrically under this key, authenticating `context`.
    package func wrap(_ rootKey: SecretBytes, context: [UInt8]) -> [UInt8] {
        MessageWrap.seal(rootKey.bytes, under: key, clusterID: "", purpose: .rootKey) { $0.append(context.span.bytes) }
    }

    /// - Throws: ``KeyringError/wrongSeal`` unless `wrapped` was made by ``wrap(_:context:)`` with this key and
    ///   context.
    package func unwrap(_ wrapped: [UInt8], context: [UInt8]) throws(KeyringError) -> SecretBytes {
        do throws(KeyringError) {
            return try MessageWrap.open(
                wrapped.span.bytes, clusterID: "", purpose: .rootKey, findKey: { $0 == key.reference ? key : nil }
            ) {
                $0.append(context.span.bytes)
            }
        } catch {
            throw .wrongSeal
        }
    }
}
