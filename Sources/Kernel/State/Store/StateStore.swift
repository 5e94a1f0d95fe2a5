import ByteCodec
internal import Crypto
package import Keyring
package import LMDB
import Synchronization

/// The replicated state, in one LMDB environment: the tables of the kernel, and those that the capabilities of its ``Schema`` add.
///
/// ``apply(_:at:term:in:)`` and its companions for other entries are the only way in, beside the installation of a snapshot, and are
/// called by one thread, the ``Applier``'s. Queries run on any thread, on the state of the last commit.
package final class StateStore: Sendable {
    package let environment: Environment
    package let keyring: Keyring
    /// Partition and region of every ARN.
    package let scope: ARNScope
    package let schema: Schema
    package let journal = AccountJournal()
    package let changeFeed = ChangeFeed()
    package let tables: StateTables
    let migrations: [Migration]
    /// What the last applied entry left; taken by the one that is being applied.
    let applyMemory = Mutex(ApplyMemory())
    let quarantined = Atomic(false)
    let suspicionHandler = Mutex<(@Sendable () -> Void)?>(nil)

    /// Opens the state, or makes an empty one.
    ///
    /// - Throws: ``StoreError/foreign(what:found:expected:)`` when it belongs to another cluster or region,
    ///   ``StoreError/unknownFormat(_:)``; `LMDBError`; ``StateDamage`` for a state without checksums whose rows do not pass ``checkRows()``.
    package convenience init(environment: Environment, keyring: Keyring, scope: ARNScope, schema: Schema) throws {
        try self.init(environment: environment, keyring: keyring, scope: scope, schema: schema, migrations: schema.migrations)
    }

    init(environment: Environment, keyring: Keyring, scope: ARNScope, schema: Schema, migrations: [Migration]) throws {
        self.environment = environment
        self.keyring = keyring
        self.scope = scope
        self.schema = schema
        self.migrations = migrations
        tables = try StateTables(environment, schema)
        try checkIdentity()
        try useKeysOfState()
        guard !environment.hasChecksums else { return }
        // An earlier release wrote it last. Checksums would make damaged rows pass every later verification.
        try checkRows()
        try environment.rebuildChecksums()
    }

    /// Index of the last entry whose changes are committed: where a replay of the log begins after.
    package func committedIndex() throws -> UInt64 {
        try environment.read { txn in try position(in: txn).appliedIndex }
    }

    // MARK: Identity

    /// Rows of `meta` that say which state this is.
    static func identity(clusterID: String, scope: ARNScope) -> [(what: String, value: String)] {
        [("cluster", clusterID), ("partition", scope.partition), ("region", scope.region)]
    }

    private func checkIdentity() throws {
        let expected = Self.identity(clusterID: keyring.clusterID, scope: scope)
        let isNew = try environment.read { txn in try tables.meta.raw.isEmpty(in: txn) }
        if isNew {
            return try environment.write { txn in
                for (what, value) in expected { try tables.meta.raw.put(what.utf8.span.bytes, value.utf8.span.bytes, in: &txn) }
                try setLevel(.v0_1, in: &txn)
            }
        }
        try environment.read { txn in
            _ = try level(in: txn)
            for (what, value) in expected {
                guard let found = try text(what, in: txn) else { throw StoreError.corrupted(table: tables.meta.name) }
                guard found == value else { throw StoreError.foreign(what: what, found: found, expected: value) }
            }
        }
    }

    /// A row of `meta` that is text.
    func text(_ name: String, in txn: borrowing some Transaction & ~Copyable) throws(LMDBError) -> String? {
        try tables.meta.raw.get(name.utf8.span.bytes, in: txn)?.withUnsafeBytes { String(decoding: $0, as: UTF8.self) }
    }

    // MARK: Rows, within a transaction

    /// The opened row of a sealed table; nil if there is none.
    package func open(_ table: StateTable, key: RawSpan, in txn: borrowing some Transaction & ~Copyable) throws -> [UInt8]? {
        guard let sealed = try table.raw.get(key, in: txn) else { return nil }
        return try keyring.openRecord(sealed, table: table.name, key: key)
    }

    /// Names the table in the error of a row that does not decode, which is all that `body` does.
    package func decode<Value>(_ table: StateTable, _ body: () throws -> Value) throws(StoreError) -> Value {
        do { return try body() } catch { throw StoreError.corrupted(table: table.name) }
    }
}
