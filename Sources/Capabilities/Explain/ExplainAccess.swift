internal import API
internal import Operator
internal import State

/// The admin query behind `conclave access explain`; it wraps an ``AccessQuery``.
struct ExplainAccess: AdminQuery {
    static let name = "ExplainAccess"
    static let cost = CostClass.scan
    static let requiresQuorum = true

    let principal: String
    let action: String
    let resource: String
    let context: [String: [String]]?

    private var accessQuery: AccessQuery {
        AccessQuery(principal: principal, action: action, resource: resource, context: context ?? [:])
    }

    func answer(for viewer: Viewer, on node: NodeContext) async throws -> AccessAnswer {
        var query = accessQuery
        // A client that signs for a failover region asks about calls like its own.
        if let region = viewer.call?.failover?.region.name, query.requestedRegion == nil {
            query.context["aws:RequestedRegion"] = [region]
        }
        return try await query.answer(by: try node.services(), within: viewer.onlyAccount)
    }

    func send(_ node: AdminClient) throws -> AccessAnswer {
        try node.send(ExplainAccessRequest(query: accessQuery))
    }
}
