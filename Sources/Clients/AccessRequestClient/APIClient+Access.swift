package import AWSClient
internal import HTTPClient
package import JSON

extension APIClient {
    /// Calls an operation on grants or access requests, and throws its refusal. All of them are safe to repeat.
    package func callAccessAPI(_ operation: String, _ write: (inout JSONWriter) -> Void) async throws -> JSONValue {
        let answer = try await call(operation, of: "Conclave", isIdempotent: true, write)
        return try successBody(of: answer, to: operation)
    }

    /// Returns the elements of the list `member` from all pages.
    package func listAll(_ member: String, of operation: String, _ write: (inout JSONWriter) -> Void = { _ in })
        async throws -> [JSONValue]
    {
        var elements: [JSONValue] = []
        var token: String?
        repeat {
            let page = try await callAccessAPI(operation) { json in
                write(&json)
                json.member("NextToken", ifPresent: token)
            }
            elements += page.list(member)
            token = page["NextToken"]?.text
        } while token != nil
        return elements
    }
}

extension JSONValue {
    package func texts(ifPresent name: String) -> [String]? { self[name] == nil ? nil : list(name).compactMap(\.text) }

    /// Whether the member is present and true.
    package func isTrue(_ name: String) -> Bool { if case .bool(true)? = self[name] { true } else { false } }
}
