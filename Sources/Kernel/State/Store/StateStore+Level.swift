package import LMDB

/// The row `format` records the feature level of the state's layout, so that a program that does not support it leaves
/// the state untouched.
extension StateStore {
    /// Returns the highest level that every node is known to support. It never falls.
    package func level() throws -> FeatureLevel { try environment.read { txn in try level(in: txn) } }

    /// Returns the feature level of the state's layout.
    package func level(in txn: borrowing some Transaction & ~Copyable) throws -> FeatureLevel {
        guard let format = try metaText("format", in: txn) else { throw StoreError.corrupted(table: tables.meta.name) }
        guard let level = UInt8(format).flatMap({ FeatureLevel(format: $0) }) else {
            throw StoreError.unknownFormat(format)
        }
        return level
    }

    func setLevel(_ level: FeatureLevel, in txn: inout WriteTransaction) throws(LMDBError) {
        try tables.meta.raw.put("format".utf8.span.bytes, "\(level.format)".utf8.span.bytes, in: &txn)
    }

    /// Switches the state to the layout of a higher level. Existing rows are migrated step by step.
    func raiseLevel(to level: FeatureLevel, in txn: inout WriteTransaction) throws {
        let oldLevel = try self.level(in: txn)
        guard level > oldLevel else { return }
        try setLevel(level, in: &txn)
        guard try migrationProgress(in: txn) == nil,
            let firstMigrationIndex = migrations.firstIndex(where: { $0.level > oldLevel && $0.level <= level })
        else { return }
        try setMigrationProgress(Migration.Progress(migrationIndex: firstMigrationIndex), in: &txn)
    }
}
