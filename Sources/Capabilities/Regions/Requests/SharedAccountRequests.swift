internal import AuditRecords
internal import CommandLine
internal import Logging
internal import Operator
internal import Processes
internal import RegionLinks
internal import Replicas
internal import State

struct ShowSharedAccountsRequest: AdminRequest {
    static let path = ["region", "_0", "accounts"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? { nil }

    func answer(on node: NodeContext) async throws -> RegionAccounts {
        var accounts = RegionAccounts(try await node.regionHandler().accounts())
        if let home = accounts.home, !accounts.contestedAccounts.isEmpty,
            try await runBlocking({ [store = node.store] in try store.standby.followsFormerPrimary(home) })
        {
            accounts.followsFormerPrimary = true
        }
        return accounts
    }
}

struct ShareAccountsRequest: AdminRequest {
    let region: String

    enum CodingKeys: String, CodingKey { case region = "with" }

    static let path = ["region", "_0", "shareAccounts"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? { AuditFields(.write, ReplicasAuditAction.shareAccounts, ["with": region]) }

    func answer(on node: NodeContext) async throws { try await node.regionHandler().shareAccounts(with: region) }
}

struct FollowAccountsRequest: AdminRequest {
    let region: String

    enum CodingKeys: String, CodingKey { case region = "of" }

    static let path = ["region", "_0", "followAccounts"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? { AuditFields(.write, ReplicasAuditAction.followAccounts, ["of": region]) }

    func answer(on node: NodeContext) async throws { try await node.regionHandler().followAccounts(of: region) }
}

/// Discards an account's local users, roles and policies in favour of the home region's.
struct ReplaceAccountRequest: AdminRequest {
    let account: String
    let keepsHomeKeys: Bool?

    enum CodingKeys: String, CodingKey {
        case account = "_0"
        case keepsHomeKeys
    }

    static let path = ["region", "_0", "replaceAccount"]
    static let impact = AdminImpact.needsConsent
    var auditFields: AuditFields? {
        AuditFields(
            .write, ReplicasAuditAction.replaceAccount,
            ["account": account, "keep_home_keys": keepsHomeKeys == true ? "true" : nil])
    }

    func answer(on node: NodeContext) async throws {
        let handler = try node.regionHandler()
        let cluster = handler.localCluster
        guard let id = AccountID(account) else { throw CommandFailure("invalid account number: expected 12 digits") }
        let consequence = "the account \(id) stays as it is"
        if keepsHomeKeys == true, case let shared = try await handler.accounts(),
            shared.locallyRevokedKeyIDs[id] != nil,
            shared.accounts.contains(where: { $0.account == id && $0.syncState != nil })
        {
            try handler.requireSuccess(
                try await cluster.proposeAndWait(.accounts(.discardLocalRevocations), in: id), consequence)
        }
        try handler.requireSuccess(try await cluster.proposeAndWait(.accounts(.replaceAccount), in: id), consequence)
        cluster.logger.notice(
            "an operator replaced an account with the home region's copy", metadata: ["account": "\(id)"])
    }
}

struct LeaveAccountsRequest: AdminRequest {
    /// The operator's consent to the ``StandInPlan``.
    var endsStandIn: Bool?

    static let path = ["region", "_0", "leaveAccounts"]
    static let impact = AdminImpact.needsConsent
    var auditFields: AuditFields? {
        AuditFields(.write, ReplicasAuditAction.leaveAccounts, ["endsStandIn": endsStandIn?.description])
    }

    func answer(on node: NodeContext) async throws {
        let handler = try node.regionHandler()
        try await handler.planLeavingAccounts().require(consent: endsStandIn)
        let outcome = try await handler.localCluster.proposeAndWait(.accounts(.leave))
        try handler.requireSuccess(outcome, "the accounts stay as they are")
        handler.localCluster.logger.notice("an operator stopped sharing accounts with other regions")
    }
}
