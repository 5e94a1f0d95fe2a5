internal import AWSClient
package import HTTPClient
internal import JSON

extension APIClient {
    /// Whether the cluster would certainly deny the action. Ask this before an optional call, so that correct use
    /// leaves no denial in the audit trail. The query counts against the caller's audit quota for unprivileged calls,
    /// so it does not belong in something as frequent as a program's start.
    ///
    /// - Parameter resource: A name or an ARN.
    /// - Returns: False if the server does not answer such queries.
    package func lacksPermission(_ action: String, on resource: String) async throws(ClientFailure) -> Bool {
        let answer = try await call("ListMissingRights", of: "Conclave", isIdempotent: true) { json in
            json.array("Questions", [action]) { json, action in
                json.object { json in
                    json.member("Action", action)
                    json.member("Resource", resource)
                }
            }
        }
        return answer.json?.list("Answers").first?["Missing"]?.text != nil
    }
}
