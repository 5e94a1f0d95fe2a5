package import HTTPClient

extension [APIEndpoint] {
    /// Sends a request to each endpoint in turn until one responds. A non-retryable error is thrown at once, since the
    /// next node would return the same.
    package func firstResponse<Response>(_ request: (APIEndpoint) async throws(ClientFailure) -> Response)
        async throws(ClientFailure) -> Response
    {
        var reasons: [String] = []
        for endpoint in self {
            do throws(ClientFailure) { return try await request(endpoint) } catch {
                guard error.isRetryable, count > 1, !Task.isCancelled else { throw error }
                reasons.append(error.description)
            }
        }
        throw ClientFailure(reasons.joined(separator: "; "), isRetryable: true)
    }
}
