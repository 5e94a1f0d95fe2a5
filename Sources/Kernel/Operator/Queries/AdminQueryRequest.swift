internal import AuditRecords
internal import CommandLine

/// Wraps an ``AdminQuery`` for the admin socket.
struct AdminQueryRequest<Query: AdminQuery>: AdminRequest {
    /// The query. The property's name is part of the request's JSON.
    let question: Query

    static var path: [String] { [Query.name, "_0"] }
    static var impact: AdminImpact { .harmless }

    var auditFields: AuditFields? {
        var fields = AuditFields(.read, operation: Query.name)
        fields.add(.parameters, String(decoding: JSONText.bytes(question), as: UTF8.self))
        return fields
    }

    func answer(on node: NodeContext) async throws -> Query.Answer {
        try await question.answer(for: .operator, on: node)
    }
}

extension AdminQuery {
    /// The request that carries this query over the admin socket, for ``Capability/adminRequests``.
    package static var adminRequest: any AdminRequest.Type { AdminQueryRequest<Self>.self }
}

extension AdminClient {
    /// Sends a query whose ``AdminQuery/adminRequest`` a capability lists.
    package func query<Query: AdminQuery>(_ adminQuery: Query) throws -> Query.Answer {
        try send(AdminQueryRequest(question: adminQuery))
    }
}
