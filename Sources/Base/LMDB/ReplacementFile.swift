import CLMDB
import Glibc
import Synchronization

/// A new data file with the checksummed tables of a live environment. It is filled in a subdirectory, and then takes the
/// place of the environment's file.
public final class ReplacementFile {
    /// Each has a subdirectory of this name, so that both can be under way.
    public enum Purpose: String, CaseIterable {
        case compacting, installing
    }

    /// Limits transaction size, since LMDB keeps an open transaction's pages in memory.
    private static let batchByteCount = 8 << 20

    let source: Environment
    let target: Environment
    /// By the handle that a table has in both environments.
    let tables: [MDB_dbi: (source: RawTable, target: RawTable)]
    private var batch: WriteTransaction?
    private var batchedByteCount = 0

    /// Removes the files that a crash has left.
    public static func removeLeftovers(in path: String) {
        for purpose in Purpose.allCases { removeDirectory("\(path)/\(purpose)") }
    }

    private static func removeDirectory(_ path: String) {
        for name in ["data.mdb", "lock.mdb"] { unlink("\(path)/\(name)") }
        rmdir(path)
    }

    /// Only one may exist for each purpose. Use it on one thread.
    public init(for source: Environment, purpose: Purpose) throws {
        // The directory may have been deleted under the open file.
        _ = try DataDirectory.prepare(source.path)
        var configuration = Environment.Configuration(path: "\(source.path)/\(purpose)")
        Self.removeDirectory(configuration.path)
        var flags = UInt32(0)
        try source.read { _ in _ = mdb_env_get_flags(source.environment, &flags) }
        configuration.durability = flags & UInt32(MDB_NOMETASYNC) == 0 ? .everyCommit : .noMetaSync
        configuration.mapSizeBytes = source.mapSize.load(ordering: .relaxed)
        let targetTables: [RawTable]
        do {
            target = try Environment(configuration)
            targetTables = try target.openChecksummedTables(source.checksummedTables.map(\.request))
        } catch {
            Self.removeDirectory(configuration.path)
            throw error
        }
        let pairs = zip(source.checksummedTables.map(\.table), targetTables)
        precondition(
            pairs.allSatisfy { $0.database == $1.database && $0.mirror == $1.mirror },
            "the environment has no other tables")
        self.source = source
        tables = Dictionary(uniqueKeysWithValues: pairs.map { ($0.database, ($0, $1)) })
    }

    deinit {
        batch.take()?.abort()
        Self.removeDirectory(target.path)
    }

    /// Adds a row whose key sorts after all others of its table.
    ///
    /// - Parameter table: A checksummed table of the live environment.
    public func append(_ key: RawSpan, _ value: RawSpan, to table: RawTable) throws {
        guard let targetTable = tables[table.database]?.target else { preconditionFailure("the table has checksums") }
        var txn = if let txn = batch.take() { txn } else { try target.beginBatch(byteCount: Self.batchByteCount) }
        try targetTable.append(key, value, in: &txn)
        batch = consume txn
        batchedByteCount += key.byteCount + value.byteCount
        if batchedByteCount >= Self.batchByteCount { try commitBatch() }
    }

    func commitBatch() throws {
        batchedByteCount = 0
        try batch.take()?.commit()
    }

    /// Replaces all rows of the live environment with the appended ones, durably. A crash leaves the old or the new ones.
    ///
    /// - Parameters:
    ///   - isUnchecked: See ``Environment/setUnchecked(_:in:)``.
    ///   - willShow: Called just before readers can see the new rows. It must not begin a transaction. If a long read
    ///     transaction keeps the old file in use for `timeout`, it is not called, and nothing changes.
    public func install(isUnchecked: Bool, timeout: Duration, willShow: () -> Void) throws {
        try commitBatch()
        try target.write { txn in try target.setUnchecked(isUnchecked, in: &txn) }
        let deadline = ContinuousClock.now + timeout
        repeat {
            let isSwapped = try source.holdingWriterLock {
                try swapIn {
                    willShow()
                    source.ledger.adoptChecksums(of: target.ledger)
                }
            }
            if isSwapped { return }
            usleep(200_000)
        } while .now < deadline
    }

    /// The caller holds the live environment's writer lock.
    ///
    /// - Parameter didSwap: Called after the swap, before any transaction can begin.
    /// - Returns: False if a reader still uses the old file.
    func swapIn(didSwap: () -> Void = {}) throws -> Bool {
        try target.synchronize()
        let isSwapped = try source.gate.withoutTransactions(waitingMilliseconds: 20) {
            guard rename(DataDirectory.dataFile(in: target.path), DataDirectory.dataFile(in: source.path)) == 0 else {
                throw LMDBError.last(during: "file replacement")
            }
            // Best effort: the lock file holds no data, and the next open resets it.
            rename(target.path + "/lock.mdb", source.path + "/lock.mdb")
            for environment in [source, target] { environment.freeParkedReaders() }
            // The target closes the old file when it is deallocated.
            swap(&source.environment, &target.environment)
            swap(&source.dataFile, &target.dataFile)
            source.mapSize.store(target.mapSize.load(ordering: .relaxed), ordering: .relaxed)
            didSwap()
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
    func holdingWriterLock<Result>(_ body: () throws -> Result) rethrows -> Result {
        gate.enterWrite()
        defer { gate.leaveWrite() }
        return try body()
    }
}
