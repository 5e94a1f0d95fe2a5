internal import AuditRecords
internal import Operator

/// Moves clients off a node, for ``LeaveCommand``.
struct DrainConnectionsRequest: AdminRequest {
    struct Report: Codable, Sendable {
        /// How many client connections the node had, and has ended.
        let connectionCount: Int
    }

    static let path = ["drainConnections"]
    static let impact = AdminImpact.intended
    var timeoutSeconds: Int { 15 }
    /// Nil, since the request neither reads nor changes data. The removal that follows it is audited.
    var auditFields: AuditFields? { nil }

    func answer(on node: NodeContext) async -> Report {
        Report(connectionCount: await node.retireClientConnections(idleGrace: ChartOrchestrator().idleConnectionGrace))
    }
}
