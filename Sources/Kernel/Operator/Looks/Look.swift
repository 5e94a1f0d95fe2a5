package import API

/// A question that changes nothing, and that a command may ask on the admin socket or over the API.
///
/// Over the API it is the operation `Conclave.NAME` under the right `conclave:NAME`, and its members are the input, as JSON in snake case.
/// Only the looks that a capability names in `Service.looks(_:)` are reachable there.
package protocol Look: Codable, Sendable {
    /// The output. Its JSON must stay under ``Lookout/answerByteCountMax``; a longer one is a ``PagedAnswer``.
    associatedtype Answer: Codable, Sendable

    static var name: String { get }
    /// `status` or `scan`.
    static var cost: CostClass { get }
    /// If false, callers may ask for a stale read, and commands do so when the cluster has no majority.
    static var needsMajority: Bool { get }

    /// Runs on the node, for a caller who has the right.
    ///
    /// - Throws: `CommandFailure` or `OperatorError` for a question that has no answer; `APIError` for another refusal.
    func answer(for viewer: Viewer, on node: NodeContext) async throws -> Answer

    /// Asks on the admin socket: with ``AdminClient/look(_:)``, or with the requests that nodes of earlier releases know.
    func ask(_ node: AdminClient) async throws -> Answer
}

/// One page of an answer. Its look has a member `nextToken` too. The API encrypts the token, and binds it to the caller and the question.
///
/// A page whose last member is `"waiting":true` says only that there is no news, and gets no audit record.
package protocol PagedAnswer {
    var nextToken: String? { get set }
}
