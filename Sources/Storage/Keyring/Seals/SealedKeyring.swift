internal import ByteCodec
package import Crypto

/// A keyring file that has been parsed but not decrypted. Its contents are not authenticated yet.
package struct SealedKeyring: Sendable {
    private let file: KeyringFile
    private let slots: SealSlots?

    /// - Throws: ``KeyringError/file(_:)`` for a missing, foreign or damaged file.
    package init(path: String) throws(KeyringError) {
        try self.init(try PrivateFile.read(path).withUnsafeBytes { [UInt8]($0) }, from: path)
    }

    /// Parses the bytes of a keyring file. `path` is used in error messages.
    package init(_ bytes: [UInt8], from path: String) throws(KeyringError) {
        let unknownFormatError = KeyringError.file(
            "'\(path)' is not a keyring of this version of conclave; if it is damaged, use another copy or another node"
        )
        guard let file = KeyringFile(decoding: bytes) else { throw unknownFormatError }
        var slots: SealSlots?
        if file.sealKind == SealSlots.kind {
            let encoded = file.sealedRootKey
            slots = try? ByteReader.decode(encoded.span.bytes) { reader throws(DecodingFailure) in
                try SealSlots(&reader)
            }
        }
        guard slots != nil || file.sealKind == SealLabel.initial.kind else { throw unknownFormatError }
        self.file = file
        self.slots = slots
    }

    package var clusterID: String { file.clusterID }
    package var labels: [SealLabel] { slots?.slots.map(\.label) ?? [.initial] }

    package func hasRootKey(of keyring: Keyring) -> Bool { file.rootKeyID == keyring.file.rootKeyID }

    /// - Throws: ``KeyringError/wrongSeal`` unless the key belongs to one of the file's seals;
    ///   ``KeyringError/notAuthentic`` for an altered file.
    package func open(with key: SealKey) throws(KeyringError) -> Keyring {
        if let slots { return try open(root: try slots.decryptRootKey(with: key, context: file.sealContext)) }
        var file = file
        file.seals = [Seal(.initial, recipient: key.recipient)]
        return try Keyring(file, rootKey: try key.unwrap(file.sealedRootKey, context: file.sealContext))
    }

    /// Opens a file in the multi-seal format with ``Keyring/rootKeyForOperator``.
    package func open(root: SecretBytes) throws(KeyringError) -> Keyring {
        guard let slots else { throw .wrongSeal }
        var file = file
        file.seals = try slots.seals(root: root)
        return try Keyring(file, rootKey: root)
    }
}
