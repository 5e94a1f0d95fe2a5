internal import API
internal import CommandLine
internal import Operator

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
        try await accessQuery.answer(by: try node.services(), within: viewer.onlyAccount)
    }

    func send(_ node: AdminClient) throws -> AccessAnswer {
        try JSONText.value(AccessAnswer.self, from: try node.sendRequest(accessQuery))
    }
}
