internal import AWSClient
internal import CommandLine
internal import HTTPClient
internal import JSON
internal import NIOCore
internal import Synchronization
internal import Telemetry

/// The runner's cluster client. It sticks to one node until that node fails, and reuses connections. Thread-safe.
final class RunnerClient: Sendable {
    /// Short enough to fail over from a hung node before a claim expires.
    private static let answerTimeout = TimeAmount.seconds(8)
    /// How long before expiry a role's credentials are renewed.
    private static let renewalMarginSeconds: Int64 = 300

    private struct State {
        var nodeIndex = 0
        /// Idle connections, all to the node at `nodeIndex`.
        var idleConnections: [HTTPSConnection] = []
        var credentials: AccessCredentials?
    }

    let settings: ClientSettings
    private let endpoints: [APIEndpoint]
    private let state = Mutex(State())

    /// - Throws: If a setting or file is unusable. Does not contact the cluster.
    init(_ source: ClientSettingsSource) throws {
        endpoints = try source.endpoints()
        settings = try ClientSettings(source)
        _ = try settings.identity.root.userCredentials()
        if let file = settings.caFile { _ = try TextFile.readPEM(file) }
    }

    /// The node that answered last, or is tried next.
    var endpoint: APIEndpoint { endpoints[state.withLock { $0.nodeIndex }] }

    var identityFiles: [String] {
        switch settings.identity.root {
        case .webIdentity(let file), .profile(_, let file), .configProfile(_, let file): [file]
        case .login(let profile): [profile.cacheDirectory]
        case .environmentVariables, .external, .role: []
        }
    }

    /// Retries until a node responds or the task is cancelled.
    ///
    /// - Parameters:
    ///   - functionCredentials: An invocation's credentials, for a Secrets Manager operation; nil for the runner's own
    ///     operations.
    ///   - write: Writes the members of the request, which must be idempotent.
    /// - Returns: The response, which may be an error response.
    func call(
        _ operation: String, as functionCredentials: AccessCredentials? = nil, _ write: (inout JSONWriter) -> Void
    )
        async throws -> SecretsAnswer
    {
        var failureCount = 0
        while true {
            try Task.checkCancellation()
            do { return try await callOnce(operation, as: functionCredentials, write) } catch {
                guard error.isRetryable else { throw error }
            }
            failureCount += 1
            try await Task.sleep(for: backoff(after: failureCount))
        }
    }

    /// The delay before a retry: zero until every node has been tried, then growing to at most a second.
    func backoff(after failureCount: Int) -> Swift.Duration {
        .milliseconds(min(failureCount / endpoints.count, 10) * .random(in: 50...100))
    }

    /// Sends the request to one node. On failure, the next call goes to the next node.
    func callOnce(
        _ operation: String, as functionCredentials: AccessCredentials? = nil, _ write: (inout JSONWriter) -> Void
    ) async throws(ClientFailure) -> SecretsAnswer {
        let node = state.withLock { $0.nodeIndex }
        do throws(ClientFailure) {
            let credentials =
                if let functionCredentials { functionCredentials } else { try await runnerCredentials(from: node) }
            let connection = try await connection(to: node)
            let answer = try await connection.call(
                operation, of: functionCredentials == nil ? "Conclave" : "secretsmanager", as: credentials,
                region: settings.region, write)
            await returnToPool(connection, to: node)
            guard answer.status < 500, !answer.isThrottled else {
                throw ClientFailure(unavailable: endpoints[node], refusal: answer.refusal)
            }
            // Drop the cached credentials, since the access key may have been replaced.
            if functionCredentials == nil, answer.status != 200 { state.withLock { $0.credentials = nil } }
            return answer
        } catch {
            if !Task.isCancelled { failOver(node) }
            throw error
        }
    }

    private func runnerCredentials(from node: Int) async throws(ClientFailure) -> AccessCredentials {
        if let cached = state.withLock({ $0.credentials }),
            cached.isValid(at: WallClock.seconds + Self.renewalMarginSeconds)
        {
            return cached
        }
        let new = try await CredentialsFetcher(settings: settings.withEndpoint(endpoints[node])).fetch()
        state.withLock { $0.credentials = new }
        return new
    }

    private func connection(to node: Int) async throws(ClientFailure) -> HTTPSConnection {
        while let pooled = state.withLock({ $0.nodeIndex == node ? $0.idleConnections.popLast() : nil }) {
            if pooled.isOpen { return pooled }
        }
        return try await HTTPSConnection.open(
            endpoints[node], caFile: settings.caFile, responseTimeout: Self.answerTimeout)
    }

    private func returnToPool(_ connection: HTTPSConnection, to node: Int) async {
        let isPooled = state.withLock { state in
            if state.nodeIndex == node { state.idleConnections.append(connection) }
            return state.nodeIndex == node
        }
        if !isPooled { await connection.close() }
    }

    /// Switches to the next node. If several calls fail together, only the first one switches.
    private func failOver(_ node: Int) {
        let idle: [HTTPSConnection] = state.withLock { state in
            guard state.nodeIndex == node else { return [] }
            defer {
                state.nodeIndex = (node + 1) % endpoints.count
                state.idleConnections = []
            }
            return state.idleConnections
        }
        // Close in the background, since a hung node would block the shutdown of the connection.
        for connection in idle { Task { await connection.close() } }
    }
}
