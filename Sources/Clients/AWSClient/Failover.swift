package import HTTPClient
package import Logging
package import NIOCore
internal import Synchronization

/// Sends each request to one of several equivalent servers. Stays with a server for as long as it responds, and reuses
/// connections. Thread-safe.
package final class Failover: Sendable {
    /// Enough for a page of secrets with all their tags, or for a few hundred thousand keys of Vault.
    package static let responseMebibytesMax = 16

    private struct State {
        /// How long a long-running client reuses a connection. Behind a proxy, only a new connection finds a moved name.
        var connectionAgeMax = TimeAmount.minutes(5)
        /// The servers whose last request failed, oldest failure first.
        var failedEndpoints: [APIEndpoint] = []
        var idleConnections: [HTTPSConnection] = []
    }

    /// Whether connections end when the server's name moves. That interrupts requests, so it suits only readers.
    var followsDNS: Bool { dnsPolicy != nil }
    private let dnsPolicy: DNSChangePolicy?
    private let tls: ClientTLS
    private let state = Mutex(State())

    package init(tls: ClientTLS, followsDNS: Bool = false) {
        self.tls = tls
        dnsPolicy = followsDNS ? DNSChangePolicy() : nil
    }

    /// - Parameter tls: Replaces the settings that this object was created with.
    func connect(to endpoint: APIEndpoint, tls: ClientTLS? = nil) async throws(ClientFailure) -> HTTPSConnection {
        try await HTTPSConnection.open(
            endpoint, tls: tls ?? self.tls, responseByteCountMax: Self.responseMebibytesMax << 20,
            dnsPolicy: dnsPolicy)
    }

    /// Returns how much longer a connection may be reused.
    func reuseSecondsLeft(of connection: HTTPSConnection) -> Int64 {
        guard followsDNS else { return .max }
        return (connection.openedAt + state.withLock { $0.connectionAgeMax } - .now()).nanoseconds / 1_000_000_000
    }

    func reuseConnections(for age: TimeAmount) { state.withLock { $0.connectionAgeMax = age } }

    func keepForReuse(_ connection: HTTPSConnection) { state.withLock { $0.idleConnections.append(connection) } }

    /// Returns the endpoints in the order in which they are tried: those that failed come last.
    func ordered(_ endpoints: [APIEndpoint]) -> [APIEndpoint] {
        let failed = state.withLock { $0.failedEndpoints }
        return endpoints.filter { !failed.contains($0) } + failed.filter(endpoints.contains)
    }

    func tryLast(_ endpoint: APIEndpoint) {
        state.withLock { $0.failedEndpoints = $0.failedEndpoints.filter { $0 != endpoint } + [endpoint] }
    }

    /// Whether the server has answered a request on a connection that is still open.
    func isConnected(to endpoint: APIEndpoint) -> Bool {
        removeUnusableConnections()
        return state.withLock { $0.idleConnections.contains { $0.endpoint == endpoint } }
    }

    /// Tries each server once until one succeeds, and remembers which ones failed.
    func tryEach<Answer>(
        of endpoints: [APIEndpoint], logger: Logger? = nil,
        _ attempt: (APIEndpoint) async throws(ClientFailure) -> Answer
    ) async throws(ClientFailure) -> Answer {
        func attemptFollowingDNS(_ endpoint: APIEndpoint) async throws(ClientFailure) -> Answer {
            do throws(ClientFailure) { return try await attempt(endpoint) } catch {
                guard error.isDNSChange, !Task.isCancelled else { throw error }
                for stale in takeIdleConnections(to: endpoint) { await stale.close() }
                return try await attempt(endpoint)
            }
        }
        var failures: [ClientFailure] = []
        return try await ordered(endpoints).firstResponse { endpoint async throws(ClientFailure) in
            do throws(ClientFailure) {
                let answer = try await attemptFollowingDNS(endpoint)
                state.withLock { $0.failedEndpoints.removeAll { $0 == endpoint } }
                if !failures.isEmpty {
                    logger?.warning(
                        "changed to another node",
                        metadata: ["endpoint": "\(endpoint.url)", "reason": "\(ClientFailure(all: failures))"])
                }
                return answer
            } catch {
                guard error.isRetryable, !Task.isCancelled else { throw error }
                tryLast(endpoint)
                failures.append(error)
                throw error
            }
        }
    }

    /// Sends a request to each server in turn, until one responds with neither a server error nor throttling.
    ///
    /// - Parameter isIdempotent: If false, a failure after the request may have taken effect is not retryable.
    /// - Parameter check: Runs before the request goes to a server, and throws if it must not go there.
    package func send(
        to endpoints: [APIEndpoint], isIdempotent: Bool, timeout: TimeAmount, logger: Logger? = nil,
        _ request: (HTTPSConnection) async throws(ClientFailure) -> ClientResponse,
        check: (APIEndpoint) async throws(ClientFailure) -> Void = { _ in }
    ) async throws(ClientFailure) -> ClientResponse {
        try await tryEach(of: endpoints, logger: logger) { endpoint async throws(ClientFailure) in
            try await check(endpoint)
            return try await send(toServer: endpoint, isIdempotent: isIdempotent, timeout: timeout, request)
        }
    }

    /// Sends a request to one server, on an idle connection if there is one.
    func send(
        toServer endpoint: APIEndpoint, isIdempotent: Bool, timeout: TimeAmount,
        _ request: (HTTPSConnection) async throws(ClientFailure) -> ClientResponse
    ) async throws(ClientFailure) -> ClientResponse {
        func send(on connection: HTTPSConnection) async throws(ClientFailure) -> ClientResponse {
            var connection = connection
            connection.responseTimeout = timeout
            do throws(ClientFailure) {
                let response = try await request(connection)
                guard response.status < 500, !response.isThrottled else {
                    throw ClientFailure(busy: connection.endpoint, response, refusal: response.refusal)
                }
                keepForReuse(connection)
                return response
            } catch {
                // Close in the background, since a hung server would block the shutdown of a connection.
                for stale in takeIdleConnections(to: connection.endpoint) + [connection] {
                    Task { await stale.close() }
                }
                if isIdempotent || !error.isRetryable || error.busy?.response.isThrottled == true { throw error }
                throw ClientFailure(
                    "\(error); the change may have been made, so check before you run the command again")
            }
        }
        if let connection = takeIdleConnection(to: endpoint) {
            do throws(ClientFailure) { return try await send(on: connection) } catch {
                // The server may have closed the idle connection just as the request was sent.
                guard error.isConnectionLost, !Task.isCancelled else { throw error }
            }
        }
        return try await send(on: try await connect(to: endpoint))
    }

    func closeIdleConnections() async {
        for connection in takeIdleConnections(to: nil) { await connection.close() }
    }

    private func removeUnusableConnections() {
        state.withLock { state in
            state.idleConnections.removeAll { [ageMax = state.connectionAgeMax] connection in
                guard followsDNS, connection.openedAt + ageMax < .now() else {
                    return !connection.isOpen
                }
                Task { await connection.close() }
                return true
            }
        }
    }

    private func takeIdleConnection(to endpoint: APIEndpoint) -> HTTPSConnection? {
        removeUnusableConnections()
        return state.withLock { state in
            state.idleConnections.lastIndex { $0.endpoint == endpoint }.map {
                state.idleConnections.remove(at: $0)
            }
        }
    }

    /// - Parameter endpoint: Nil for all servers.
    private func takeIdleConnections(to endpoint: APIEndpoint?) -> [HTTPSConnection] {
        state.withLock { state in
            let start = state.idleConnections.partition { endpoint == nil || $0.endpoint == endpoint }
            defer { state.idleConnections.removeSubrange(start...) }
            return Array(state.idleConnections[start...])
        }
    }
}
