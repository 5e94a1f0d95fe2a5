import ByteCodec
internal import Crypto
package import Keyring
package import LMDB
import Synchronization

/// The replicated state, in one LMDB environment: the kernel's tables, and those that the capabilities in its
/// ``Schema`` add.
///
/// Apart from installing a snapshot, the state is changed only by ``apply(_:at:term:in:)`` and its counterparts for
/// other entry types, all on the ``Applier``'s thread. Queries run on any thread and see the last commit.
package final class StateStore: Sendable {
    package let environment: Environment
    package let keyring: Keyring
    /// Partition and region of every ARN.
    package let scope: ARNScope
    package let schema: Schema
    package let journal = AccountJournal()
    package let changeFeed = ChangeFeed()
    package let servingCache = ServingCache()
    package let revertChecks = RevertChecks()
    package let recoveryContact = RecoveryContact()
    /// The failures of the background tasks that work on this copy of the state. Not replicated.
    package let taskFailures = TaskFailures()
    /// Tells whether the clocks have jumped. Not part of the state, so `apply` reads ``Mutation/steadyTime`` instead.
    package let steadyClock = SteadyClock()
    package let tables: StateTables
    let migrations: [Migration]
    /// Buffers that are reused from one applied entry to the next.
    let applyBuffers = Mutex(ApplyBuffers())
    let quarantined = Atomic(false)
    let suspectedDamageHandler = Mutex<(@Sendable () -> Void)?>(nil)

    /// Opens the state, or creates an empty one.
    ///
    /// - Throws: ``StoreError/foreign(what:found:expected:)`` when it belongs to another cluster or region,
    ///   ``StoreError/unknownFormat(_:)``; `LMDBError`; ``StateDamage`` for a state without checksums whose rows do not
    ///   pass ``checkRows()``.
    package convenience init(environment: Environment, keyring: Keyring, scope: ARNScope, schema: Schema) throws {
        try self.init(
            environment: environment, keyring: keyring, scope: scope, schema: schema, migrations: schema.migrations)
    }

    init(environment: Environment, keyring: Keyring, scope: ARNScope, schema: Schema, migrations: [Migration]) throws {
        self.environment = environment
        self.keyring = keyring
        self.scope = scope
        self.schema = schema
        self.migrations = migrations
        tables = try StateTables(environment, schema)
        try checkIdentity()
        try activateStoredKeyTerm()
        guard !environment.hasChecksums else { return }
        // An earlier release wrote the state last. Its rows are checked first, since new checksums would make damaged
        // rows pass every later verification.
        try checkRows()
        try environment.rebuildChecksums()
    }

    /// Returns the index of the last entry whose changes are committed. A replay of the log starts after it.
    package func committedIndex() throws -> UInt64 {
        try environment.read { txn in try position(in: txn).appliedIndex }
    }

    // MARK: Identity

    /// Returns the rows of `meta` that identify the state's cluster, partition and region.
    static func identity(clusterID: String, scope: ARNScope) -> [(what: String, value: String)] {
        [("cluster", clusterID), ("partition", scope.partition), ("region", scope.region)]
    }

    private func checkIdentity() throws {
        let expected = Self.identity(clusterID: keyring.clusterID, scope: scope)
        let isNew = try environment.read { txn in try tables.meta.raw.isEmpty(in: txn) }
        if isNew {
            return try environment.write { txn in
                for (what, value) in expected {
                    try tables.meta.raw.put(what.utf8.span.bytes, value.utf8.span.bytes, in: &txn)
                }
                try setLevel(.v0_1, in: &txn)
            }
        }
        try environment.read { txn in
            _ = try level(in: txn)
            for (what, value) in expected {
                guard let found = try metaText(what, in: txn) else {
                    throw StoreError.corrupted(table: tables.meta.name)
                }
                guard found == value else { throw StoreError.foreign(what: what, found: found, expected: value) }
            }
        }
    }

    /// Reads a text row of `meta`.
    func metaText(_ name: String, in txn: borrowing some Transaction & ~Copyable) throws(LMDBError) -> String? {
        try tables.meta.raw.get(name.utf8.span.bytes, in: txn)?.withUnsafeBytes { String(decoding: $0, as: UTF8.self) }
    }

    // MARK: Rows, within a transaction

    /// Returns the decrypted row of a sealed table; nil if it does not exist.
    package func open(_ table: StateTable, key: RawSpan, in txn: borrowing some Transaction & ~Copyable) throws
        -> [UInt8]?
    {
        guard let sealed = try table.raw.get(key, in: txn) else { return nil }
        return try keyring.openRecord(sealed, table: table.name, key: key)
    }

    /// Runs `body`, which must only decode a row, and reports any error as corruption of the table.
    package func decode<Value>(_ table: StateTable, _ body: () throws -> Value) throws(StoreError) -> Value {
        do { return try body() } catch { throw StoreError.corrupted(table: table.name) }
    }
}
