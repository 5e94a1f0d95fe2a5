internal import ClusterIdentity
internal import CommandLine
internal import Glibc
internal import Keyring
internal import LMDB
internal import Node
internal import Operator
internal import Seals
internal import State
internal import Telemetry

/// The unsealed input of a restore: a snapshot or, for a salvage, also the data directory of a stopped node.
struct RestoreSource {
    private enum SourceData {
        /// The ``LocalSnapshot`` keeps a downloaded file alive.
        case snapshot(Backup, LocalSnapshot)
        case directory(DataDirectory)
    }

    let keyring: Keyring
    let sealKey: SealKey
    let region: String
    /// The result of verifying the snapshot; nil for a salvage.
    let report: SnapshotReport?
    private let sourceData: SourceData

    /// - Parameter target: The new data directory.
    init(
        _ arguments: SnapshotArguments, isSalvage: Bool, _ seal: SealOptions, sealKeyFile: String,
        beside target: String, _ schema: Schema
    )
        async throws
    {
        let directory = DataDirectory(path: arguments.file)
        if directory.hasNode {
            guard isSalvage else {
                throw CommandFailure(
                    description: "'\(directory.path)' is a node's data directory; to read that, add --salvage")
            }
            try directory.lock()
            sealKey = try await seal.key(for: [try SealedKeyring(path: directory.keyringFile)], keyFile: sealKeyFile)
            keyring = try Keyring.open(path: directory.keyringFile, seal: sealKey)
            region = try directory.region()
            report = nil
            sourceData = .directory(directory)
            return
        }
        if isSalvage, directory.path.hasSuffix("data.mdb") || access(directory.path + "/data.mdb", F_OK) == 0 {
            throw CommandFailure(
                description:
                    "'\(directory.path)' is only the state of a node; give its whole data directory, which has the keys"
            )
        }
        let snapshot = try await arguments.source.fetch(into: Self.downloadDirectory(beside: target))
        let backup: Backup
        if isSalvage {
            (backup, sealKey) = try await snapshot.opened(by: seal, sealKeyFile: sealKeyFile)
            region = try Salvage.scope(of: backup).region
            report = nil
        } else {
            let verified = try await snapshot.verified(by: seal, sealKeyFile: sealKeyFile, schema: schema)
            backup = verified.backup
            sealKey = verified.key
            region = verified.report.region
            report = verified.report
        }
        keyring = backup.keyring
        sourceData = .snapshot(backup, snapshot)
    }

    /// Returns the directory for a download: the data directory if it exists, otherwise its parent.
    private static func downloadDirectory(beside directory: String) -> String {
        guard access(directory, F_OK) != 0 else { return directory }
        return (directory.hasPrefix("/") ? "/" : "./")
            + directory.split(separator: "/").dropLast().joined(separator: "/")
    }

    /// Loads the state into an empty store.
    ///
    /// - Returns: The losses of a salvage; nil for a normal restore.
    func load(_ store: StateStore) throws -> [Salvage.Loss]? {
        if report != nil, case .snapshot(let backup, _) = sourceData {
            try store.install(backup)
            return nil
        }
        let salvage = Salvage(into: store)
        switch sourceData {
        case .snapshot(let backup, _): try salvage.read(backup)
        case .directory(let directory):
            try salvage.read(stateDirectory: directory.stateDirectory)
            do {
                let node = try NodeIdentity.read(from: directory.identityFile, keyring: keyring).node
                try salvage.replayLog(try directory.nodeSettings(keyring: keyring, node: node))
            } catch {
                salvage.reportLoss("the latest writes", "may be lost, because the log cannot be read: \(error)")
            }
        }
        try salvage.finish()
        if try store.clusterRecord() == nil {
            let authority = try ClusterAuthority.make(keyring: keyring, now: WallClock.seconds)
            try salvage.replaceAuthority(pem: authority.authorityPEM, sealedKey: authority.sealedKey, at: WallClock.now)
        }
        // Validate the rows now, because the new cluster's checksums will cover them as they are.
        try store.checkRows()
        return salvage.losses
    }
}
