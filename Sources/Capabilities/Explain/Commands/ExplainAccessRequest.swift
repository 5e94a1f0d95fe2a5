internal import AuditRecords
internal import Operator

/// Carries ``ExplainAccess`` over the admin socket.
struct ExplainAccessRequest: AdminRequest {
    let query: AccessQuery

    enum CodingKeys: String, CodingKey { case query = "_0" }

    static let path = ["explainAccess"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? {
        AuditFields(
            .read, operation: ExplainAccess.name,
            ["principal": query.principal, "action": query.action, "resource": query.resource])
    }

    func answer(on node: NodeContext) async throws -> AccessAnswer { try await query.answer(by: try node.services()) }
}
