internal import ByteCodec
package import Crypto

/// The keys of a cluster on their way to a node that joins.
///
///     "conclave-join-keys-1\n" | root key (32) | cluster id | root key id | number of keys | (reference | wrapped key) ...
///
/// The root key is in the clear: only for a channel that is encrypted and whose other end has proved that it may join. The other
/// keys are wrapped under it, and the same on every node.
extension Keyring {
    private static let joinMagic = Array("conclave-join-keys-1\n".utf8)

    /// What ``importFromJoin(_:seal:path:)`` takes. Zeroed with the last reference: keep it for the length of one answer.
    package func exportForJoin() -> SecretBytes {
        let keys = keys
        let (file, root) = (keys.file, keys.rootKey)
        var rest: [UInt8] = []
        rest.write(clusterID, length: .uint32)
        rest.write(file.rootKeyID, length: .uint32)
        rest.write(file.keys)
        return SecretBytes(count: Self.joinMagic.count + root.count + rest.count) { destination in
            destination.copyBytes(from: Self.joinMagic)
            root.withUnsafeBytes { UnsafeMutableRawBufferPointer(rebasing: destination[Self.joinMagic.count...]).copyMemory(from: $0) }
            UnsafeMutableRawBufferPointer(rebasing: destination[(Self.joinMagic.count + root.count)...]).copyBytes(from: rest)
        }
    }

    /// Writes the keyring file of a node that joins: the cluster's keys, under the node's own seal.
    ///
    /// - Throws: ``KeyringError/notAuthentic`` for bytes that ``exportForJoin()`` did not make; ``KeyringError/file(_:)`` when the
    ///   file cannot be written.
    package static func importFromJoin(_ exported: SecretBytes, seal: SealKey, path: String) throws(KeyringError) -> Keyring {
        var file: KeyringFile
        let root: SecretBytes
        do throws(DecodingFailure) {
            (root, file) = try ByteReader.decode(exported.bytes) { reader throws(DecodingFailure) in
                try reader.expect(joinMagic)
                return (
                    SecretBytes(copying: try reader.take(AESGCM.keyByteCount)),
                    KeyringFile(
                        clusterID: try reader.text(length: .uint32), sealKind: "", rootKeyID: try reader.text(length: .uint32),
                        sealedRootKey: [], keys: try reader.keys())
                )
            }
        } catch { throw .notAuthentic }
        file.seal(root, underInitial: seal)
        // Opens every key, so that no file is written that does not.
        let keyring = try Keyring(file, rootKey: root)
        try PrivateFile.write(file.encode().span.bytes, to: path)
        return keyring
    }
}
