package import CommandLine
package import HTTPClient
package import Logging
package import NIOCore

/// The nodes that a client can send requests to. Sticks with one node for as long as it responds.
package struct Failover: Sendable {
    private let endpoints: [APIEndpoint]
    private var currentIndex = 0

    /// Reads `endpoint-url`, a comma-separated list of addresses.
    package init(_ source: ClientSettingsSource) throws(CommandFailure) {
        endpoints = try source.endpoints()
    }

    /// The timeout is shorter if there is another node to fail over to.
    package var responseTimeout: TimeAmount { .seconds(endpoints.count > 1 ? 8 : 20) }

    /// The settings for the first node to try.
    package func settings(_ source: ClientSettingsSource) throws(CommandFailure) -> ClientSettings {
        try ClientSettings(source)
    }

    /// Tries each node once until one responds. A non-retryable error is thrown at once, since the next node would
    /// return the same.
    package mutating func send<Answer>(
        logger: Logger?, _ request: (APIEndpoint) async throws(ClientFailure) -> Answer
    ) async throws(ClientFailure) -> Answer {
        var reasons: [String] = []
        for _ in endpoints {
            do throws(ClientFailure) {
                let answer = try await request(endpoints[currentIndex])
                if !reasons.isEmpty {
                    let metadata: Logger.Metadata = [
                        "endpoint": "\(endpoints[currentIndex].url)", "reason": "\(reasons.joined(separator: "; "))",
                    ]
                    logger?.warning("changed to another node", metadata: metadata)
                }
                return answer
            } catch {
                guard error.isRetryable, endpoints.count > 1, !Task.isCancelled else { throw error }
                reasons.append(error.description)
                currentIndex = (currentIndex + 1) % endpoints.count
            }
        }
        throw ClientFailure(reasons.joined(separator: "; "), isRetryable: true)
    }

    package mutating func fetchCredentials(_ settings: ClientSettings, logger: Logger?) async throws(ClientFailure)
        -> AccessCredentials
    {
        // No node is involved here, so a failure is not a reason to fail over.
        if case .external(let external) = settings.identity, settings.roleARN == nil {
            return try await external.fetch()
        }
        let timeout = responseTimeout
        return try await send(logger: logger) {
            (endpoint: APIEndpoint) async throws(ClientFailure) -> AccessCredentials in
            try await CredentialsFetcher(settings: settings.withEndpoint(endpoint), responseTimeout: timeout).fetch()
        }
    }
}
