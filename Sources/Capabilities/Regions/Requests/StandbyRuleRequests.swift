internal import AuditRecords
internal import CommandLine
internal import Encodings
internal import Operator
internal import Processes
internal import RegionLinks
internal import Replicas
internal import Secrets
internal import Standby
internal import State

struct AddStandbyRulesRequest: AdminRequest {
    let region: String
    let account: String?
    let prefixes: [String]

    static let path = ["standby", "_0", "add"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? { AuditFields(.addStandbyRule, region: region, account: account, prefixes: prefixes) }

    func answer(on node: NodeContext) async throws -> StandbyList {
        let (handler, store) = (try node.regionHandler(), node.store)
        let rules = try StandbyRule.parse(account: account, prefixes: prefixes)
        try await handler.addStandbyRules(rules, for: region)
        async let accountWarning = handler.accountSharingWarning(for: region)
        let policyWarnings = try await handler.policyWarningsAfterKeyComparison(with: region)
        let warnings = (try await accountWarning.map { [$0] } ?? []) + policyWarnings
        let unmatched = try await runBlocking { try store.standby.unmatchedRules(among: prefixes.isEmpty ? [] : rules) }
        var list = try await runBlocking { try StandbyList(store) }
        list.warnings = warnings + unmatched.map { NameSelection($0.prefix).noMatchWarning + "." }
        return list
    }
}

/// Removes rules; without an account and prefixes, all rules of the region.
struct RemoveStandbyRulesRequest: AdminRequest {
    let region: String
    let account: String?
    let prefixes: [String]
    /// The operator's consent to the ``StandInPlan``.
    var endsStandIn: Bool?

    static let path = ["standby", "_0", "remove"]
    static let impact = AdminImpact.needsConsent
    var auditFields: AuditFields? {
        AuditFields(.removeStandbyRule, region: region, account: account, prefixes: prefixes, endsStandIn: endsStandIn)
    }

    /// - Returns: An empty list for all rules.
    func rules() throws -> [StandbyRule] {
        account == nil && prefixes.isEmpty ? [] : try StandbyRule.parse(account: account, prefixes: prefixes)
    }

    func answer(on node: NodeContext) async throws -> StandbyList {
        let handler = try node.regionHandler()
        let rules = try rules()
        try await handler.planRemoving(rules, for: region).require(consent: endsStandIn)
        try await handler.removeStandbyRules(rules, for: region)
        return try await runBlocking { try StandbyList(node.store) }
    }
}

struct ListStandbyRulesRequest: AdminRequest {
    static let path = ["standby", "_0", "list"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? { nil }

    func answer(on node: NodeContext) async throws -> StandbyList {
        try await node.regionHandler().localCluster.handle.catchUp()
        return try await runBlocking { try StandbyList(node.store) }
    }
}

extension AuditFields {
    fileprivate init(
        _ action: ReplicasAuditAction, region: String, account: String?, prefixes: [String], endsStandIn: Bool? = nil
    ) {
        let prefixList = prefixes.isEmpty ? nil : prefixes.joined(separator: ",")
        self.init(
            .write, action,
            ["region": region, "account": account, "prefixes": prefixList, "endsStandIn": endsStandIn?.description])
    }
}

extension StandbyRule {
    fileprivate static func parse(account accountText: String?, prefixes: [String]) throws -> [StandbyRule] {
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
