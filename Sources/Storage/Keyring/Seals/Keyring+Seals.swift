package import Crypto

extension Keyring {
    /// The seals that protect this node's keyring file.
    package var seals: [Seal] { file.seals }

    /// The root key, for commands that run on the node's machine; see ``SealedKeyring/open(root:)``.
    package var rootKeyForOperator: SecretBytes { rootKey }

    /// Rewrites the file with a new list of seals.
    ///
    /// - Throws: ``KeyringError/file(_:)`` if the file cannot be written or no seal would remain. Nothing is changed in
    ///   that case.
    package func changeSeals(at path: String, _ transform: ([Seal]) -> [Seal]) throws(KeyringError) {
        try updateFile(at: path) { file, root throws(KeyringError) in
            let seals = transform(file.seals)
            guard !seals.isEmpty else { throw .file("'\(path)' keeps its last seal; add another one") }
            file.seal(root, under: seals)
        }
    }

    /// Writes the keyring file of a node restored from a snapshot. Keeps the shared seals and, of the old per-node
    /// seals, only the one that opened the keyring.
    ///
    /// - Parameter isInitialSeal: Whether `key` comes from the new node's `seal-key-file`. If so, a new `.initial` seal
    ///   for it replaces all old per-node seals.
    package func write(to path: String, restoredWith key: SealKey, isInitialSeal: Bool) throws(KeyringError) {
        guard file.sealKind == SealSlots.kind else { return try write(to: path) }
        let openingSeal =
            isInitialSeal
            ? Seal(.initial, recipient: key.recipient)
            : seals.first { $0.recipient == key.recipient && !$0.label.isShared }
        try changeSeals(at: path) { seals in (openingSeal.map { [$0] } ?? []) + seals.filter(\.label.isShared) }
    }

    /// Writes the keyring file of a restored node that has a seal key of its own, in place of all old per-node seals.
    package func write(to path: String, restoredUnder key: SealKey) throws(KeyringError) {
        try changeSeals(at: path) { [Seal(.initial, recipient: key.recipient)] + $0.filter(\.label.isShared) }
    }
}
