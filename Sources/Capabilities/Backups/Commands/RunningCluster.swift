internal import CommandLine
internal import Files
internal import Glibc
internal import Keyring
internal import Operator
internal import Seals
internal import State

/// The local node and its keys, as `undo` and `restore-secret` use them to open earlier states and to write.
struct RunningCluster {
    let client: AdminClient
    let keyFile: String
    let keyring: Keyring
    private let seal: SealOptions
    private let schema: Schema

    /// Where temporary files go, and the space that they must leave free.
    var reserve: (directory: String, byteCount: Int) { (client.directory.path, NodeData.reserveFreeByteCountDefault) }

    init(_ node: LocalNodeOptions, seal: SealOptions, schema: Schema) throws {
        client = AdminClient(directory: try DataDirectory(flag: node.dataDir))
        keyFile = try client.directory.sealKeyFile(flag: seal.sealKeyFile)
        keyring = try client.keyring(keyFile: keyFile)
        self.seal = seal
        self.schema = schema
    }

    /// - Parameter undoSince: The time that an undo returns to, for the audit trail.
    func writer(undoSince: Timestamp? = nil) throws -> RestoreWriter {
        let status = try client.status().status
        // A copy, since a scratch store may have activated another term.
        let keyring = keyring.copy()
        // During a rotation the keyring has two sets of keys, and only the node knows which is in use.
        if keyring.terms.count > 1 { keyring.activate(term: status.keys.term) }
        return RestoreWriter(client: client, keyring: keyring, schema: schema, undoSince: undoSince)
    }

    func scratchStore(from backup: Backup) throws -> StateStore {
        let progress = ProgressLine("Reading the snapshot")
        defer { progress.end() }
        return try StateStore.scratch(backup, in: reserve.directory, keepingFree: reserve.byteCount, schema: schema)
            .store
    }

    /// Copies the cluster's current state into a scratch store.
    func currentState() throws -> StateStore {
        let file = try UnlinkedFile(in: reserve.directory)
        let descriptor = open(file.path, O_WRONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw FileFailure(operation: .write, path: reserve.directory, errno: errno) }
        defer { withExtendedLifetime(file) { _ = close(descriptor) } }
        let progress = ProgressLine("Copying the cluster's state")
        defer { progress.end() }
        let response = try client.beginRequest(SnapshotRequest(isLocal: false))
        _ = try Backup.send(snapshot: response.descriptor, to: descriptor, keyring: keyring, seals: [], schema: schema)
        progress.end()
        return try scratchStore(from: try Backup(path: file.path, keyring: keyring))
    }

    /// Loads a scheduled snapshot into a scratch store, and applies the changes up to `point`.
    func replay(_ start: (catalog: BackupCatalog, name: String, series: BackupSeries), to point: RestorePoint)
        async throws
        -> (replay: BackupReplay, store: StateStore)
    {
        let replay = try await openSnapshot(start.name, of: start.series, in: start.catalog.reader)
        let store = try scratchStore(from: replay.backup)
        let progress = ProgressLine("Replaying changes")
        defer { progress.end() }
        try await replay.advance(store, to: point, keepingFree: reserve) {
            progress.update("Replaying changes", done: $0, of: $1)
        }
        progress.end()
        await replay.warnOfClocks(at: point, schema: schema)
        return (replay, store)
    }

    /// Opens the snapshot with the given seal, with one of this node's seals, or else with the cluster's current keys.
    private func openSnapshot(_ name: String, of series: BackupSeries, in reader: any BackupReader) async throws
        -> BackupReplay
    {
        let progress = ProgressLine("Downloading the snapshot")
        defer { progress.end() }
        var sealedKeyrings: [SealedKeyring] = []
        do {
            return try await BackupReplay(snapshot: name, of: series, in: reader, clusterKeys: keyring) {
                // The seal may need a prompt.
                progress.end()
                sealedKeyrings = $0
                if seal.isKeyFileOverridden { return try await seal.key(for: $0, keyFile: keyFile) }
                return await SealKeyProvider(keyFile: keyFile, clusterID: keyring.clusterID).key(
                    among: keyring.seals, opening: $0)
            }
        } catch KeyringError.wrongSeal {
            throw CommandFailure(
                wrongSeal: seal, sealKeyFile: keyFile, for: sealedKeyrings, at: reader.address(of: name))
        }
    }
}
