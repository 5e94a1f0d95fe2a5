package import AWSClient
package import HTTPClient
internal import JSON
package import Logging
internal import NIOCore
internal import Processes
internal import Telemetry

/// Long-polls WatchSecrets, advancing a cursor and failing over between nodes.
package struct WatchClient: Sendable {
    /// Stays under a minute, after which load balancers close idle connections.
    private static let waitSeconds: Int64 = 55
    /// Credentials are renewed this long before they expire, so that they outlast a long poll.
    private static let renewalLeadSeconds = waitSeconds + 60
    /// A page of changes with all their labels can exceed the usual limit.
    private static let responseByteCountMax = 16 << 20
    /// Minimum interval between two long polls that return no changes.
    private static let emptyPollInterval = Swift.Duration.milliseconds(500)

    private let targets: WatchTargets
    private let settings: ClientSettings
    private let logger: Logger?
    private let credentialsProvider: (@Sendable () -> AccessCredentials?)?
    private var failover: Failover
    private var cursor: String?
    private var cachedCredentials: AccessCredentials?
    private var connection: HTTPSConnection?
    /// Whether the last call got a response. If not, the next call does not long-poll, so that a hung node is abandoned
    /// within seconds.
    private var isNodeAnswering = false

    /// - Parameter credentials: Supplies credentials that the caller renews itself. If nil, the client fetches its own.
    package init(
        _ targets: WatchTargets, after cursor: String?, settings: ClientSettings, failover: Failover, logger: Logger?,
        credentials: (@Sendable () -> AccessCredentials?)? = nil
    ) {
        self.targets = targets
        self.cursor = cursor
        self.settings = settings
        self.failover = failover
        self.logger = logger
        credentialsProvider = credentials
    }

    /// Waits for changes, for up to a minute. After a failure, the next call continues from the same cursor.
    ///
    /// - Throws: ``ClientFailure`` if no node answers, or the cluster refuses the call.
    package mutating func next() async throws(ClientFailure) -> ChangePage {
        let credentials = try await currentCredentials()
        var failover = self.failover
        defer { self.failover = failover }
        let page = try await failover.send(logger: logger) {
            (endpoint: APIEndpoint) async throws(ClientFailure) -> ChangePage in
            do throws(ClientFailure) { return try await fetchPage(endpoint, as: credentials) } catch {
                await connection?.close()
                connection = nil
                isNodeAnswering = false
                if !error.isRetryable { cachedCredentials = nil }
                throw error
            }
        }
        cursor = page.cursor
        isNodeAnswering = true
        return page
    }

    private mutating func fetchPage(_ endpoint: APIEndpoint, as credentials: AccessCredentials)
        async throws(ClientFailure) -> ChangePage
    {
        let wait = isNodeAnswering ? Self.waitSeconds : 0
        let start = ContinuousClock.now
        let answer = try await call(on: try await connect(to: endpoint), as: credentials, waitSeconds: wait)
        guard answer.status < 500, !answer.isThrottled else {
            throw ClientFailure(unavailable: endpoint, refusal: answer.refusal)
        }
        guard let page = ChangePage(try answer.successBody()) else {
            throw ClientFailure("the answer of \(endpoint.url) is no list of changes")
        }
        // A node that is stopping or has no leader responds early, so avoid a busy loop. On cancellation the caller's
        // loop ends.
        if page.isEmpty, wait > 0 { try? await Task.sleep(until: start + Self.emptyPollInterval) }
        return page
    }

    private func call(on connection: HTTPSConnection, as credentials: AccessCredentials, waitSeconds: Int64)
        async throws(ClientFailure)
        -> SecretsAnswer
    {
        let deadline = ContinuousClock.now + .seconds(waitSeconds) + .nanoseconds(failover.responseTimeout.nanoseconds)
        do {
            return try await withDeadline(deadline, orThrow: ResponseTimeoutError()) {
                [targets, cursor, region = settings.region] in
                try await connection.call("WatchSecrets", of: "Conclave", as: credentials, region: region) { json in
                    if !targets.secretIDs.isEmpty {
                        json.member("SecretIds", value: .array(targets.secretIDs.map(JSONValue.string)))
                    }
                    if !targets.prefixes.isEmpty {
                        json.member("Prefixes", value: .array(targets.prefixes.map(JSONValue.string)))
                    }
                    if !targets.parameterNames.isEmpty {
                        json.member("ParameterNames", value: .array(targets.parameterNames.map(JSONValue.string)))
                    }
                    if !targets.parameterPaths.isEmpty {
                        json.member("ParameterPaths", value: .array(targets.parameterPaths.map(JSONValue.string)))
                    }
                    json.member("Cursor", ifPresent: cursor)
                    json.member("WaitSeconds", waitSeconds)
                }
            }
        } catch { throw error as? ClientFailure ?? ClientFailure(error, at: connection.endpoint) }
    }

    private mutating func connect(to endpoint: APIEndpoint) async throws(ClientFailure) -> HTTPSConnection {
        if let connection, connection.endpoint == endpoint, connection.isOpen { return connection }
        await connection?.close()
        let newConnection = try await HTTPSConnection.open(
            endpoint, tls: ClientTLS(caPath: settings.caFile),
            responseTimeout: .seconds(Self.waitSeconds) + failover.responseTimeout,
            responseByteCountMax: Self.responseByteCountMax)
        connection = newConnection
        return newConnection
    }

    /// Credentials without an expiry are reread on every call, since another program may replace them in their file.
    private mutating func currentCredentials() async throws(ClientFailure) -> AccessCredentials {
        if let credentialsProvider {
            guard let credentials = credentialsProvider() else {
                throw ClientFailure("there are no credentials yet", isRetryable: true)
            }
            return credentials
        }
        if let cached = cachedCredentials, cached.expiry != nil,
            cached.isValid(at: WallClock.seconds + Self.renewalLeadSeconds)
        {
            return cached
        }
        let newCredentials = try await failover.fetchCredentials(settings, logger: logger)
        cachedCredentials = newCredentials
        return newCredentials
    }

    package func close() async { await connection?.close() }
}

extension ClientFailure {
    /// Whether the cluster runs a release without the operation.
    package var isUnknownOperation: Bool { code == "UnknownOperationException" }
}
