package import HTTPClient

extension [APIEndpoint] {
    /// Sends a request to each address of each endpoint in turn until one responds. A non-retryable error is thrown at
    /// once, since the next node would return the same.
    package func firstResponse<Response>(_ request: (APIEndpoint) async throws(ClientFailure) -> Response)
        async throws(ClientFailure) -> Response
    {
        var failures: [ClientFailure] = []
        for endpoint in self {
            do throws(ClientFailure) {
                return try await endpoint.tryEachAddress { () async throws(ClientFailure) in try await request(endpoint)
                }
            } catch {
                guard error.isRetryable, !Task.isCancelled else { throw error }
                failures.append(error)
            }
        }
        throw failures.count == 1 ? failures[0] : ClientFailure(all: failures)
    }

    /// Repeats ``firstResponse(_:)`` as `policy` says, for a request that is safe to repeat.
    package func firstResponse<Response>(
        retrying policy: RetryPolicy, _ request: (APIEndpoint) async throws(ClientFailure) -> Response
    ) async throws(ClientFailure) -> Response {
        try await policy.run { () async throws(ClientFailure) in try await firstResponse(request) }
    }
}
