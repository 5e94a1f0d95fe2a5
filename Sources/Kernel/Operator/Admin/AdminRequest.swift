package import AuditRecords
package import Crypto

/// A request from a CLI command to a running node: one line of JSON over the socket in the data directory, which only
/// the directory's owner can reach. The response is one result line, followed by a body until the connection closes.
///
/// The stored properties are the request's JSON members. Commands and nodes of two releases must interoperate, so a
/// new member is optional, and `admin-requests.tsv` in the tests pins every line.
package protocol AdminRequest: Codable, Sendable {
    /// What the response body holds: nothing, JSON, `SecretBytes` or an ``AdminStream/Body``. An optional answer is nil
    /// if the body is empty.
    associatedtype Answer: Sendable

    /// The names of the objects around the request: for `["region", "_0", "list"]`, the line is
    /// `{"region":{"_0":{"list":REQUEST}}}`. No request's path begins with another's.
    static var path: [String] { get }
    static var impact: AdminImpact { get }
    /// Whether a node below ``FeatureLevel/oldestServed`` answers the request, before any capability has started. Only
    /// for requests that show, finish or unblock the upgrade, or save a snapshot.
    static var isAnsweredBeforeServing: Bool { get }
    /// How long the node may stay silent before or during its response, in seconds. A change must wait for consensus.
    var timeoutSeconds: Int { get }
    /// The fields of the request's audit record; nil for a status query, which is not audited.
    var auditFields: AuditFields? { get }

    /// Runs the request on the node.
    ///
    /// - Throws: `CommandFailure` with the sentence that the command prints.
    func answer(on node: NodeContext) async throws -> Answer

    /// Encodes an answer. Each kind of ``Answer`` has a default.
    static func response(for answer: Answer) -> AdminHandler.Response
}

/// Whether a request can stop clients or lose data. A test runs every command in every state of a pair of regions, and
/// lets only an ``intended`` one stop the application unasked.
package enum AdminImpact: Sendable {
    /// It can do neither.
    case harmless
    /// It can as a side effect. Where it would, it is refused, or needs the operator's confirmation.
    case needsConsent
    /// That is its purpose, as with closing a node or disabling a key.
    case intended
}

extension AdminRequest {
    package static var isAnsweredBeforeServing: Bool { false }
    package var timeoutSeconds: Int { 60 }
}

extension AdminRequest where Answer == Void {
    package static func response(for answer: Void) -> AdminHandler.Response { .init() }
}

extension AdminRequest where Answer: Codable {
    package static func response(for answer: Answer) -> AdminHandler.Response {
        let response = AdminHandler.Response(json: answer)
        return response.body.withUnsafeBytes { $0.elementsEqual("null".utf8) } ? .init() : response
    }
}

extension AdminRequest where Answer == SecretBytes {
    package static func response(for answer: SecretBytes) -> AdminHandler.Response { .init(body: answer) }
}

extension AdminRequest where Answer == AdminStream.Body {
    package static func response(for answer: Answer) -> AdminHandler.Response { .init(stream: answer) }
}

/// The first line of a response.
struct AdminResult: Codable, Sendable {
    /// Nil on success; otherwise the error message.
    var error: String?
}
