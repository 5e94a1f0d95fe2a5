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

/// The unsealed input of a restore: a snapshot with or without its changes or, for a salvage, also the data directory of a stopped node.
struct RestoreSource {
    private enum SourceData {
        /// The ``LocalSnapshot`` keeps a downloaded file alive.
        case snapshot(Backup, LocalSnapshot)
        case replay(BackupReplay, RestorePoint)
        case directory(DataDirectory)
    }

    let keyring: Keyring
    let sealKey: SealKey
    let region: String
    /// The result of verifying the snapshot; nil for a salvage.
    let report: SnapshotReport?
    /// What follows the restored time; nil unless a time was given.
    private(set) var laterChanges: ChangesAfterRestorePoint?
    private let sourceData: SourceData
    /// The catalog and the snapshot that it has chosen; nil if the operator has named the source.
    private var choice: (catalog: BackupCatalog, snapshot: String)?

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
                throw CommandFailure("'\(directory.path)' is a node's data directory; to read that, add --salvage")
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
                "'\(directory.path)' is only the state of a node; give its whole data directory, which has the keys")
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
        choice = snapshot.chosenFrom.map { ($0, String(snapshot.address.split(separator: "/").last ?? "")) }
    }

    /// Opens the snapshot from which the shipped changes lead to `point`.
    init(
        _ arguments: SnapshotArguments, at point: RestorePoint, _ seal: SealOptions, sealKeyFile: String,
        beside target: String, _ schema: Schema
    ) async throws {
        let (catalog, name, series) = try await arguments.source.findSnapshot(
            for: point, into: Self.downloadDirectory(beside: target))
        var point = point
        // The time in a snapshot's name lies just before the state that the snapshot holds.
        if case .time(let time) = point, time == SnapshotName.savedAt(name), let base = series.base(of: name) {
            point = .time(max(time, base.time))
        }
        if series.segments.isEmpty, series.bases.isEmpty {
            FileHandles.warn(
                "'\(catalog.reader.address)' has no shipped changes, so only a snapshot is restored. "
                    + "A copy of a backup needs the folder 'changes' too.")
        }
        var sealedKeyrings: [SealedKeyring] = []
        var givenKey: SealKey?
        let replay: BackupReplay
        do {
            let progress = ProgressLine("Downloading the snapshot")
            defer { progress.end() }
            replay = try await BackupReplay(snapshot: name, of: series, in: catalog.reader) {
                // The seal may need a prompt.
                progress.end()
                sealedKeyrings = $0
                givenKey = try await seal.key(for: $0, keyFile: sealKeyFile)
                return givenKey
            }
        } catch KeyringError.wrongSeal {
            throw CommandFailure(
                wrongSeal: seal, sealKeyFile: sealKeyFile, for: sealedKeyrings, at: catalog.reader.address(of: name))
        }
        guard let givenKey else { preconditionFailure("the replay has asked for the seal") }
        let report = try replay.snapshot.verify(replay.backup, schema: schema)
        keyring = replay.backup.keyring
        sealKey = givenKey
        region = report.region
        self.report = report
        sourceData = .replay(replay, point)
        if !arguments.file.hasSuffix(name) { choice = (catalog, name) }
        if case .time(let time) = point {
            laterChanges = ChangesAfterRestorePoint(
                catalog: catalog, series: series, restoredSnapshot: name, restoredTime: time, sealKey: givenKey)
        }
    }

    /// Returns the directory for a download: the data directory if it exists, otherwise its parent.
    private static func downloadDirectory(beside directory: String) -> String {
        guard access(directory, F_OK) != 0 else { return directory }
        return (directory.hasPrefix("/") ? "/" : "./")
            + directory.split(separator: "/").dropLast().joined(separator: "/")
    }

    /// Loads the state into an empty store.
    ///
    /// - Returns: The losses of a salvage, and where it leaves its original's history; nil for a normal restore.
    func load(_ store: StateStore) throws -> (losses: [Salvage.Loss], fork: RecoveryRecord.Fork)? {
        let salvage = Salvage(into: store)
        var committedIndex: UInt64?
        switch sourceData {
        case .replay(let replay, _):
            try store.install(replay.backup)
            return nil
        case .snapshot(let backup, _) where report != nil:
            try store.install(backup)
            return nil
        case .snapshot(let backup, _): try salvage.read(backup)
        case .directory(let directory):
            try salvage.read(stateDirectory: directory.stateDirectory)
            committedIndex = try store.committedIndex()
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
        let last = try store.committedPosition()
        let fork = RecoveryRecord.Fork(
            timeline: try store.timeline().id, committedIndex: committedIndex ?? last.index, lastIndex: last.index,
            lastTerm: last.term)
        return (salvage.losses, fork)
    }

    /// Applies the shipped changes to the loaded state.
    ///
    /// - Returns: The time that the state has reached; nil if the restore is of a snapshot alone.
    func replayChanges(in store: StateStore, progress: ProgressLine) async throws -> Timestamp? {
        let time = try await replay(in: store, progress: progress)
        if let choice {
            try choice.catalog.authenticateChoice(
                of: choice.snapshot, restored: try store.timeline(), isLatest: time != nil && laterChanges == nil)
        }
        return time
    }

    private func replay(in store: StateStore, progress: ProgressLine) async throws -> Timestamp? {
        guard case .replay(let replay, let point) = sourceData else { return nil }
        progress.update("Replaying changes")
        var nextLineAt = ContinuousClock.now + .seconds(10)
        do {
            let time = try await replay.advance(store, to: point) {
                progress.update("Replaying changes", done: $0, of: $1)
                // Without a terminal, as in a pod, a long restore prints lines instead.
                guard !progress.isEnabled, .now >= nextLineAt else { return }
                nextLineAt = .now + .seconds(10)
                FileHandles.printToStandardError("Replaying changes: \($0) of \($1)")
            }
            try store.environment.synchronize()
            try replay.dropUnusedKeys(of: store)
            return time
        } catch let interruption as BackupReplay.Interruption {
            let remedy =
                interruption.restorableUntil.map { "give --at \($0.rfc3339)" }
                ?? "restore the snapshot alone: give its address, \(replay.snapshot.address.shellQuoted), and no --at"
            throw CommandFailure("\(interruption); if you have no other copy of that file, \(remedy)")
        }
    }

    /// Warns if the restore may leave out changes that the operator expects.
    func warnOfLaterChanges(in source: SnapshotSource, schema: Schema) async {
        if case .replay(let replay, let point) = sourceData { await replay.warnOfClocks(at: point, schema: schema) }
        guard report != nil, case .snapshot(let backup, let snapshot) = sourceData else { return }
        await source.warnOfChanges(after: snapshot, backup, schema: schema)
    }
}
