import Files
import Keyring
import LMDB

/// Images of the whole state: for followers that are too far behind, and for backups.
extension StateStore {
    /// Writes an image of the last commit to a new file, replacing an older file of that name.
    ///
    /// Any thread; writers and other readers go on. One read transaction lasts as long as this does: pages that are freed meanwhile
    /// are not used again, so the data file grows under writes, and a growth of the memory map waits.
    ///
    /// - Parameters:
    ///   - path: Appears when the image is whole and durable. After an error nothing new is there.
    ///   - isCancelled: Asked about once per MiB.
    ///   - attachment: Bytes for whoever reads the image, at most ``Limits/snapshotAttachmentBytesMax``, made from where the image
    ///     stands.
    /// - Throws: ``SnapshotError``, `LMDBError`, ``StoreError``, or what `attachment` throws.
    @discardableResult
    package func writeSnapshot(
        to path: String, isCancelled: @escaping () -> Bool = { false }, attachment: (SnapshotOrigin) throws -> [UInt8]
    ) throws -> SnapshotSummary {
        try writeImage(isCancelled: isCancelled, attachment: attachment) { () throws(FileFailure) in try SnapshotOutput(path: path) }
    }

    /// Hands an image of the last commit to `send`, piece by piece, in order, on this thread; otherwise as
    /// ``writeSnapshot(to:isCancelled:attachment:)``, which reads the state no longer than `send` takes.
    @discardableResult
    package func sendSnapshot(isCancelled: @escaping () -> Bool, to send: @escaping ([UInt8]) -> Void) throws -> SnapshotSummary {
        try writeImage(isCancelled: isCancelled, attachment: { _ in [] }) { SnapshotStream(send) }
    }

    private func writeImage(
        isCancelled: @escaping () -> Bool, attachment: (SnapshotOrigin) throws -> [UInt8],
        to destination: () throws(FileFailure) -> any SnapshotDestination
    ) throws -> SnapshotSummary {
        do {
            return try writeVerifiedImage(isCancelled: isCancelled, attachment: attachment, to: destination)
        } catch {
            guard let damage = StateDamage(error) else { throw error }
            suspectDamage()
            throw damage
        }
    }

    /// Each table is compared with its checksum as it is read. An image that fails gets no trailer, so nobody accepts it.
    private func writeVerifiedImage(
        isCancelled: @escaping () -> Bool, attachment: (SnapshotOrigin) throws -> [UInt8],
        to destination: () throws(FileFailure) -> any SnapshotDestination
    ) throws -> SnapshotSummary {
        try environment.readFile { reader, txn in
            let position = try position(in: txn).snapshotPosition
            let bytes = try attachment(SnapshotOrigin(position: position, membership: try membership(in: txn)))
            let output: any SnapshotDestination
            do throws(FileFailure) { output = try destination() } catch { throw SnapshotError.file(error) }
            let level = try level(in: txn)
            let tables = try tablesInImage(at: level, in: txn)
            let writer = try SnapshotWriter(
                to: output, keyring: keyring, scope: scope, position: position, level: level, tables: tables.map(\.name), attachment: bytes,
                isCancelled: isCancelled)
            guard reader.hasChecksums else { throw StateDamage(cause: "its checksums are missing or outdated") }
            for (number, table) in tables.enumerated() {
                try reader.forEachRow(of: table.name) { key, value in try writer.add(table: number, key: key, value: value) }
            }
            // A table may only seem to be empty.
            for table in self.tables.all where !tables.contains(where: { $0 === table }) {
                try reader.forEachRow(of: table.name) { _, _ in throw StoreError.corrupted(table: table.name) }
            }
            return try writer.finish()
        }
    }

    /// Those with rows; at the level of release 0.1 all of that release, as it reads images.
    private func tablesInImage(at level: FeatureLevel, in txn: borrowing ReadTransaction) throws -> [StateTable] {
        var filled: [StateTable] = []
        for table in tables.all where try !table.raw.isEmpty(in: txn) { filled.append(table) }
        guard level == .v0_1 else { return filled }
        precondition(filled.allSatisfy { SnapshotFormat.tablesOfFirst.contains($0.name) }, "a table has rows only from its level on")
        return SnapshotFormat.tablesOfFirst.compactMap { table(named: $0) }
    }

    private func table(named name: String) -> StateTable? { tables.all.first { $0.name == name } }

    /// Replaces the whole state by an image, in one transaction: readers see the old state until it is done, then the new one, and
    /// a crash leaves one of them.
    ///
    /// The applier's thread only, while it has no transaction open. It may take the state back to an earlier entry: whether that is
    /// wanted, the caller decides. What the caller keeps in memory of the old state (caches, what is visible) is the caller's to drop.
    /// The image is read again when the memory map has to grow.
    ///
    /// - Throws: ``SnapshotError``, `LMDBError`. The old state is untouched then, unless it was the last step that failed (`LMDBError`
    ///   during "sync", after which the environment takes no more writes): only a restart knows then which of the two is on the disk.
    @discardableResult
    package func install(snapshot path: String, willShow: (UInt64) -> Void = { _ in }) throws -> SnapshotSummary {
        try install(snapshot: path, offset: 0, willShow: willShow)
    }

    /// - Parameter offset: Where in the file the image begins.
    @discardableResult
    func install(snapshot path: String, offset: Int, willShow: (UInt64) -> Void = { _ in }) throws -> SnapshotSummary {
        let summary = try environment.write { txn in
            let reader = try SnapshotReader(path: path, offset: offset, keyring: keyring)
            try schema.checkTables(ofSnapshot: reader.tables)
            try check(reader.head.header.scope)
            for table in tables.all { try table.raw.deleteAll(in: &txn) }
            // Before anybody sees its rows: no image is under older keys than a row in it.
            keyring.use(term: reader.head.header.keyTerm)
            let tables = reader.tables.compactMap { table(named: $0) }
            let summary = try reader.readRows { number, key, value in try tables[number].raw.append(key, value, in: &txn) }
            try environment.setUnchecked(summary.head.header.level < .v0_10, in: &txn)
            willShow(summary.head.header.position.appliedIndex)
            return summary
        }
        for table in tables.all { table.changedRows.noteAll(at: summary.head.header.position.appliedIndex) }
        changeFeed.noteAll(at: summary.head.header.position.appliedIndex)
        try environment.synchronize()
        return summary
    }

    /// Installs an image that a node of any release has made.
    ///
    /// - Throws: Also ``StateDamage``, after the installation.
    @discardableResult
    package func installFromPeer(snapshot path: String, willShow: (UInt64) -> Void = { _ in }) throws -> SnapshotSummary {
        try checkRows(installedFrom: try install(snapshot: path, willShow: willShow))
    }

    /// Releases before 0.10.0 do not verify the state that they make an image of.
    func checkRows(installedFrom summary: SnapshotSummary) throws -> SnapshotSummary {
        guard summary.head.header.level < .v0_10 else { return summary }
        try checkRows()
        try environment.write { txn in try environment.setUnchecked(false, in: &txn) }
        return summary
    }

    /// ``SnapshotFile/verify(_:keyring:schema:)`` with the keys and the schema of this state.
    package func verify(snapshot path: String) throws(SnapshotError) -> SnapshotSummary {
        try SnapshotFile.verify(path, keyring: keyring, schema: schema)
    }

    private func check(_ found: ARNScope) throws(SnapshotError) {
        guard found.partition == scope.partition else {
            throw .foreign(what: "partition", found: found.partition, expected: scope.partition)
        }
        guard found.region == scope.region else { throw .foreign(what: "region", found: found.region, expected: scope.region) }
    }
}

extension MachinePosition {
    var snapshotPosition: SnapshotPosition {
        SnapshotPosition(appliedIndex: appliedIndex, appliedTerm: appliedTerm, stateHash: stateHash)
    }
}
