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
        var endpoints = try source.endpoints()
        // With no endpoints, `require` throws an error that names the missing setting.
        if endpoints.isEmpty { endpoints = [try source.require("endpoint-url", "cluster to ask", APIEndpoint.parse)] }
        self.endpoints = endpoints + (try Self.otherNodes(beside: endpoints, source))
    }

    /// `AWS_ENDPOINT_URL` holds only one address for AWS's tools, so `CONCLAVE_ENDPOINTS` lists all nodes. A list
    /// without that address belongs to another cluster and is ignored.
    private static func otherNodes(beside endpoints: [APIEndpoint], _ source: ClientSettingsSource)
        throws(CommandFailure) -> [APIEndpoint]
    {
        let name = EnvironmentVariables.name(of: "endpoints")
        guard endpoints.count == 1, source.rawSetting("endpoint-url", in: .flag) == nil,
            let list = source.variable(name)
        else { return [] }
        var nodes: [APIEndpoint] = []
        for item in RawSetting(text: list, origin: name).items { nodes.append(try item.parse(APIEndpoint.parse)) }
        return nodes.contains(endpoints[0]) ? nodes.filter { $0 != endpoints[0] } : []
    }

    /// The timeout is shorter if there is another node to fail over to.
    package var responseTimeout: TimeAmount { .seconds(endpoints.count > 1 ? 8 : 20) }

    /// The settings for the first node to try.
    package func settings(_ source: ClientSettingsSource) throws(CommandFailure) -> ClientSettings {
        try ClientSettings(source.withEndpoint(endpoints[0]))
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
