import Glibc
import Keyring
import LMDB

/// Replaces a live state with a snapshot.
extension StateStore {
    /// A snapshot of this size goes into a new file. LMDB would keep up to 512 MiB of a single transaction in memory, and
    /// never free them.
    package static let newFileByteCountMin = 32 << 20
    /// How long the new file waits for readers of the old one.
    package static let newFileTimeout = Duration.seconds(30)

    /// Replaces the whole state with a snapshot. Readers see the old state or the new one, and a crash leaves one or the
    /// other.
    ///
    /// Call this only on the applier's thread, while it has no open transaction. It may move the state back to an
    /// earlier entry; the caller decides whether that is acceptable. The caller must also drop what it holds in memory
    /// about the old state, such as caches and visibility.
    ///
    /// - Parameter willShow: Called with the applied index of the snapshot just before it becomes visible.
    /// - Throws: ``SnapshotError``, `LMDBError`. The old state is then untouched, unless the final sync failed, after
    ///   which the environment accepts no more writes. In that case only a restart shows which state is on disk.
    @discardableResult
    package func install(
        snapshot path: String, newFileByteCountMin: Int = newFileByteCountMin,
        newFileTimeout: Duration = newFileTimeout, willShow: (UInt64) -> Void = { _ in }
    ) throws -> SnapshotSummary {
        var status = stat()
        let isLarge = stat(path, &status) == 0 && status.st_size >= newFileByteCountMin
        let summary =
            try (isLarge ? installInNewFile(path, timeout: newFileTimeout, willShow) : nil)
            ?? installInPlace(path, willShow)
        for table in tables.all { table.changedRows.invalidateAll(at: summary.head.header.position.appliedIndex) }
        servingCache.invalidate(at: summary.head.header.position.appliedIndex)
        changeFeed.invalidateAll(at: summary.head.header.position.appliedIndex)
        try environment.synchronize()
        return summary
    }

    /// - Returns: Nil if a reader has kept the old file in use, or the disk has no room for a second one.
    private func installInNewFile(_ path: String, timeout: Duration, _ willShow: (UInt64) -> Void) throws
        -> SnapshotSummary?
    {
        do {
            let (reader, rawTables) = try openForInstallation(path)
            let file = try ReplacementFile(for: environment, purpose: .installing)
            let summary = try reader.readRows { number, key, value in try file.append(key, value, to: rawTables[number])
            }
            let header = summary.head.header
            let isInstalled = try file.install(isUnchecked: header.level < .v0_10, timeout: timeout) {
                willShow(header.position.appliedIndex)
            }
            return isInstalled ? summary : nil
        } catch let error as LMDBError where error.code == .diskFull {
            return nil
        }
    }

    /// Uses one transaction, and rereads the snapshot if the memory map has to grow.
    private func installInPlace(_ path: String, _ willShow: (UInt64) -> Void) throws -> SnapshotSummary {
        try environment.write { txn in
            let (reader, rawTables) = try openForInstallation(path)
            for table in tables.all { try table.raw.deleteAll(in: &txn) }
            let summary = try reader.readRows { number, key, value in try rawTables[number].append(key, value, in: &txn)
            }
            try environment.setUnchecked(summary.head.header.level < .v0_10, in: &txn)
            willShow(summary.head.header.position.appliedIndex)
            return summary
        }
    }

    /// Also returns the tables by their numbers in the snapshot.
    private func openForInstallation(_ path: String) throws -> (SnapshotReader, [RawTable]) {
        let reader = try SnapshotReader(path: path, keyring: keyring)
        try schema.checkTables(ofSnapshot: reader.tables)
        try checkScope(reader.head.header.scope)
        // Switches the key term before the rows become visible. No row in a snapshot uses a newer term than the snapshot
        // itself.
        keyring.activate(term: reader.head.header.keyTerm)
        return (reader, reader.tables.compactMap { table(named: $0)?.raw })
    }

    /// Installs a snapshot that was created by a node of any release.
    ///
    /// - Parameter willShow: Called with the applied index of the snapshot just before the commit makes it visible.
    /// - Throws: Also ``StateDamage``, after the installation.
    @discardableResult
    package func installFromPeer(snapshot path: String, willShow: (UInt64) -> Void = { _ in }) throws -> SnapshotSummary
    {
        try checkRows(installedFrom: try install(snapshot: path, willShow: willShow))
    }

    /// Checks the installed rows if the snapshot is from below level 0.10, since releases before 0.10.0 do not verify
    /// the state that they snapshot.
    func checkRows(installedFrom summary: SnapshotSummary) throws -> SnapshotSummary {
        guard summary.head.header.level < .v0_10 else { return summary }
        try checkRows()
        try environment.write { txn in try environment.setUnchecked(false, in: &txn) }
        return summary
    }
}
