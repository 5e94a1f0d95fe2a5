internal import AuditRecords
internal import AuditTrail
internal import Operator

// The requests from `conclave audit repair` to the local node.

struct BeginAuditRepairRequest: AdminRequest {
    struct Answer: Codable {
        let node: UInt64
        let hasTrail: Bool
    }

    static let path = ["auditRepair", "_0", "begin"]
    static let impact = AdminImpact.harmless
    var timeoutSeconds: Int { 120 }
    var auditFields: AuditFields? { nil }

    func answer(on node: NodeContext) async throws -> Answer {
        let copier = try node.auditHandler.copier
        return Answer(node: copier.localNodeID, hasTrail: copier.trail?.isUnused == false)
    }
}

/// Rebuilds the file that a finding refers to.
struct RebuildAuditFileRequest: AdminRequest {
    let chain: ChainID
    let finding: Verification.Finding
    /// To continue, the previous answer's ``RepairedFile/next``.
    let start: UInt64?

    enum CodingKeys: String, CodingKey { case chain = "_0", finding = "_1", start = "from" }

    static let path = ["auditRepair", "_0", "rebuild"]
    static let impact = AdminImpact.harmless
    var timeoutSeconds: Int { 120 }
    var auditFields: AuditFields? {
        AuditFields(
            .write, AuditCapabilityAction.repairAuditTrail,
            ["node": "\(chain.node)", "record": "\(start ?? finding.record)", "problem": finding.problem])
    }

    func answer(on node: NodeContext) async throws -> RepairedFile {
        try await FileRepair(copier: node.auditHandler.copier).rebuild(chain, finding, from: start)
    }
}

/// Accepts a loss of records, so that it is no longer reported.
struct AcceptAuditLossRequest: AdminRequest {
    let chain: ChainID
    /// The first record of the damage or, with ``isOfAnchor``, the first of the anchored records that the node no longer
    /// had when it started.
    let record: UInt64
    let isOfAnchor: Bool
    let reason: String

    enum CodingKeys: String, CodingKey { case chain = "_0", record, isOfAnchor, reason }

    static let path = ["auditRepair", "_0", "accept"]
    static let impact = AdminImpact.needsConsent
    var timeoutSeconds: Int { 120 }
    var auditFields: AuditFields? {
        AuditFields(
            .write, AuditCapabilityAction.acceptAuditLoss,
            ["node": "\(chain.node)", "record": "\(record)", "reason": reason])
    }

    func answer(on node: NodeContext) async throws {
        try await FileRepair(copier: node.auditHandler.copier).accept(lossAt: record, of: chain, isOfAnchor: isOfAnchor)
    }
}
