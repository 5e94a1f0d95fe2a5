internal import ByteCodec
internal import Crypto
internal import Files

/// Adds and removes the keys of a term. Each change is written to the node's keyring file at `path` before it takes
/// effect.
extension Keyring {
    /// Generates a new root key and the keys for `term`. Does nothing unless `term` is newer than all existing terms.
    package func generateKeys(term: UInt32, at path: String) throws(KeyringError) {
        try updateFile(at: path) { file, root throws(KeyringError) in
            guard term > terms.upperBound else { return }
            let id = Self.randomIdentifier()
            root = .random(count: AESGCM.keyByteCount)
            let wrapped = try keys.adding(term: term, under: WrappingKey(root: root, id: id, clusterID: clusterID))
            file = file.replacing(root: root, rootKeyID: id, keys: wrapped)
        }
    }

    /// Exports all keys for a member that does not have the newest: `root key | root key id | keys`. Send only over a
    /// link whose peer is authenticated.
    ///
    /// The root key is wrapped under the current domain key. This does not protect it from an attacker who has stolen
    /// the old keys; the link must do that. But link buffers are not wiped, and the wrapping makes their leftovers
    /// useless once the old keys are destroyed.
    package func exportForMember() -> [UInt8] {
        let keys = keys
        let root = keys.rootKey
        var bytes: [UInt8] = []
        bytes.write(
            field: MessageWrap.seal(
                root.bytes, under: currentGeneration.domainKey.wrappingKey, clusterID: clusterID, purpose: .newKeys
            ) {
                _ in
            })
        bytes.write(keys.file.rootKeyID)
        bytes.write(keys.file.keys)
        return bytes
    }

    /// Imports the output of ``exportForMember()``. Does nothing if this keyring already has `term` or a later one.
    ///
    /// - Throws: ``KeyringError/notAuthentic`` unless the export's newest term is `term` and it contains the keys
    ///   currently in use here.
    package func importKeys(_ exported: [UInt8], term: UInt32, at path: String) throws(KeyringError) {
        let parts = try? ByteReader.decode(exported.span.bytes) { reader throws(DecodingFailure) in
            (root: try reader.field(), id: try reader.text(), keys: try reader.keys())
        }
        guard let (wrappedRoot, id, wrapped) = parts else { throw .notAuthentic }
        try updateFile(at: path) { file, root throws(KeyringError) in
            guard term > terms.upperBound else { return }
            root = try MessageWrap.open(
                wrappedRoot.span.bytes, clusterID: clusterID, purpose: .newKeys, findKey: domainKey(named:)
            ) { _ in }
            let keysInUse = file.keys.filter {
                KeyFamily.term(of: $0.reference) == currentTerm && KeyFamily.domain.term(of: $0.reference) == nil
            }
            file = file.replacing(root: root, rootKeyID: id, keys: wrapped)
            guard keysInUse.allSatisfy(wrapped.contains), try KeySet(file, root: root).terms.upperBound == term else {
                throw .notAuthentic
            }
        }
    }

    /// Destroys the keys of all earlier terms, including copies in temporary files.
    package func destroyKeys(before term: UInt32, at path: String) throws(KeyringError) {
        try updateFile(at: path) { file, _ throws(KeyringError) in
            do throws(FileFailure) { try DurableFile.removeTemporaryFiles(of: path) } catch { throw .file("\(error)") }
            file.keys.removeAll { KeyFamily.term(of: $0.reference) ?? term < term }
        }
    }
}
