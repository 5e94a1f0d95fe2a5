internal import AuditRecords
internal import CommandLine
internal import Encodings
internal import LMDB
internal import Operator
internal import Processes
internal import RegionLinks
internal import Replicas
internal import Secrets
internal import Standby
internal import State

/// The requests that `conclave region standby add`, `list` and `remove` send to a running node. The response body of
/// each is a ``StandbyList``.
enum StandbyRequest: AdminRequestEnum {
    case add(region: String, account: String?, prefixes: [String])
    /// Without an account and prefixes, removes all rules of the region.
    case remove(region: String, account: String?, prefixes: [String])
    case list

    static var jsonWrapperKey: String? { "standby" }
    var timeoutSeconds: Int { 60 }

    var auditFields: AuditFields? {
        func fields(_ action: ReplicasAuditAction, _ region: String, _ account: String?, _ prefixes: [String])
            -> AuditFields
        {
            let prefixList = prefixes.isEmpty ? nil : prefixes.joined(separator: ",")
            return AuditFields(.write, action, ["region": region, "account": account, "prefixes": prefixList])
        }
        return switch self {
        case .add(let region, let account, let prefixes): fields(.addStandbyRule, region, account, prefixes)
        case .remove(let region, let account, let prefixes): fields(.removeStandbyRule, region, account, prefixes)
        case .list: nil
        }
    }

    func answer(by handler: RegionHandler?) async throws -> AdminHandler.Response {
        guard let handler else { throw CommandFailure.notServingYet }
        let store = handler.localCluster.store
        var warnings: [String]?
        switch self {
        case .add(let region, let account, let prefixes):
            let rules = try Self.rules(account, prefixes)
            try await handler.addStandbyRules(rules, for: region)
            async let accountWarning = handler.accountSharingWarning(for: region)
            let policyWarnings = try await handler.policyWarningsAfterKeyComparison(with: region)
            warnings = (try await accountWarning.map { [$0] } ?? []) + policyWarnings
            let unmatched = try await runBlocking {
                try store.standby.unmatchedRules(among: prefixes.isEmpty ? [] : rules)
            }
            warnings? += unmatched.map { NameSelection($0.prefix).noMatchWarning + "." }
        case .remove(let region, let account, let prefixes):
            let rules = account == nil && prefixes.isEmpty ? [] : try Self.rules(account, prefixes)
            try await handler.removeStandbyRules(rules, for: region)
        case .list: try await handler.localCluster.handle.catchUp()
        }
        var list = try await runBlocking { try StandbyList(store) }
        list.warnings = warnings
        return AdminHandler.Response(json: list)
    }

    private static func rules(_ accountText: String?, _ prefixes: [String]) throws -> [StandbyRule] {
        let account = try accountText.map {
            guard let account = AccountID($0) else {
                throw CommandFailure("invalid account number: expected 12 digits")
            }
            return account
        }
        guard prefixes.count <= StandbyRule.countMax else {
            throw CommandFailure("a region has at most \(StandbyRule.countMax) rules; use shorter prefixes")
        }
        // A parameter's name has no characters that a secret's name lacks.
        guard prefixes.allSatisfy({ SecretName($0) != nil }) else {
            throw CommandFailure(
                "invalid prefix: give the start of a name, with up to \(StandbyRule.prefixBytesMax) "
                    + "letters, digits and /_+=.@- and without wildcards")
        }
        return (prefixes.isEmpty ? [""] : prefixes).map { StandbyRule(account: account, prefix: $0) }
    }
}

/// The response body for a ``StandbyRequest``.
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
