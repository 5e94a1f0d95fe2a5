internal import AuditTrail
import ByteCodec
import Keyring
import LMDB
import OpenSSL

/// What an applied entry leaves for the next one, so that each needs few allocations.
struct ApplyMemory: Sendable {
    /// The last entry of the log that was opened.
    var entry: [UInt8] = []
    /// The last record that was opened.
    var opened: [UInt8] = []
    /// The last row that was written, before it was sealed.
    var encoded: [UInt8] = []
}

/// One step of the state machine: applies one mutation at one log index inside a write transaction.
///
/// Every change goes through ``put(_:key:value:in:)``, ``seal(_:key:plaintext:in:)`` and ``delete(_:key:in:)``, which also feed the running state
/// hash: `SHA-256(previous hash || index || term || every change in order)`. Only ``DeferredDebts`` come into the hash before they come into their
/// table. The slices `Transition+….swift` hold one family of commands each.
///
/// Nobody copies it, but it is not `~Copyable`: to check that, the compiler goes through every member of every command in each method, for minutes.
struct Transition {
    let store: SecretStore
    let mutation: Mutation
    let index: UInt64
    private let term: UInt64
    private(set) var position: MachinePosition
    /// No value that was there before this step has a higher number.
    let lastValueNumber: UInt64
    private var hasher: SHA256Hasher
    var memory: ApplyMemory
    /// For the ``AuditDebt`` of this step.
    var acts: [AuditRecord] = []
    let deferred: DeferredDebts
    /// The number of a secret that was seen to name none in another account, so that a write looks only once.
    var unlinkedSecret: UInt64?
    /// Changes so far. A command that is refused has made none.
    private(set) var changeCount = 0

    enum Change: UInt8 {
        case put = 1
        case delete = 2
    }

    init(
        _ store: SecretStore, _ mutation: Mutation, at index: UInt64, term: UInt64, from position: MachinePosition, with memory: ApplyMemory,
        deferring deferred: DeferredDebts
    ) {
        self.deferred = deferred
        self.store = store
        self.mutation = mutation
        self.index = index
        self.term = term
        self.position = position
        self.memory = memory
        lastValueNumber = position.nextValueNumber - 1
        hasher = position.beginHash(at: index, term: term)
    }

    var tables: StateTables { store.tables }

    // MARK: Changes

    mutating func put(_ table: StateTable, key: RawSpan, value: RawSpan, in txn: inout WriteTransaction) throws(LMDBError) {
        try table.raw.put(key, value, in: &txn)
        record(.put, table, key, value)
    }

    /// Stores a row under a key above all others of its table.
    mutating func append(_ table: StateTable, key: RawSpan, value: RawSpan, in txn: inout WriteTransaction) throws(LMDBError) {
        try table.raw.append(key, value, in: &txn)
        record(.put, table, key, value)
    }

    /// Seals a row where it is stored. The log index is its revision: it grows with every write.
    mutating func seal(_ table: StateTable, key: RawSpan, plaintext: RawSpan, in txn: inout WriteTransaction) throws {
        try table.raw.put(key, byteCount: Keyring.sealedByteCount(plaintext.byteCount), in: &txn) { row in
            try store.keyring.sealRecord(plaintext, table: table.name, key: key, revision: index, term: position.keyTerm, into: row)
            record(.put, table, key, RawSpan(_unsafeBytes: UnsafeRawBufferPointer(row)))
        }
    }

    /// Seals the row that `encode` writes.
    mutating func seal(_ table: StateTable, key: RawSpan, in txn: inout WriteTransaction, _ encode: (inout [UInt8]) -> Void) throws {
        var plaintext: [UInt8] = []
        swap(&plaintext, &memory.encoded)
        plaintext.removeAll(keepingCapacity: true)
        encode(&plaintext)
        try seal(table, key: key, plaintext: plaintext.span.bytes, in: &txn)
        swap(&plaintext, &memory.encoded)
    }

    mutating func delete(_ table: StateTable, key: RawSpan, in txn: inout WriteTransaction) throws(LMDBError) {
        guard try table.raw.delete(key, in: &txn) else { return }
        record(.delete, table, key, RawSpan())
    }

    /// Feeds the hash.
    mutating func record(_ change: Change, _ table: StateTable, _ key: RawSpan, _ value: RawSpan) {
        let header = ShortBytes {
            $0.write(change.rawValue)
            $0.write(table.name)
            $0.write(field: key)
            $0.write(count: value.byteCount)
        }
        hasher.update(header.span.bytes)
        hasher.update(value)
        changeCount += 1
    }

    /// Rows are sealed under the keys of that term from here on, and this node encrypts under them.
    mutating func useKeys(of term: UInt32) {
        position.keyTerm = term
        store.keyring.use(term: term)
    }

    /// Takes the next number for a secret.
    mutating func takeSecretNumber() -> UInt64 {
        defer { position.nextSecretNumber += 1 }
        return position.nextSecretNumber
    }

    /// Takes the next number for a value, or for the row of a version. A command that is refused must not.
    mutating func takeValueNumber() -> UInt64 {
        defer { position.nextValueNumber += 1 }
        return position.nextValueNumber
    }

    /// Stores the value of a new version.
    ///
    /// - Parameter time: When the version was made, if not now.
    mutating func store(_ version: NewVersion, at number: UInt64, createdAt time: Timestamp? = nil, in txn: inout WriteTransaction) throws(LMDBError)
    {
        memory.encoded.removeAll(keepingCapacity: true)
        ValueRow.encode(version, at: time ?? mutation.at, to: &memory.encoded)
        let row = memory.encoded
        try append(tables.values, key: StateKeys.number(number).span.bytes, value: row.span.bytes, in: &txn)
    }

    /// Stores the value of a version again, with its data key under another key.
    mutating func replaceValue(of version: SecretVersion, by value: EncryptedValue, in txn: inout WriteTransaction) throws(LMDBError) {
        var row = [UInt8](capacity: value.ciphertext.count + 256)
        ValueRow.encode(
            NewVersion(id: version.id, kind: version.kind, value: value, fingerprint: version.fingerprint), at: version.createdAt, to: &row)
        try put(tables.values, key: StateKeys.number(version.valueNumber).span.bytes, value: row.span.bytes, in: &txn)
    }

    /// The number that will be taken next.
    var nextValueNumber: UInt64 { position.nextValueNumber }

    /// Ends the step: the position moves to this entry, and the hash covers it.
    mutating func finish(in txn: inout WriteTransaction) throws(LMDBError) -> ApplyMemory {
        var end = position
        end.advance(to: index, term: term, hash: hasher.finalize())
        try store.setPosition(end, in: &txn)
        return memory
    }
}
