/// The root key encrypted under one node's seals, as stored in that node's keyring file. Unusable without a seal key.
package struct RootSeal: Hashable, Codable, Sendable {
    /// The type of seal that wraps the root key. For the values, see ``KeyringFile``.
    package var kind: String
    package var wrappedKey: [UInt8]

    package init(kind: String, wrappedKey: [UInt8]) {
        self.kind = kind
        self.wrappedKey = wrappedKey
    }
}

extension Keyring {
    /// The sealed root key of the node whose file was opened.
    package var rootSeal: RootSeal { RootSeal(kind: file.sealKind, wrappedKey: file.sealedRootKey) }

    /// Encrypts the root key under the given seals.
    package func rootSeal(under seals: [Seal]) -> RootSeal {
        let keys = keys
        var file = keys.file
        file.seal(keys.rootKey, under: seals)
        return RootSeal(kind: file.sealKind, wrappedKey: file.sealedRootKey)
    }

    /// Returns false if `seal` holds a different root key. The single-seal format cannot be checked without its key, so
    /// it always passes.
    package func matchesRootKey(_ seal: RootSeal) -> Bool {
        seal.kind != SealSlots.kind || (try? SealedKeyring(encoded(under: seal), from: "").open(root: rootKey)) != nil
    }

    /// Returns the keyring file for another node of the cluster. All nodes have the same keys; only the seal differs.
    package func encoded(under seal: RootSeal) -> [UInt8] {
        var file = file
        file.sealKind = seal.kind
        file.sealedRootKey = seal.wrappedKey
        return file.encode()
    }
}
