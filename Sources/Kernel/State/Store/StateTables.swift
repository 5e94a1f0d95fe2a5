package import LMDB
import Synchronization

/// One table of the replicated state, with the name that its rows are sealed and hashed under.
package final class StateTable: Sendable {
    package let name: String
    package let raw: RawTable
    package let changedRows = ChangedRows()
    /// A ``TableIndex`` for each type of ``RowGroup`` that has been used.
    let indexes = Mutex<[ObjectIdentifier: any Sendable]>([:])

    init(name: String, raw: RawTable) {
        self.name = name
        self.raw = raw
    }
}

/// The open tables of the replicated state. Each capability adds a property for each of its own.
package final class StateTables: Sendable {
    /// All tables, in snapshot order.
    package let all: [StateTable]
    private let bySnapshotOrder: [StateTable?]

    init(_ environment: Environment, _ schema: Schema) throws {
        var tablesByOrder = [StateTable?](repeating: nil, count: Int(UInt8.max) + 1)
        let rawTables = try environment.openChecksummedTables(
            schema.tables.map { .init(name: $0.name, hasRowChecksums: $0.hasRowChecksums) })
        for (table, raw) in zip(schema.tables, rawTables) {
            tablesByOrder[Int(table.snapshotOrder)] = StateTable(name: table.name, raw: raw)
        }
        self.bySnapshotOrder = tablesByOrder
        all = tablesByOrder.compactMap { $0 }
    }

    package subscript(description: TableDescription) -> StateTable {
        guard let table = bySnapshotOrder[Int(description.snapshotOrder)] else {
            preconditionFailure("the schema has no table '\(description.name)'")
        }
        return table
    }

    package var accounts: StateTable { self[.accounts] }
    var accessKeys: StateTable { self[.accessKeys] }
    var nodes: StateTable { self[.nodes] }
    var joinTokens: StateTable { self[.joinTokens] }
    package var cluster: StateTable { self[.cluster] }
    var proposals: StateTable { self[.proposals] }
    var proposalOrder: StateTable { self[.proposalOrder] }
    package var identities: StateTable { self[.identities] }
    var audit: StateTable { self[.audit] }
    var meta: StateTable { self[.meta] }
}

/// The kernel's tables.
extension TableDescription {
    /// Account -> sealed ``AccountRecord``.
    static let accounts = TableDescription("accounts", snapshotOrder: 5, sweep: .sealed(.accounts), verify: nil)
    /// Access key id -> sealed ``StoredAccessKey``.
    static let accessKeys = TableDescription(
        "accessKeys", snapshotOrder: 6,
        sweep: .sealed(.accessKeys) { row, _, transition in try transition.rewrap(accessKey: row) },
        verify: nil)
    /// Node id -> sealed ``NodeRecord``. Rows are never deleted.
    static let nodes = TableDescription("nodes", snapshotOrder: 7, sweep: .sealed(.nodes), verify: nil)
    /// SHA-256 of a join token's secret -> sealed ``JoinTokenRecord``.
    static let joinTokens = TableDescription("joinTokens", snapshotOrder: 8, sweep: .sealed(.joinTokens), verify: nil)
    /// Name -> a sealed cluster-wide record: the ``ClusterRecord`` or a record of a capability.
    package static let cluster = TableDescription(
        "cluster", snapshotOrder: 9,
        sweep: .sealed(.cluster) { row, key, transition in try transition.rewrap(clusterRow: row, at: key) },
        verify: nil)
    /// Proposal ID -> outcome, for the last ``StateLimits/deduplicationEntryCount`` log entries.
    static let proposals = TableDescription(
        "proposals", snapshotOrder: 10, sweep: nil, verify: nil, hasRowChecksums: false)
    /// Log index -> proposal ID, which gives the order in which proposals are pruned.
    static let proposalOrder = TableDescription(
        "proposalOrder", snapshotOrder: 11, sweep: nil, verify: nil, hasRowChecksums: false)
    /// Account, key of the identity -> sealed record of a user, a group, a role or a policy. See ``ChangeIdentities``.
    package static let identities = TableDescription(
        "identities", snapshotOrder: 13,
        sweep: .sealed(.identities) { row, key, transition in
            try transition.rewrap(identity: row, at: key).content ?? row
        },
        verify: nil)
    /// Node -> sealed ``AuditAnchor``; node and log index -> sealed ``PendingAuditRecords``.
    static let audit = TableDescription(
        "audit", snapshotOrder: 22, sweep: .sealed(.audit), verify: nil, hasRowChecksums: false)
    /// The state's identity and its ``MachinePosition``. Not covered by the state hash, which it stores.
    static let meta = TableDescription("meta", snapshotOrder: .max, sweep: nil, verify: nil, hasRowChecksums: false)
}
