internal import CommandLine
package import API

/// A read-only query that a command can send over the admin socket or the API.
///
/// Over the API it is the operation `Conclave.NAME` and needs the permission `conclave:NAME`; its members are the
/// input, as JSON in snake case. The API exposes only the queries that a capability lists in
/// `Service.adminQueries(_:)`.
package protocol AdminQuery: Codable, Sendable {
    /// The output. Clients refuse JSON above `Failover.responseMebibytesMax`, so use a ``PagedAnswer`` for output that
    /// grows with the data.
    associatedtype Answer: Codable, Sendable

    static var name: String { get }
    /// Either `status` or `scan`.
    static var cost: CostClass { get }
    /// If false, callers may request a stale read, which commands do when the cluster has no quorum.
    static var requiresQuorum: Bool { get }

    /// Runs the query on the node, for a caller who is already authorized.
    ///
    /// - Throws: `CommandFailure` if the query cannot be answered; `APIError` for any other refusal.
    func answer(for viewer: Viewer, on node: NodeContext) async throws -> Answer

    /// Sends the query over the admin socket, with ``AdminClient/query(_:)`` or with requests of its own.
    func send(_ node: AdminClient) async throws -> Answer
}

/// One page of an answer. The query must have a `nextToken` member too. The API encrypts the token and binds it to the
/// caller and the query.
///
/// A page whose last member is `"waiting":true` only reports that nothing is new, and is not audited.
package protocol PagedAnswer {
    var nextToken: String? { get set }
}
