import Files
import Keyring
import LMDB

/// Writes snapshots of the whole state, for followers that lag too far and for backups.
extension StateStore {
    /// Writes a snapshot of the last commit to a new file, replacing any existing file of that name.
    ///
    /// Callable from any thread; writers and other readers continue. One read transaction stays open throughout, so
    /// pages freed meanwhile are not reused: the data file grows under writes, and resizing the memory map has to wait.
    ///
    /// - Parameter path: The file appears there once the snapshot is complete and durable. An error leaves nothing new
    ///   behind.
    /// - Parameter isCancelled: Polled about once per MiB.
    /// - Parameter attachment: Given the snapshot's origin, returns bytes for the snapshot's reader, at most
    ///   ``StateLimits/snapshotAttachmentBytesMax``.
    /// - Throws: ``SnapshotError``, `LMDBError`, ``StoreError``, or an error from `attachment`.
    @discardableResult
    package func writeSnapshot(
        to path: String, isCancelled: @escaping () -> Bool = { false }, attachment: (SnapshotOrigin) throws -> [UInt8]
    ) throws -> SnapshotSummary {
        try writeSnapshotReportingDamage(isCancelled: isCancelled, attachment: attachment) { () throws(FileFailure) in
            try SnapshotOutput(path: path)
        }
    }

    /// Like ``writeSnapshot(to:isCancelled:attachment:)``, but passes the snapshot to `send` in chunks, in order, on
    /// this thread. The read transaction stays open for as long as `send` takes.
    @discardableResult
    package func sendSnapshot(isCancelled: @escaping () -> Bool, to send: @escaping ([UInt8]) -> Void) throws
        -> SnapshotSummary
    {
        try writeSnapshotReportingDamage(isCancelled: isCancelled, attachment: { _ in [] }) { SnapshotStream(send) }
    }

    private func writeSnapshotReportingDamage(
        isCancelled: @escaping () -> Bool, attachment: (SnapshotOrigin) throws -> [UInt8],
        to destination: () throws(FileFailure) -> any SnapshotDestination
    ) throws -> SnapshotSummary {
        do {
            return try writeVerifiedSnapshot(isCancelled: isCancelled, attachment: attachment, to: destination)
        } catch {
            guard let damage = StateDamage(error) else { throw error }
            suspectDamage()
            throw damage
        }
    }

    /// Checks each table against its checksum while reading it. A snapshot that fails the check gets no trailer, so no
    /// reader accepts it.
    private func writeVerifiedSnapshot(
        isCancelled: @escaping () -> Bool, attachment: (SnapshotOrigin) throws -> [UInt8],
        to destination: () throws(FileFailure) -> any SnapshotDestination
    ) throws -> SnapshotSummary {
        try environment.readFile { reader, txn in
            let position = try position(in: txn).snapshotPosition
            let attachmentBytes = try attachment(
                SnapshotOrigin(position: position, membership: try membership(in: txn)))
            let output: any SnapshotDestination
            do throws(FileFailure) { output = try destination() } catch { throw SnapshotError.file(error) }
            let level = try level(in: txn)
            let tables = try tablesInSnapshot(at: level, in: txn)
            let writer = try SnapshotWriter(
                to: output, keyring: keyring, scope: scope, position: position, level: level,
                tables: tables.map(\.name), attachment: attachmentBytes,
                isCancelled: isCancelled)
            guard reader.hasChecksums else { throw StateDamage(cause: "its checksums are missing or outdated") }
            for (number, table) in tables.enumerated() {
                try reader.forEachRow(of: table.name) { key, value in
                    try writer.add(table: number, key: key, value: value)
                }
            }
            // Verifies the omitted tables too, since a damaged table may only appear to be empty.
            for table in self.tables.all where !tables.contains(where: { $0 === table }) {
                try reader.forEachRow(of: table.name) { _, _ in throw StoreError.corrupted(table: table.name) }
            }
            return try writer.finish()
        }
    }

    /// Returns the tables that have rows. At the level of release 0.1, returns all tables of that release, since it
    /// expects them in a snapshot.
    private func tablesInSnapshot(at level: FeatureLevel, in txn: borrowing ReadTransaction) throws -> [StateTable] {
        var nonEmptyTables: [StateTable] = []
        for table in tables.all where try !table.raw.isEmpty(in: txn) { nonEmptyTables.append(table) }
        guard level == .v0_1 else { return nonEmptyTables }
        precondition(
            nonEmptyTables.allSatisfy { SnapshotFormat.tablesOfFirst.contains($0.name) },
            "a table has rows only from its level on")
        return SnapshotFormat.tablesOfFirst.compactMap { table(named: $0) }
    }

    func table(named name: String) -> StateTable? { tables.all.first { $0.name == name } }

    /// ``SnapshotFile/verify(_:keyring:schema:)`` with the keys and the schema of this state.
    package func verify(snapshot path: String) throws(SnapshotError) -> SnapshotSummary {
        try SnapshotFile.verify(path, keyring: keyring, schema: schema)
    }

    func checkScope(_ snapshotScope: ARNScope) throws(SnapshotError) {
        guard snapshotScope.partition == scope.partition else {
            throw .foreign(what: "partition", found: snapshotScope.partition, expected: scope.partition)
        }
        guard snapshotScope.region == scope.region else {
            throw .foreign(what: "region", found: snapshotScope.region, expected: scope.region)
        }
    }
}

extension MachinePosition {
    var snapshotPosition: SnapshotPosition {
        SnapshotPosition(appliedIndex: appliedIndex, appliedTerm: appliedTerm, stateHash: stateHash)
    }
}
