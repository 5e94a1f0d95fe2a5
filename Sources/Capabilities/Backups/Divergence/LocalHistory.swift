internal import Keyring
internal import Node
internal import Seals
internal import State

/// The state and log of one node, running or stopped, with which a backup is compared.
struct LocalHistory: Sendable {
    let store: StateStore
    let settings: BackupSettings
    /// Nil for a stopped node, whose state may also be behind its log.
    let member: ClusterMember?

    /// Returns the first of these entries, or none if the log no longer has them.
    func committedEntries(_ indexes: ClosedRange<UInt64>) async -> [Applier.Entry] {
        await member?.node.committedEntries(indexes, byteCountMax: 256 << 10) ?? []
    }

    func sealKey(opening keyrings: [SealedKeyring]) async -> SealKey? {
        await SealKeyProvider(keyFile: settings.sealKeyFile, clusterID: store.keyring.clusterID).key(
            among: store.keyring.seals, opening: keyrings)
    }
}

extension SharedSnapshots {
    var history: LocalHistory { LocalHistory(store: store, settings: settings, member: member) }
}
