import CLMDB
import Glibc
import Synchronization

/// Rewrites a live environment's checksummed tables into a new file, and replaces the old file with it.
///
/// Rows are copied one by one rather than page by page as in `mdb_env_copy2`, because the unused part of a page still
/// holds deleted rows.
public struct Compaction {
    public enum Failure: Error, Equatable {
        /// The rows were replaced during the compaction, for example by a snapshot installation.
        case interrupted
        /// A long read transaction kept the old file in use.
        case busy
    }

    /// Catch-up ends once a round copies at most this many changed rows, or after `roundsMax` rounds. Writers are then
    /// blocked for the final copy.
    private static let finalChangesMax = 2_000
    private static let roundsMax = 20

    private let file: ReplacementFile
    private var source: Environment { file.source }
    private var target: Environment { file.target }

    /// Blocks until the new file is in use. Only one may run at a time. After an error the old file is still in use.
    ///
    /// - Parameter timeout: How long to wait for long read transactions to end.
    /// - Throws: ``Failure``, ``FileDamage``, ``LMDBError``.
    public static func run(_ source: Environment, timeout: Duration = .seconds(30)) throws {
        source.holdingWriterLock { source.ledger.changes = [] }
        defer { source.holdingWriterLock { source.ledger.changes = nil } }
        let compaction = Compaction(file: try ReplacementFile(for: source, purpose: .compacting))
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

    private func copyRows() throws {
        try source.readFile { reader, _ in
            for (request, table) in source.checksummedTables {
                try reader.forEachRow(of: request.name) { key, value in try file.append(key, value, to: table) }
            }
            try file.commitBatch()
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
                    guard let (from, to) = file.tables[change.database] else { continue }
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
        return try file.swapIn()
    }
}
