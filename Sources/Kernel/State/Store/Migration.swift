internal import AuditRecords
internal import ByteCodec
internal import Crypto
package import LMDB

/// Converts the rows of a table to the layout that a feature level introduced.
///
/// The work is too large for one log entry, and must not block clients, so the state has both layouts for a while: once
/// the level is raised, new rows get the new layout, and old rows keep theirs until they are converted. The leader's
/// ``Migrator`` proposes ``Command/migrate`` repeatedly, and each step converts the next rows. A step is an ordinary
/// log entry: all nodes apply it or none, the migration resumes after a crash or a leader change, and snapshots include
/// its progress.
package struct Migration: Sendable {
    package typealias Move =
        @Sendable (_ key: [UInt8], _ transition: inout Transition, _ txn: inout WriteTransaction) throws -> Void

    /// The level from which new rows get the new layout.
    let level: FeatureLevel
    /// Name of the table whose rows are moved.
    let table: String
    /// Converts the row with the given key, possibly moving it to other tables. The row may already have the new
    /// layout.
    let move: Move

    /// Never remove a migration from a schema, since old snapshots need it.
    package init(level: FeatureLevel, table: String, move: @escaping Move) {
        self.level = level
        self.table = table
        self.move = move
    }

    /// Limits on the rows and the changes of one step. One row may become a hundred, and clients wait during a step.
    static let rowsPerStep = 100
    static let changesPerStep = 500

    /// The migration's progress: a row of `meta` that exists until all rows are converted.
    struct Progress: Equatable {
        static let key = [UInt8]("migration".utf8)

        /// The index in ``StateStore/migrations``.
        var migrationIndex: Int
        /// The last key that was moved; empty before the first.
        var lastKey: [UInt8] = []

        func encode() -> [UInt8] { [UInt8(migrationIndex)] + lastKey }

        init(migrationIndex: Int) { self.migrationIndex = migrationIndex }

        init(decoding bytes: RawSpan) throws(DecodingFailure) {
            self = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
                var progress = Progress(migrationIndex: Int(try reader.number(UInt8.self)))
                progress.lastKey = try reader.rest(max: 511)
                return progress
            }
        }
    }
}

/// Moves the next rows to the layout of the state's level.
struct MigrationStep: StateCommand {
    static let tags = [16]

    init() {}
    init(tag: Int, from reader: inout ByteReader) {}
    func write(to bytes: inout [UInt8]) { bytes.write(UInt8(Self.tags[0])) }

    func effects(in schema: Schema) -> CommandEffects { .none }
    var lowDiskExemption: Revocation? { nil }
    var requiresConfirmedTime: Bool { true }
    func wrappedKeys(of account: AccountID) -> [WrappedKey] { [] }
    func resourceFingerprint(in transition: Transition, _ txn: borrowing WriteTransaction) -> Digest? { nil }
    func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        try transition.migrate(in: &txn)
    }
    func recordSystemEvents(of outcome: Outcome, in transition: inout Transition) {}
    func addAuditFields(_ outcome: Outcome, in fields: inout AuditFields) {}
}

extension Command {
    static let migrate = Command(MigrationStep())
}

extension StateStore {
    /// Whether ``Command/migrate`` has work left.
    package func isMigrating() throws -> Bool { try environment.read { txn in try migrationProgress(in: txn) != nil } }

    func migrationProgress(in txn: borrowing some Transaction & ~Copyable) throws -> Migration.Progress? {
        let key = Migration.Progress.key
        guard let row = try tables.meta.raw.get(key.span.bytes, in: txn) else { return nil }
        let progress = try decode(tables.meta) { try Migration.Progress(decoding: row) }
        guard migrations.indices.contains(progress.migrationIndex) else {
            throw StoreError.corrupted(table: tables.meta.name)
        }
        return progress
    }

    func setMigrationProgress(_ progress: Migration.Progress?, in txn: inout WriteTransaction) throws(LMDBError) {
        let key = Migration.Progress.key
        guard let row = progress?.encode() else { return _ = try tables.meta.raw.delete(key.span.bytes, in: &txn) }
        try tables.meta.raw.put(key.span.bytes, row.span.bytes, in: &txn)
    }
}

extension Transition {
    /// Moves the next rows to their new layout. Does nothing when all are moved.
    mutating func migrate(in txn: inout WriteTransaction) throws -> Outcome {
        guard var progress = try store.migrationProgress(in: txn) else { return .done }
        let migration = store.migrations[progress.migrationIndex]
        guard let table = tables.all.first(where: { $0.name == migration.table }) else {
            preconditionFailure("a migration names one of the tables")
        }
        var keys: [[UInt8]] = []
        try table.raw.forEach(from: .after(progress.lastKey), in: txn) { key, _ in
            keys.append(key.withUnsafeBytes { [UInt8]($0) })
            return keys.count < Migration.rowsPerStep ? .continue : .stop
        }
        if !keys.isEmpty {
            for key in keys where changeCount < Migration.changesPerStep {
                try migration.move(key, &self, &txn)
                progress.lastKey = key
            }
            try store.setMigrationProgress(progress, in: &txn)
        } else {
            let nextMigrationIndex = progress.migrationIndex + 1
            let level = try store.level(in: txn)
            let hasNext =
                store.migrations.indices.contains(nextMigrationIndex)
                && store.migrations[nextMigrationIndex].level <= level
            try store.setMigrationProgress(
                hasNext ? Migration.Progress(migrationIndex: nextMigrationIndex) : nil, in: &txn)
        }
        return .done
    }
}
