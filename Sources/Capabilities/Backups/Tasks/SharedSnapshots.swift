internal import CommandLine
internal import Keyring
internal import Logging
internal import Node
internal import Operator
internal import Seals
internal import State
internal import Synchronization

/// The scheduled snapshots, in the store that the nodes of a cluster share. Safe from any thread.
final class SharedSnapshots: Sendable {
    /// What a restore brought back that was made for a proof.
    struct Proof: Codable, Sendable {
        var file: String
        var secrets: Int
        var values: Int
    }

    /// The cluster stores a failure as text, in which other nodes recognize these words.
    static let noDirectory = "this node has no snapshot-directory"
    /// What a finding advises before its command, where a node lacks the setting.
    static let directoryAdvice =
        "Set snapshot-directory or snapshot-url to the same place on every node, and restart each node "
        + "(with the Helm chart, only set backups.s3.url or backups.existingClaim). Then: "

    let store: StateStore
    let settings: BackupSettings
    private let logger: Logger
    /// Why this node could not clean up when it last saved, and the time of that snapshot.
    private let pruningFailure = Mutex<(at: Timestamp, reason: String)?>(nil)

    init(store: StateStore, settings: BackupSettings, logger: Logger) { (self.store, self.settings, self.logger) = (store, settings, logger) }

    /// Nil before the first schedule.
    private func names(_ backups: BackupRecord) -> SnapshotName? {
        backups.scheduledAt.map { SnapshotName(cluster: store.keyring.clusterID, scheduledAt: $0) }
    }

    /// The name of the snapshot that the cluster saved last; nil before the first.
    private func newest(_ backups: BackupRecord) -> String? { backups.saves.doneAt.flatMap { names(backups)?.text(at: $0) } }

    private func place() throws -> any SnapshotStore {
        guard let place = settings.store else {
            throw CommandFailure(
                description: "\(Self.noDirectory) and no snapshot-url; name the same place in the configuration of every node, and restart it")
        }
        return place
    }

    /// Whether this node can take its turn, and sees what the others have saved.
    ///
    /// - Throws: ``CommandFailure``, which says why not.
    func check(_ backups: BackupRecord) async throws { if let missing = try await look(backups) { throw missing } }

    /// - Returns: What to say if the store answers, and lacks the newest snapshot.
    private func look(_ backups: BackupRecord) async throws -> CommandFailure? {
        let place = try place()
        guard let name = newest(backups) else {
            try await place.reach()
            return nil
        }
        if try await place.has(name) { return nil }
        return CommandFailure(description: "the newest snapshot is not here, '\(place.address(of: name))'; \(place.doubt)")
    }

    /// Saves the state as it is here, reads the snapshot back, and deletes those that are too many.
    func save(_ backups: BackupRecord, at time: Timestamp) async throws -> SnapshotReport {
        do {
            // A snapshot in the wrong place is better than none.
            if let missing = try await look(backups) { logger.warning("\(missing)") }
        } catch let unreadable as CommandFailure {
            // The last snapshot may be unreadable in a store that works, for example because its key is disabled.
            guard (try? await place().reach()) != nil else { throw unreadable }
            logger.warning("\(unreadable)")
        }
        guard let schedule = backups.schedule, let names = names(backups) else {
            throw CommandFailure(description: "the schedule of snapshots has ended")
        }
        let (place, name, count) = (try place(), names.text(at: time), Int(schedule.keptCount))
        // Only older ones: a node that has lost the leadership must not cut the upload of the next leader.
        let unfinished = await cleanUp { try await place.discardUnfinished(names.prefix) { names.isOwn($0) && $0 < name } }
        // Whoever keeps fewer from now on perhaps does so because the disk is full. What a failed try has left takes no good snapshot's place.
        if let last = newest(backups) { _ = await cleanUp { try await deleteOld(names, in: place, keeping: count, upTo: min(last, name)) } }
        try Task.checkCancellation()
        let summary = try await place.save(name) { [store, settings] path in
            try store.saveBackup(
                to: path, through: DataDirectory(path: settings.dataDirectory).snapshotDirectory,
                seal: store.keyring.seals.map(\.label) == [.first] ? try SealKey(keyFile: settings.sealKeyFile) : nil,
                sparing: settings.reserveFreeByteCount)
        }
        let old = await cleanUp { try await deleteOld(names, in: place, keeping: count, upTo: name) }
        pruningFailure.withLock { $0 = (old ?? unfinished).map { (time, $0) } }
        return SnapshotReport(summary, file: place.address(of: name))
    }

    private func deleteOld(_ names: SnapshotName, in place: any SnapshotStore, keeping count: Int, upTo newest: String) async throws {
        var failures: [CommandFailure] = []
        let deadline = ContinuousClock.now + .seconds(10)
        for name in names.obsolete(of: try await place.list(names.prefix).map(\.name), keeping: count, upTo: newest) {
            do {
                try await place.delete(name)
                logger.info("deleted an old snapshot", metadata: ["file": "\(place.address(of: name))"])
            } catch let failure as CommandFailure {
                // One snapshot that cannot be deleted must not keep the others, but a store that refuses all, or hangs, must not delay the save.
                failures.append(failure)
                if failures.count == 10 || .now > deadline { break }
            }
        }
        if let first = failures.first { throw first }
    }

    /// - Returns: Why the work failed, which is no reason not to save.
    private func cleanUp(_ work: () async throws -> Void) async -> String? {
        do {
            try await work()
            return nil
        } catch {
            if !Task.isCancelled { logger.warning("old snapshots cannot be deleted", metadata: ["error": "\(error)"]) }
            return "\(error)"
        }
    }

    /// Only on the node that saved the newest snapshot.
    func pruningFindings(_ backups: BackupRecord) -> [Finding] {
        guard let schedule = backups.schedule, let (time, reason) = pruningFailure.withLock({ $0 }), time == backups.saves.doneAt else { return [] }
        return [
            Finding(
                "backup-not-pruned", .warning, text: "Old snapshots or unfinished uploads pile up: \(reason).",
                advice: "Fix the cause. The leader retries with each snapshot, every \(Duration.text(Int64(schedule.intervalSeconds))).")
        ]
    }

    /// Restores the newest beside this node's data, and looks whether all is there.
    func prove(_ backups: BackupRecord) async throws -> Proof {
        try await check(backups)
        guard let name = newest(backups) else {
            let cause =
                switch (backups.schedule, backups.saves.failure) {
                case (nil, _): "schedule snapshots with 'conclave operator snapshot schedule --every 6h'"
                case (_, let failure?): "the last try failed: \(failure.reason)"
                case (_, nil): "try again when the first one is saved"
                }
            throw CommandFailure(description: "the cluster has saved no snapshot yet; \(cause)")
        }
        let snapshot = try await place().fetch(name)
        do {
            let sealed = try await SharedDirectory.work { try Backup.keyrings(path: snapshot.path) }
            let key = await SealKeys(keyFile: settings.sealKeyFile, clusterID: store.keyring.clusterID).key(
                among: store.keyring.seals, opening: sealed)
            return try await SharedDirectory.work { [store, settings] in
                // As a restore does. A node that joined later, or has only shares, takes the cluster's keys.
                let backup = try Backup(path: snapshot.path, seal: key, else: store.keyring)
                let result = try backup.drill(in: settings.dataDirectory, sparing: settings.reserveFreeByteCount, schema: store.schema)
                return Proof(file: snapshot.address, secrets: result.secrets, values: result.values)
            }
        } catch let error as SnapshotError {
            throw CommandFailure(description: "'\(snapshot.address)' cannot be restored: \(error)")
        } catch let error as DrillFailure {
            throw DrillFailure(description: error.description.replacing(snapshot.path, with: snapshot.address))
        }
    }
}
