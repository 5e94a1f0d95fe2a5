internal import CommandLine
internal import Keyring
internal import LMDB
internal import Node
internal import Seals
internal import State

/// The test restore.
extension SharedSnapshots {
    struct TestRestoreResult: Codable, Sendable {
        var file: String
        /// The counts of the snapshot.
        var secrets: Int
        var values: Int
        /// The number of log entries that were replayed onto the snapshot; nil if the cluster ships none.
        var entries: UInt64?
    }

    /// How long a drill waits for the leader to ship the changes from before its start.
    private static let shippingTimeout = Duration.seconds(15)

    /// Restores the newest snapshot into scratch space in this node's data directory, and checks that it is complete.
    /// Then replays the shipped changes, and compares the result with this node's state.
    func testRestore(_ backups: BackupRecord) async throws -> TestRestoreResult {
        try await requireSnapshotStore().retryingAfterThrottling { try await check(backups) }
        guard let name = newestSnapshotName(backups), let schedule = namingScheme(backups) else {
            let cause =
                switch (backups.schedule, backups.saveProgress.failure) {
                case (nil, _): "schedule snapshots with 'conclave operator snapshot schedule --every 6h'"
                case (_, let failure?): "the last try failed: \(failure.reason)"
                case (_, nil): "try again when the first one is saved"
                }
            throw CommandFailure("the cluster has saved no snapshot yet; \(cause)")
        }
        let snapshotStore = try requireSnapshotStore()
        let expected = backups.isShipping && store.isTrusted ? member.node.committedChecksum : nil
        var series = BackupSeries(schedule, names: [])
        if let expected {
            try await waitUntilShipped(expected.index)
            series = try await BackupSeries(schedule, in: snapshotStore) { bases in
                bases.last { schedule.fileName(at: $0.savedAt) == name }?.index ?? 0
            }
        }
        let address = snapshotStore.address(of: name)
        do {
            // Open it with a seal, as a real restore does. A node that joined later, or has only shares, falls back to
            // the cluster's keys.
            let replay = try await BackupReplay(
                snapshot: name, of: series, in: snapshotStore, clusterKeys: store.keyring, unseal: sealKey)
            let (counts, scratch) = try await drillSnapshot(of: replay)
            var result = TestRestoreResult(file: address, secrets: counts.secretCount, values: counts.valueCount)
            if let expected { result.entries = try await drillChanges(of: replay, in: scratch, expecting: expected) }
            return result
        } catch KeyringError.wrongSeal {
            throw CommandFailure("'\(address)' cannot be restored: no seal of this node opens its keys")
        } catch let error as SnapshotError {
            throw CommandFailure("'\(address)' cannot be restored: \(error)")
        }
    }

    /// Returns the key of one of this node's unattended seals that opens one of the keyrings.
    func sealKey(opening keyrings: [SealedKeyring]) async -> SealKey? { await history.sealKey(opening: keyrings) }

    /// Returns after a timeout too, since the replay names what is missing.
    private func waitUntilShipped(_ index: UInt64) async throws {
        await flush(through: index)
        let deadline = ContinuousClock.now + Self.shippingTimeout
        while .now < deadline, try await member.refreshView().leader?.backup?.restorableIndex ?? 0 < index {
            try await Task.sleep(for: .milliseconds(200))
        }
    }

    private func drillSnapshot(of replay: BackupReplay) async throws -> (DrillResult, StateStore) {
        do {
            return try await SharedDirectory.runSerially { [store, settings] in
                try replay.backup.drill(
                    in: settings.dataDirectory, keepingFree: settings.reserveFreeByteCount, schema: store.schema)
            }
        } catch let error as DrillFailure {
            throw DrillFailure(
                description: error.description.replacing(replay.snapshot.path, with: replay.snapshot.address))
        }
    }

    /// - Returns: The number of replayed entries.
    private func drillChanges(
        of replay: BackupReplay, in scratch: StateStore, expecting expected: (index: UInt64, checksum: UInt64)
    ) async throws -> UInt64 {
        let snapshotIndex = try scratch.committedIndex()
        try await replay.advance(
            scratch, toIndex: expected.index, keepingFree: (settings.dataDirectory, settings.reserveFreeByteCount))
        guard try scratch.committedIndex() == expected.index, scratch.environment.contentChecksum == expected.checksum
        else {
            throw DrillFailure(
                description:
                    "'\(replay.snapshot.address)' and the changes after it lead to another state than this node has at "
                    + "log entry \(expected.index); run 'conclave cluster verify'")
        }
        return expected.index - snapshotIndex
    }
}
