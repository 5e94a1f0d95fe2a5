internal import AuditRecords
import ByteCodec
internal import Crypto
internal import Keyring
package import LMDB

/// Buffers that are reused from one applied entry to the next, to avoid allocations.
package struct ApplyBuffers: Sendable {
    /// The most recently decrypted log entry.
    var decryptedEntry: [UInt8] = []
    /// The most recently decrypted record.
    package var decryptedRecord: [UInt8] = []
    /// The plaintext of the most recently written row.
    package var encodedRow: [UInt8] = []
}

/// One step of the state machine: applies one mutation at one log index inside a write transaction.
///
/// Every change goes through ``put(_:key:value:in:)``, ``seal(_:key:plaintext:in:)`` or ``delete(_:key:in:)``, which
/// also update the running state hash: `SHA-256(previous hash || index || term || every change in order)`. Only
/// ``DeferredPendingRecords`` enter the hash before they enter their table. Each family of commands has its rules in an
/// extension.
package struct Transition {
    package let store: StateStore
    package let mutation: Mutation
    package let index: UInt64
    private let term: UInt64
    package private(set) var position: MachinePosition
    /// The highest value number that existed before this transition.
    package let lastValueNumber: UInt64
    private var hasher: SHA256Hasher
    package var buffers: ApplyBuffers
    /// The system events for this transition's ``PendingAuditRecords``.
    var systemEvents: [AuditRecord] = []
    let deferredRecords: DeferredPendingRecords
    /// The number of changes so far. A refused command must have made none.
    private(set) var changeCount = 0

    enum Change: UInt8 {
        case put = 1
        case delete = 2
    }

    init(
        _ store: StateStore, _ mutation: Mutation, at index: UInt64, term: UInt64, from position: MachinePosition,
        with buffers: ApplyBuffers,
        deferring deferredRecords: DeferredPendingRecords
    ) {
        self.deferredRecords = deferredRecords
        self.store = store
        self.mutation = mutation
        self.index = index
        self.term = term
        self.position = position
        self.buffers = buffers
        lastValueNumber = position.nextValueNumber - 1
        hasher = position.beginHash(at: index, term: term)
    }

    package var tables: StateTables { store.tables }

    // MARK: Changes

    package mutating func put(_ table: StateTable, key: RawSpan, value: RawSpan, in txn: inout WriteTransaction)
        throws(LMDBError)
    {
        try table.raw.put(key, value, in: &txn)
        recordChange(.put, table, key, value)
    }

    /// Stores a row whose key sorts after all other keys of its table.
    package mutating func append(_ table: StateTable, key: RawSpan, value: RawSpan, in txn: inout WriteTransaction)
        throws(LMDBError)
    {
        try table.raw.append(key, value, in: &txn)
        recordChange(.put, table, key, value)
    }

    /// Encrypts a row directly into its storage. The row's revision is the log index, so it grows with every write.
    package mutating func seal(_ table: StateTable, key: RawSpan, plaintext: RawSpan, in txn: inout WriteTransaction)
        throws
    {
        try table.raw.put(key, byteCount: Keyring.sealedByteCount(plaintext.byteCount), in: &txn) { row in
            try store.keyring.sealRecord(
                plaintext, table: table.name, key: key, revision: index, term: position.keyTerm, into: row)
            recordChange(.put, table, key, RawSpan(_unsafeBytes: UnsafeRawBufferPointer(row)))
        }
    }

    /// Seals the row that `encode` writes.
    package mutating func seal(
        _ table: StateTable, key: RawSpan, in txn: inout WriteTransaction, _ encode: (inout [UInt8]) -> Void
    ) throws {
        var plaintext: [UInt8] = []
        swap(&plaintext, &buffers.encodedRow)
        plaintext.removeAll(keepingCapacity: true)
        encode(&plaintext)
        try seal(table, key: key, plaintext: plaintext.span.bytes, in: &txn)
        swap(&plaintext, &buffers.encodedRow)
    }

    package mutating func delete(_ table: StateTable, key: RawSpan, in txn: inout WriteTransaction) throws(LMDBError) {
        guard try table.raw.delete(key, in: &txn) else { return }
        recordChange(.delete, table, key, RawSpan())
    }

    /// Adds the change to the state hash, and reports it to the table's indexes.
    mutating func recordChange(_ change: Change, _ table: StateTable, _ key: RawSpan, _ value: RawSpan) {
        let header = ShortBytes {
            $0.write(change.rawValue)
            $0.write(table.name)
            $0.write(field: key)
            $0.write(count: value.byteCount)
        }
        hasher.update(header.span.bytes)
        hasher.update(value)
        changeCount += 1
        table.changedRows.recordChange(key, at: index)
    }

    /// Switches to a key term. From now on rows are sealed under its keys, and this node encrypts with them.
    mutating func useKeys(of term: UInt32) {
        position.keyTerm = term
        store.keyring.activate(term: term)
    }

    /// Allocates the next resource number. A command must not call this if it may still be refused.
    package mutating func takeResourceNumber() -> UInt64 {
        defer { position.nextResourceNumber += 1 }
        return position.nextResourceNumber
    }

    /// Allocates the next number for an appended row, such as a value. A command must not call this if it may still be
    /// refused.
    package mutating func takeValueNumber() -> UInt64 {
        defer { position.nextValueNumber += 1 }
        return position.nextValueNumber
    }

    /// The number that ``takeValueNumber()`` will return next.
    package var nextValueNumber: UInt64 { position.nextValueNumber }

    /// Ends the transition: advances the position to this entry and stores the new state hash.
    mutating func finish(in txn: inout WriteTransaction) throws(LMDBError) -> ApplyBuffers {
        var newPosition = position
        newPosition.advance(to: index, term: term, hash: hasher.finalize())
        try store.setPosition(newPosition, in: &txn)
        return buffers
    }
}
