import CLMDB
import Glibc
import Synchronization

/// Rewrites a live environment's checksummed tables into a new file, and replaces the old file with it.
///
/// Rows are copied one by one rather than page by page as in `mdb_env_copy2`, because the unused part of a page still
/// holds deleted rows.
public struct Compaction {
    public enum Failure: Error, Equatable {
        /// A table was emptied during the compaction, for example by a snapshot installation.
        case interrupted
        /// A long read transaction kept the old file in use.
        case busy
    }

    /// Limits transaction size, since LMDB keeps an open transaction's pages in memory.
    private static let batchByteCount = 8 << 20
    /// Catch-up ends once a round copies at most this many changed rows, or after `roundsMax` rounds. Writers are then
    /// blocked for the final copy.
    private static let finalChangesMax = 2_000
    private static let roundsMax = 20

    private let source: Environment
    private let target: Environment
    private let tables: [MDB_dbi: (source: RawTable, target: RawTable)]

    /// Blocks until the new file is in use. Only one may run at a time. After an error the old file is still in use.
    ///
    /// - Parameter timeout: How long to wait for long read transactions to end.
    /// - Throws: ``Failure``, ``FileDamage``, ``LMDBError``.
    public static func run(_ source: Environment, timeout: Duration = .seconds(30)) throws {
        // The directory may have been deleted under the open file.
        _ = try DataDirectory.prepare(source.path)
        removeLeftovers(in: source.path)
        defer { removeLeftovers(in: source.path) }
        source.holdingWriterLock { source.ledger.changes = [] }
        defer { source.holdingWriterLock { source.ledger.changes = nil } }
        let compaction = try Compaction(source)
        try compaction.copyRows()
        let deadline = ContinuousClock.now + timeout
        while true {
            for _ in 0..<roundsMax {
                let changes = try source.holdingWriterLock(compaction.takeChanges)
                try compaction.copy(changes)
                if changes.count <= finalChangesMax { break }
            }
            if try source.holdingWriterLock(compaction.finish) { return }
            guard .now < deadline else { throw Failure.busy }
            usleep(500_000)
        }
    }

    /// Removes the files of a compaction that a crash has interrupted.
    public static func removeLeftovers(in path: String) {
        for name in ["data.mdb", "lock.mdb"] { unlink("\(directory(in: path))/\(name)") }
        rmdir(directory(in: path))
    }

    private static func directory(in path: String) -> String { path + "/compacting" }

    private init(_ source: Environment) throws {
        var configuration = Environment.Configuration(path: Self.directory(in: source.path))
        var flags = UInt32(0)
        mdb_env_get_flags(source.environment, &flags)
        configuration.durability = flags & UInt32(MDB_NOMETASYNC) == 0 ? .everyCommit : .noMetaSync
        configuration.mapSizeBytes = source.mapSize.load(ordering: .relaxed)
        self.source = source
        target = try Environment(configuration)
        let pairs = zip(
            source.checksummedTables.map(\.table),
            try target.openChecksummedTables(source.checksummedTables.map(\.request)))
        precondition(
            pairs.allSatisfy { $0.database == $1.database && $0.mirror == $1.mirror },
            "the environment has no other tables")
        tables = Dictionary(uniqueKeysWithValues: pairs.map { ($0.database, ($0, $1)) })
    }

    private func copyRows() throws {
        try source.readFile { reader, _ in
            for (request, table) in target.checksummedTables {
                var txn: WriteTransaction?
                var byteCount = 0
                try reader.forEachRow(of: request.name) { key, value in
                    var currentTxn =
                        if let currentTxn = txn.take() { currentTxn } else {
                            try target.beginBatch(byteCount: Self.batchByteCount)
                        }
                    try table.append(key, value, in: &currentTxn)
                    byteCount += key.byteCount + value.byteCount
                    if byteCount < Self.batchByteCount {
                        txn = consume currentTxn
                    } else {
                        try currentTxn.commit()
                        byteCount = 0
                    }
                }
                try txn.take()?.commit()
            }
        }
    }

    private func takeChanges() throws -> Set<ChecksumTracker.Change> {
        guard let changes = exchange(&source.ledger.changes, with: []) else { throw Failure.interrupted }
        return changes
    }

    private func copy(_ changes: Set<ChecksumTracker.Change>) throws {
        try source.read { sourceTxn in
            try target.write { targetTxn in
                for change in changes {
                    // Skips row checksum tables, which are updated along with their main tables.
                    guard let (from, to) = tables[change.database] else { continue }
                    let key = change.key
                    if let value = try from.get(key.span.bytes, in: sourceTxn) {
                        try to.put(key.span.bytes, value, in: &targetTxn)
                    } else {
                        try to.delete(key.span.bytes, in: &targetTxn)
                    }
                }
            }
        }
    }

    /// - Returns: False if a reader still uses the old file.
    private func finish() throws -> Bool {
        try copy(try takeChanges())
        guard target.contentChecksum == source.contentChecksum else {
            throw FileDamage("a row changed while it was copied")
        }
        try target.synchronize()
        let isSwapped = try source.gate.withoutTransactions(waitingMilliseconds: 20) {
            guard rename(DataDirectory.dataFile(in: target.path), DataDirectory.dataFile(in: source.path)) == 0 else {
                throw LMDBError.last(during: "compaction")
            }
            // Best effort: the lock file holds no data, and the next open resets it.
            rename(target.path + "/lock.mdb", source.path + "/lock.mdb")
            for environment in [source, target] { environment.freeParkedReaders() }
            // The target closes the old file when it is deallocated.
            swap(&source.environment, &target.environment)
            swap(&source.dataFile, &target.dataFile)
            source.mapSize.store(target.mapSize.load(ordering: .relaxed), ordering: .relaxed)
        }
        guard isSwapped else { return false }
        do { try DataDirectory.synchronize(source.path, isNew: false) } catch {
            // A crash could bring the old file back, and lose every later commit.
            source.areWritesLost.store(true, ordering: .relaxed)
            throw error
        }
        return true
    }
}

extension Environment {
    fileprivate func holdingWriterLock<Result>(_ body: () throws -> Result) rethrows -> Result {
        gate.enterWrite()
        defer { gate.leaveWrite() }
        return try body()
    }
}
