package import LMDB
import Synchronization

/// One table of the replicated state, with the name that its rows are sealed and hashed under.
package final class StateTable: Sendable {
    package let name: String
    package let raw: RawTable
    package let changedRows = ChangedRows()
    /// A ``TableIndex`` for each type of ``RowGroup`` that has been used.
    let indexes = Mutex<[ObjectIdentifier: any Sendable]>([:])

    init(name: String, raw: RawTable) { (self.name, self.raw) = (name, raw) }
}

/// The open tables of the replicated state. Each capability adds a property for each of its own.
package final class StateTables: Sendable {
    /// In the order of snapshots.
    package let all: [StateTable]
    private let byPlace: [StateTable?]

    init(_ environment: Environment, _ schema: Schema) throws {
        var byPlace = [StateTable?](repeating: nil, count: Int(UInt8.max) + 1)
        let opened = try environment.openChecksummedTables(schema.tables.map { .init(name: $0.name, isMirrored: $0.isMirrored) })
        for (table, raw) in zip(schema.tables, opened) { byPlace[Int(table.place)] = StateTable(name: table.name, raw: raw) }
        self.byPlace = byPlace
        all = byPlace.compactMap { $0 }
    }

    package subscript(description: TableDescription) -> StateTable {
        guard let table = byPlace[Int(description.place)] else { preconditionFailure("the schema lacks the table '\(description.name)'") }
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
    static let accounts = TableDescription("accounts", place: 5, sweep: .sealed(.accounts), verify: nil)
    /// Access key id -> sealed ``StoredAccessKey``.
    static let accessKeys = TableDescription(
        "accessKeys", place: 6, sweep: .sealed(.accessKeys) { row, _, step in try step.renew(accessKey: row) }, verify: nil)
    /// Node id -> sealed ``NodeRecord``. Rows are never deleted.
    static let nodes = TableDescription("nodes", place: 7, sweep: .sealed(.nodes), verify: nil)
    /// SHA-256 of a join token's secret -> sealed ``JoinTokenRecord``.
    static let joinTokens = TableDescription("joinTokens", place: 8, sweep: .sealed(.joinTokens), verify: nil)
    /// A word -> what there is once per cluster, sealed: the ``ClusterRecord``, the ``PodTrust``, and records of capabilities.
    static let cluster = TableDescription(
        "cluster", place: 9, sweep: .sealed(.cluster) { row, key, step in try step.renew(clusterRow: row, at: key) }, verify: nil)
    /// Proposal id -> outcome, of the last ``Limits/proposalsRemembered`` positions.
    static let proposals = TableDescription("proposals", place: 10, sweep: nil, verify: nil, isMirrored: false)
    /// Log index -> proposal id: the order in which proposals are forgotten.
    static let proposalOrder = TableDescription("proposalOrder", place: 11, sweep: nil, verify: nil, isMirrored: false)
    /// Account, key of the identity -> sealed record of a user, a group, a role or a policy. See ``ChangeIdentities``.
    package static let identities = TableDescription(
        "identities", place: 13, sweep: .sealed(.identities) { row, key, step in try step.renew(identity: row, at: key).content ?? row }, verify: nil)
    /// Node -> sealed ``AuditAnchor``; node and log index -> sealed ``AuditDebt``.
    static let audit = TableDescription("audit", place: 22, sweep: .sealed(.audit), verify: nil, isMirrored: false)
    /// Identity and ``MachinePosition``. Not part of the state hash, which it holds.
    static let meta = TableDescription("meta", place: .max, sweep: nil, verify: nil, isMirrored: false)
}
