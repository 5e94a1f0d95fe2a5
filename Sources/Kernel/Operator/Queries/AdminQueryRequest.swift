internal import AuditRecords
internal import CommandLine

/// Wraps an ``AdminQuery`` for the admin socket. The response body is the query's answer.
struct AdminQueryRequest<Query: AdminQuery>: AdminRequest {
    /// The query. The property's name is part of the request's JSON.
    let question: Query

    static var jsonWrapperKey: String? { Query.name }
    var timeoutSeconds: Int { 60 }

    var auditFields: AuditFields? {
        var fields = AuditFields(.read, operation: Query.name)
        fields.add(.parameters, String(decoding: JSONText.bytes(question), as: UTF8.self))
        return fields
    }
}

extension AdminClient {
    /// Sends a query for which a capability has registered an `AdminRoute`.
    package func query<Query: AdminQuery>(_ adminQuery: Query) throws -> Query.Answer {
        try JSONText.value(Query.Answer.self, from: try sendRequest(AdminQueryRequest(question: adminQuery)))
    }
}
