internal import AuditRecords
internal import Operator
internal import Replicas

/// Lists the secrets and parameters that another region has overwritten or deleted.
struct ListReplacedItemsRequest: AdminRequest {
    let prefix: String?
    /// The ARN of an item to restore.
    var warningsFor: String?

    static let path = ["region", "_0", "replacedSecrets"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? { AuditFields(.read, ReplicasAuditAction.listReplacedSecrets) }

    func answer(on node: NodeContext) async throws -> ReplacedSecrets {
        let handler = try node.regionHandler()
        var list = try await handler.replacedSecrets(namePrefix: prefix ?? "")
        if let warningsFor { list.restoreWarnings = try await handler.restoreWarnings(for: warningsFor) }
        return list
    }
}

struct RestoreReplacedItemRequest: AdminRequest {
    let arn: String

    static let path = ["region", "_0", "restoreReplaced"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? { AuditFields(.write, ReplicasAuditAction.restoreReplacedSecret, ["secret": arn]) }

    func answer(on node: NodeContext) async throws { try await node.regionHandler().restoreReplaced(arn) }
}
