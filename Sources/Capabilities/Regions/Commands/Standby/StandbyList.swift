internal import CommandLine
internal import Encodings
internal import LMDB
internal import Replicas
internal import Secrets
internal import Standby
internal import State

/// The standby rules, and how far their replication is.
struct StandbyList: Codable, Sendable {
    struct Rule: Codable, Sendable {
        var primary: String
        var standby: String
        /// Nil for all accounts.
        var account: String?
        /// Nil for all names.
        var prefix: String?
    }

    struct Progress: Codable, Sendable {
        var region: String
        /// How many existing resources have been checked against the rules; nil once all have.
        var checked: UInt64?
        /// The number of resources with a change that the region has not confirmed.
        var pendingChanges: Int
        /// The number of replicas in the region that have been delivered, requested ones included.
        var replicated = 0
        var failed = 0
    }

    var rules: [Rule] = []
    var progress: [Progress] = []
    /// Accounts that are not shared, keys and policies that differ between the regions, and prefixes that match
    /// nothing. Only `add` reports them.
    var warnings: [String]?

    /// Reads every replication row, so it blocks the calling thread.
    init(_ store: StateStore) throws {
        func append(_ rules: [StandbyRule], from primary: String, to standby: String) {
            self.rules += rules.map {
                Rule(primary: primary, standby: standby, account: $0.account?.description, prefix: $0.prefix.nonEmpty)
            }
        }
        for record in try store.standby.records(.outgoing) {
            append(record.rules, from: store.scope.region, to: record.region)
            progress.append(
                Progress(
                    region: record.region, checked: record.backfill?.visitedCount,
                    pendingChanges: try store.replicas.backlog(of: record.region).count))
        }
        if !progress.isEmpty { try countReplicas(in: store) }
        for record in try store.standby.records(.incoming) {
            append(record.rules, from: record.region, to: store.scope.region)
        }
    }

    private mutating func countReplicas(in store: StateStore) throws {
        try store.environment.read { txn in
            try store.replicas.forEachReplication(in: txn) { row in
                for replica in row.replication.replicas {
                    guard let index = progress.firstIndex(where: { $0.region == replica.region }) else { continue }
                    switch replica.status {
                    case .inSync: progress[index].replicated += 1
                    case .failed: progress[index].failed += 1
                    case .inProgress: break
                    }
                }
            }
        }
    }

    var text: String {
        guard !rules.isEmpty else { return "There is no standby rule.\n" }
        let rows = rules.map { [$0.primary, $0.standby, $0.account ?? "all", $0.prefix ?? "all"] }
        let lines = progress.map { row in
            let backfill = row.checked.map { " Existing secrets and parameters checked so far: \($0)." } ?? ""
            let advice = row.failed > 0 ? " 'conclave status' shows the causes." : ""
            return
                "\(row.region): \(row.replicated) replicated, \(row.pendingChanges) waiting, \(row.failed) failed.\(advice)\(backfill)\n"
        }
        return TextTable.text(["PRIMARY", "STANDBY", "ACCOUNT", "PREFIX"], rows) + lines.joined()
            + (warnings ?? []).map { "Warning: \($0)\n" }.joined()
    }
}
