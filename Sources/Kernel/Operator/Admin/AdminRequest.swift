package import AuditRecords
package import FoundationEssentials

/// A request from a CLI command to a running node: one line of JSON over the socket in the data directory, which only
/// the directory's owner can reach. The response is one result line, followed by a body until the connection closes.
///
/// The request line is an object with one member, whose name is unique among requests. Commands and nodes of two
/// releases must interoperate.
package protocol AdminRequest: Codable, Sendable {
    /// The name of the request's single member: the line is `{"KEY":{"_0":REQUEST}}`. Nil for an enum whose case
    /// names serve as the member names.
    static var jsonWrapperKey: String? { get }
    /// How long the node may stay silent before or during its response, in seconds. A change must wait for consensus.
    var timeoutSeconds: Int { get }
    /// The fields of the request's audit record; nil for a status query, which is not audited.
    var auditFields: AuditFields? { get }
}

extension AdminRequest {
    /// Encodes the request as a line, without the newline.
    func line() throws -> Data {
        guard let jsonWrapperKey = Self.jsonWrapperKey else { return try JSONEncoder().encode(self) }
        return try JSONEncoder().encode([jsonWrapperKey: ["_0": self]])
    }

    /// - Returns: Nil if the line is a different type of request.
    package init?(line: Data) {
        let request =
            if let jsonWrapperKey = Self.jsonWrapperKey {
                (try? JSONDecoder().decode([String: [String: Self]].self, from: line))?[jsonWrapperKey]?["_0"]
            } else {
                try? JSONDecoder().decode(Self.self, from: line)
            }
        guard let request else { return nil }
        self = request
    }
}

/// The first line of a response.
struct AdminResult: Codable, Sendable {
    /// Nil on success; otherwise the error message.
    var error: String?
}
