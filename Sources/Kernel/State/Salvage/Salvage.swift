import ByteCodec
import Keyring
package import LMDB

/// Builds a consistent state from the readable rows of a damaged one, and lists what is lost. Not thread-safe.
///
/// First the rows are copied. Then each capability's ``Step`` makes its tables consistent again, and revokes every
/// permission that a lost row may have denied. The new state has the newest feature level, and needs a new log.
package final class Salvage {
    /// Must be idempotent, since it may run twice.
    package typealias Step = @Sendable (Salvage) throws -> Void

    package struct Loss: Hashable, Encodable, Sendable {
        /// The affected object, such as an ARN.
        package let subject: String
        /// A clause that says what was lost and what was done about it.
        package let text: String
    }

    package let store: StateStore
    package private(set) var losses: [Loss] = []
    /// The numbers of the resources, and below of the appended rows, that the steps have kept so far.
    package var resourceNumbers: Set<UInt64> = []
    package var valueNumbers: Set<UInt64> = []

    /// Whether ``position`` is known to be exact, so that later log entries can be replayed.
    private(set) var hasPosition = false
    var position = MachinePosition.initial
    var lostRows: [String: LostRows] = [:]
    /// The highest log index and key term among the sealed rows.
    var revisionMax = UInt64(0)
    var keyTermMax = UInt32(1)

    private var reported: Set<Loss> = []
    private var finalSteps: [() throws -> Void] = []

    /// - Parameter store: A new, empty store.
    package init(into store: StateStore) { self.store = store }

    /// Runs the steps on the copied rows.
    ///
    /// - Parameter storedPosition: The position that the source has stored; nil if it is lost.
    func repair(storedPosition: MachinePosition?) throws {
        if let stored = storedPosition, stored.appliedIndex >= revisionMax,
            store.keyring.terms.contains(stored.keyTerm),
            max(stored.appliedIndex, stored.appliedTerm, stored.nextResourceNumber, stored.nextValueNumber) < 1 << 48
        {
            position = stored
            hasPosition = true
        } else {
            position.appliedIndex = max(revisionMax, 1)
            position.appliedTerm = 1
            position.keyTerm = keyTermMax
        }
        store.keyring.use(term: position.keyTerm)
        try store.environment.write { txn in
            try store.setPosition(position, in: &txn)
            try store.setLevel(.newest, in: &txn)
            // Restarting the migrations is safe, since they skip rows that already have the new layout.
            if !store.migrations.isEmpty { try store.setMigrationProgress(Migration.Progress(number: 0), in: &txn) }
        }
        try runSteps()
    }

    private func runSteps() throws {
        resourceNumbers = []
        valueNumbers = []
        for step in store.schema.salvageSteps { try step(self) }
        for step in exchange(&finalSteps, with: []) { try step() }
        position.nextResourceNumber = max(position.nextResourceNumber, (resourceNumbers.max() ?? 0) + 1)
        position.nextValueNumber = max(position.nextValueNumber, (valueNumbers.max() ?? 0) + 1)
        try store.environment.write { txn in try store.setPosition(position, in: &txn) }
    }

    // MARK: The log

    /// The last log entry that the state includes. Nil if it is unknown, in which case no entry can be replayed.
    package var lastEntry: (index: UInt64, term: UInt64)? {
        hasPosition ? (position.appliedIndex, position.appliedTerm) : nil
    }

    /// Applies an entry of the source's log that its state had not committed.
    package func replay(sealed entry: [UInt8], at index: UInt64, term: UInt64) {
        do {
            let mutation = try store.openMutation(entry)
            let outcome = try store.environment.write { txn in
                try store.apply(mutation, at: index, term: term, in: &txn)
            }
            // Other refusals are not reported, since the client most likely got the same one.
            if outcome == .failed(.accessChanged), !losses.isEmpty {
                report("log entry \(index)", "was not applied, because rights have changed")
            }
        } catch is RetiredEntry {
            return
        } catch {
            report("log entry \(index)", "could not be applied")
        }
    }

    /// Call this last. After a replay it reruns the steps, since an entry may have restored a permission, or may refer
    /// to something that is lost.
    package func finish() throws {
        // These rows were needed only during the replay, to keep a duplicate proposal from being applied twice.
        try clear(store.tables.proposals)
        let replayed = try store.environment.read { txn in try store.position(in: txn) }
        guard exchange(&position, with: replayed) != replayed else { return }
        try runSteps()
    }

    // MARK: For the steps

    package func lost(_ table: StateTable) -> LostRows { lostRows[table.name] ?? LostRows() }

    package func report(_ subject: String, _ text: String) {
        let loss = Loss(subject: subject, text: text)
        if reported.insert(loss).inserted { losses.append(loss) }
    }

    /// Reports a table's lost rows by key, for tables that no step can describe more precisely.
    ///
    /// - Parameter content: A description of what the table holds.
    package func reportLostRows(of table: StateTable, content: String) {
        let lost = lost(table)
        for key in lost.keys.sorted(by: { $0.lexicographicallyPrecedes($1) }) {
            report(content, "the entry \(StateKeys.describe(key)) is lost")
        }
        if !lost.gaps.isEmpty { report(content, "entries of unknown names may be lost") }
    }

    /// Runs `body` after all capabilities have recorded their resource and value numbers.
    package func afterAllSteps(_ body: @escaping () throws -> Void) { finalSteps.append(body) }

    /// Visits the rows of a table in batches, one transaction per batch. `body` may change any row.
    package func update(_ table: StateTable, _ body: (_ key: [UInt8], inout WriteTransaction) throws -> Void) throws {
        var start = Start<[UInt8]>.edge
        while true {
            var keys: [[UInt8]] = []
            try store.environment.write { txn in
                keys = []
                try table.raw.forEach(from: start, in: txn) { key, _ in
                    keys.append(key.array)
                    return keys.count < 5_000 ? .continue : .stop
                }
                for key in keys { try body(key, &txn) }
            }
            guard let last = keys.last else { return }
            start = .after(last)
        }
    }

    /// Deletes the rows whose key begins with a number that is not among `numbers`.
    package func deleteRows(of table: StateTable, exceptNumbers numbers: Set<UInt64>) throws {
        try update(table) { key, txn in
            if !numbers.contains(key.prefix(8).reduce(0) { $0 << 8 | UInt64($1) }) {
                try table.raw.delete(key.span.bytes, in: &txn)
            }
        }
    }

    package func clear(_ tables: StateTable...) throws {
        try store.environment.write { txn in for table in tables { try table.raw.deleteAll(in: &txn) } }
    }

    package func seal(_ row: [UInt8], in table: StateTable, key: [UInt8], _ txn: inout WriteTransaction) throws {
        try store.sealOutsideLog(row, in: table, key: ShortBytes { $0.write(raw: key) }, &txn)
    }
}
