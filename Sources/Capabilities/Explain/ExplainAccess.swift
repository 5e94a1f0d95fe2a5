internal import API
internal import CommandLine
internal import Operator

/// An ``AccessQuestion`` as `conclave access explain` asks it.
struct ExplainAccess: Look {
    static let name = "ExplainAccess"
    static let cost = CostClass.scan
    static let needsMajority = true

    let principal: String
    let action: String
    let resource: String
    let context: [String: [String]]?

    private var question: AccessQuestion { AccessQuestion(principal: principal, action: action, resource: resource, context: context ?? [:]) }

    func answer(for viewer: Viewer, on node: NodeContext) async throws -> AccessAnswer {
        try await question.answer(by: try node.services(), within: viewer.onlyAccount)
    }

    func ask(_ node: AdminClient) throws -> AccessAnswer { try JSONText.value(AccessAnswer.self, from: try node.ask(question)) }
}
