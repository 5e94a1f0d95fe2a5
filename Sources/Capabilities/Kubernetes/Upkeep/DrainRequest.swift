internal import AuditRecords
internal import Operator

/// The admin socket request with which ``LeaveCommand`` moves clients off a node. The response body is a ``Report``.
enum DrainRequest: AdminRequestEnum {
    case drainConnections

    struct Report: Codable, Sendable {
        /// How many client connections the node had, and has ended.
        let connectionCount: Int
    }

    static var jsonWrapperKey: String? { nil }
    var timeoutSeconds: Int { 15 }
    /// Nil, since the request neither reads nor changes data. The removal that follows it is audited.
    var auditFields: AuditFields? { nil }

    func answer(on node: NodeContext) async -> AdminHandler.Response {
        let connectionCount = await node.retireClientConnections(idleGrace: ChartOrchestrator().idleConnectionGrace)
        return AdminHandler.Response(json: Report(connectionCount: connectionCount))
    }
}
