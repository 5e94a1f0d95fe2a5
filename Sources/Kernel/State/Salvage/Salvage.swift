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
    /// The numbers of the resources that the steps have kept so far.
    package var resourceNumbers: Set<UInt64> = []
    /// The numbers of the appended rows, such as values, that the steps have kept so far.
    package var valueNumbers: Set<UInt64> = []

    /// Whether ``position`` is known to be exact, so that later log entries can be replayed.
    private(set) var hasExactPosition = false
    var position = MachinePosition.initial
    var lostRows: [String: LostRows] = [:]
    /// The highest log index and key term among the sealed rows.
    var revisionMax = UInt64(0)
    var keyTermMax = UInt32(1)

    private var reportedLosses: Set<Loss> = []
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
            hasExactPosition = true
        } else {
            position.appliedIndex = max(revisionMax, 1)
            position.appliedTerm = 1
            position.keyTerm = keyTermMax
        }
        store.keyring.activate(term: position.keyTerm)
        try store.environment.write { txn in
            try store.setPosition(position, in: &txn)
            try store.setLevel(.newest, in: &txn)
            // Restarting the migrations is safe, since they skip rows that already have the new layout.
            if !store.migrations.isEmpty {
                try store.setMigrationProgress(Migration.Progress(migrationIndex: 0), in: &txn)
            }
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
        hasExactPosition ? (position.appliedIndex, position.appliedTerm) : nil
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
                reportLoss("log entry \(index)", "was not applied, because rights have changed")
            }
        } catch is RetiredEntry {
            return
        } catch {
            reportLoss("log entry \(index)", "could not be applied")
        }
    }

    /// Call this last. After a replay it reruns the steps, since an entry may have restored a permission, or may refer
    /// to something that is lost.
    package func finish() throws {
        // These rows were needed only during the replay, to keep a duplicate proposal from being applied twice.
        try clear(store.tables.proposals)
        let replayedPosition = try store.environment.read { txn in try store.position(in: txn) }
        guard exchange(&position, with: replayedPosition) != replayedPosition else { return }
        try runSteps()
    }

    // MARK: For the steps

    /// Returns the rows of the table that could not be read from the source.
    package func missingRows(_ table: StateTable) -> LostRows { lostRows[table.name] ?? LostRows() }

    package func reportLoss(_ subject: String, _ text: String) {
        let loss = Loss(subject: subject, text: text)
        if reportedLosses.insert(loss).inserted { losses.append(loss) }
    }

    /// Reports a table's lost rows by key, for tables that no step can describe more precisely.
    ///
    /// - Parameter content: A description of what the table holds.
    package func reportLostRows(of table: StateTable, content: String) {
        let lost = missingRows(table)
        for key in lost.keys.sorted(by: { $0.lexicographicallyPrecedes($1) }) {
            reportLoss(content, "the entry \(StateKeys.describe(key)) is lost")
        }
        if !lost.gaps.isEmpty { reportLoss(content, "entries of unknown names may be lost") }
    }

    /// Runs `body` after all capabilities have recorded their resource and value numbers.
    package func afterAllSteps(_ body: @escaping () throws -> Void) { finalSteps.append(body) }

    /// Visits the rows of a table in batches, one transaction per batch. `body` may change any row.
    package func forEachKey(_ table: StateTable, _ body: (_ key: [UInt8], inout WriteTransaction) throws -> Void) throws
    {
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
        try forEachKey(table) { key, txn in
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
