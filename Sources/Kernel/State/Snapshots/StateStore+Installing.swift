import Glibc
import Keyring
import LMDB

/// Replaces a live state with a snapshot.
extension StateStore {
    /// When a snapshot goes into a new file. Otherwise it takes a single transaction, of which LMDB keeps up to 512 MiB
    /// in memory, even after the commit.
    package struct NewFileLimits: Sendable {
        var snapshotByteCountMin = 32 << 20
        /// The disk space that must remain beside the new file. It exceeds the default of `reserve-free-bytes`.
        var spareByteCount = 1 << 30
        /// How long the new file waits for readers of the old one.
        var timeout = Duration.seconds(10)

        package init() {}
    }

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
        snapshot path: String, limits: NewFileLimits = NewFileLimits(), willShow: (UInt64) -> Void = { _ in }
    ) throws -> SnapshotSummary {
        if let summary = try installInNewFile(path, limits, willShow) { return summary }
        let summary = try installInPlace(path, willShow)
        invalidateCaches(at: summary.head.header.position.appliedIndex)
        try environment.synchronize()
        return summary
    }

    private func invalidateCaches(at index: UInt64) {
        for table in tables.all { table.changedRows.invalidateAll(at: index) }
        servingCache.invalidate(at: index)
        changeFeed.invalidateAll(at: index)
    }

    /// - Returns: Nil if the state is unchanged: the limits rule a new file out, or LMDB could not make one.
    private func installInNewFile(_ path: String, _ limits: NewFileLimits, _ willShow: (UInt64) -> Void) throws
        -> SnapshotSummary?
    {
        var status = stat()
        // A database stores rows less densely than a snapshot.
        guard stat(path, &status) == 0, status.st_size >= limits.snapshotByteCountMin,
            let free = DiskSpace(path: environment.path, reserveByteCount: 0).freeByteCount,
            free - 2 * status.st_size >= limits.spareByteCount
        else { return nil }
        var isSwapped = false
        do {
            let (reader, rawTables) = try openForInstallation(path)
            let file = try ReplacementFile(for: environment, purpose: .installing)
            // Releasing it deletes the old file, which can take seconds.
            defer { withExtendedLifetime(file) {} }
            let summary = try reader.readRows { try file.append($1, $2, to: rawTables[$0]) }
            let header = summary.head.header
            try file.install(isUnchecked: header.level < .v0_10, timeout: limits.timeout) {
                isSwapped = true
                willShow(header.position.appliedIndex)
            }
            guard isSwapped else { return nil }
            invalidateCaches(at: header.position.appliedIndex)
            return summary
        } catch is LMDBError where !isSwapped {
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
    /// - Parameter willShow: Called with the applied index of the snapshot just before it becomes visible.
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
