package import CommandLine
package import HTTPClient
package import Logging
package import NIOCore
internal import Synchronization
internal import Telemetry

/// The API client of every command, the agent and the runner. Gets and renews credentials, fails over between nodes,
/// and retries.
///
/// Thread-safe. Copies share their connections, cached credentials and current node, but can differ in their options.
package struct APIClient: Sendable {
    /// Credentials are renewed this long before they expire, so that they outlast a call and its retries.
    private static let renewalLeadSeconds: Int64 = 120

    private final class CredentialsCache: Sendable {
        let credentials = Mutex<AccessCredentials?>(nil)
    }

    package private(set) var settings: ClientSettings
    package var retryPolicy: RetryPolicy
    /// The time that a node has for a response. By default it is shorter if another node can take the request.
    package var responseTimeout: TimeAmount?
    /// Receives a warning for each change of node.
    package var logger: Logger?
    /// If set, a read that the cluster refuses as outdated is repeated as a stale read, after a call of this closure.
    package var onOutdatedRead: (@Sendable () -> Void)?
    /// Whether reads pass the ``ClusterCheck`` too. For a command that decides by them what to write: it must not take
    /// another server's values for a doubt, or for a request that already holds.
    package var preparesWrites = false
    /// Sent with every write of a secret's value or labels. Nil lets the writes change a rotating login, as in AWS.
    package var loginRule: LoginRule? = .same
    private var credentialsProvider: (@Sendable () -> AccessCredentials?)?
    private var onSessionReplaced: (@Sendable (AccessCredentials) -> Void)?
    let failover: Failover
    private let cache = CredentialsCache()

    /// Reads the settings, but neither fetches credentials nor contacts a node.
    ///
    /// - Parameter followsDNS: For a long-running client that only reads: when the endpoint's name moves, calls are
    ///   interrupted and repeated at the new address.
    package init(_ source: ClientSettingsSource, retryPolicy: RetryPolicy = .interactive, followsDNS: Bool = false)
        throws(CommandFailure)
    {
        self.init(try ClientSettings(source), retryPolicy: retryPolicy, followsDNS: followsDNS)
    }

    /// - Parameter unknownCAAdvice: Shown if a server's certificate is not trusted.
    package init(
        _ settings: ClientSettings, retryPolicy: RetryPolicy, followsDNS: Bool = false,
        unknownCAAdvice: String = ClientTLS.clusterAdvice
    ) {
        self.settings = settings
        self.retryPolicy = retryPolicy
        failover = Failover(tls: settings.tls(unknownCAAdvice: unknownCAAdvice), followsDNS: followsDNS)
    }

    /// Sets the age at which a client that follows DNS replaces a connection.
    package func reuseConnections(for age: TimeAmount) { failover.reuseConnections(for: age) }

    /// The node that gets the next call of the service.
    package func currentEndpoint(for service: String) -> APIEndpoint {
        failover.ordered(settings.endpoints(for: service)).first ?? settings.endpoint
    }

    package func moveToNextEndpoint(for service: String) { failover.tryLast(currentEndpoint(for: service)) }

    /// Whether the next call of the service can reuse a connection.
    package func isConnected(to service: String) -> Bool { failover.isConnected(to: currentEndpoint(for: service)) }

    /// Returns a copy that signs with credentials that the caller renews itself.
    ///
    /// - Parameter onSessionReplaced: If set, the copy replaces a session that the cluster rejects, as another region
    ///   does, and passes the new one to this closure.
    package func signing(
        with provider: @escaping @Sendable () -> AccessCredentials?,
        onSessionReplaced: (@Sendable (AccessCredentials) -> Void)? = nil
    ) -> APIClient {
        var client = self
        client.credentialsProvider = provider
        client.onSessionReplaced = onSessionReplaced
        return client
    }

    /// Returns a copy that signs its calls for another region, and sends them to the same nodes.
    package func signing(for region: String) -> APIClient {
        var client = self
        client.settings.region = region
        return client
    }

    /// The credentials that the next call tries first.
    package var cachedCredentials: AccessCredentials? {
        get { cache.credentials.withLock { $0 } }
        nonmutating set { cache.credentials.withLock { $0 = newValue } }
    }

    /// Closes idle connections and forgets the credentials, for a caller whose next call may be days away.
    package func close() async {
        cachedCredentials = nil
        await failover.closeIdleConnections()
    }

    /// Fetches new credentials. Tries each node once, if they come from the cluster.
    package func fetchCredentials() async throws(ClientFailure) -> AccessCredentials {
        try await makeFetcher().fetch()
    }

    /// Whether this client signs with the key, or assumes its role with it; false if it gets no credentials. What it
    /// fetches to find out is kept for the next call, since fetching may prompt.
    package func usesKey(_ accessKeyID: String) async -> Bool {
        switch settings.identity.root {
        case .external, .login: break
        default: return (try? settings.identity.root.userCredentials())?.accessKeyID == accessKeyID
        }
        let isSourceKey = Mutex(false)
        var fetcher = makeFetcher()
        fetcher.onSourceKey = { id in isSourceKey.withLock { $0 = $0 || id == accessKeyID } }
        let credentials = try? await fetcher.fetch()
        cachedCredentials = credentials
        return credentials?.accessKeyID == accessKeyID || isSourceKey.withLock { $0 }
    }

    private func makeFetcher() -> CredentialsFetcher {
        let timeout = timeout(canFailOver: settings.endpoints(for: "sts").count > 1)
        var fetcher = CredentialsFetcher(settings: settings, responseTimeout: timeout)
        fetcher.failover = failover
        return fetcher
    }

    /// Sends a signed request to the first node that can serve it.
    ///
    /// - Parameter isIdempotent: If false, the request is not sent again once it may have taken effect.
    /// - Parameter isRead: Whether the request changes nothing and carries no value. Any other goes only to an endpoint
    ///   that has passed the ``ClusterCheck``.
    /// - Returns: The response, which may be a refusal.
    /// - Throws: ``ClientFailure`` if there are no credentials or no node responds.
    func send(
        to service: String, isIdempotent: Bool, isRead: Bool = false,
        _ request: (HTTPSConnection, AccessCredentials) async throws(ClientFailure) -> ClientResponse
    ) async throws(ClientFailure) -> ClientResponse {
        let endpoints = try settings.endpointsToCall(for: service)
        func send(as credentials: AccessCredentials) async throws(ClientFailure) -> ClientResponse {
            if !isIdempotent { try await findWorkingNode(among: endpoints, as: credentials) }
            return try await failover.send(
                to: endpoints, isIdempotent: isIdempotent,
                timeout: timeout(canFailOver: isIdempotent && endpoints.count > 1), logger: logger
            ) { connection async throws(ClientFailure) in
                var response = try await request(connection, credentials)
                // A provider's session, such as a function's, need not come from the settings.
                if credentialsProvider == nil || credentials.sessionToken == nil {
                    response.advice = await settings.rejectionAdvice?.text(for: response, from: connection.endpoint)
                }
                return response
            } check: { endpoint async throws(ClientFailure) in
                guard !isRead || preparesWrites else { return }
                try await requireCluster(at: endpoint, canFailOver: endpoints.count > 1)
            }
        }
        do throws(ClientFailure) {
            return try await retryPolicy.run { () async throws(ClientFailure) in try await withCredentials(send) }
        } catch {
            guard let busy = error.busy, !retryPolicy.throwsIfBusy else { throw error }
            return busy.response
        }
    }

    private func requireCluster(at endpoint: APIEndpoint, canFailOver: Bool) async throws(ClientFailure) {
        try await settings.clusterCheck.require(endpoint, through: failover, timeout: timeout(canFailOver: canFailOver))
    }

    private func timeout(canFailOver: Bool) -> TimeAmount { responseTimeout ?? .seconds(canFailOver ? 8 : 20) }

    /// Makes a read that needs no permission, so that a write with only one attempt is not spent on a node that hangs
    /// or has no leader.
    private func findWorkingNode(among endpoints: [APIEndpoint], as credentials: AccessCredentials)
        async throws(ClientFailure)
    {
        guard endpoints.count > 1, !failover.isConnected(to: failover.ordered(endpoints)[0]) else { return }
        do throws(ClientFailure) {
            _ = try await failover.send(to: endpoints, isIdempotent: true, timeout: .seconds(8), logger: logger) {
                connection async throws(ClientFailure) in
                try await connection.query(Self.callerIdentityForm, of: "sts", as: credentials, region: settings.region)
            }
        } catch {
            guard let busy = error.busy else { throw error }
            // A node that throttles is working. Any other response must not be returned as the write's response.
            if !busy.response.isThrottled { throw ClientFailure(error.description, isRetryable: true) }
        }
    }

    /// Uses cached credentials until they are about to expire or are rejected. After a rejection it repeats the request
    /// with new ones, since another program may have replaced the key in its file, or another region may be answering.
    private func withCredentials(_ send: (AccessCredentials) async throws(ClientFailure) -> ClientResponse)
        async throws(ClientFailure) -> ClientResponse
    {
        func sendUnlessRejected(_ credentials: AccessCredentials) async throws(ClientFailure) -> ClientResponse? {
            do throws(ClientFailure) {
                let response = try await send(credentials)
                return response.rejectsCredentials ? nil : response
            } catch {
                guard error.isCallerRejected else { throw error }
                return nil
            }
        }
        if let credentialsProvider {
            guard let credentials = credentialsProvider() else {
                throw ClientFailure("there are no credentials yet", isRetryable: true)
            }
            guard let onSessionReplaced, credentials.sessionToken != nil else { return try await send(credentials) }
            if let response = try await sendUnlessRejected(credentials) { return response }
            let replacement = try await fetchCredentials()
            if replacement.accessKeyID != credentials.accessKeyID { onSessionReplaced(replacement) }
            return try await send(replacement)
        }
        if let cached = cachedCredentials,
            cached.isValid(at: WallClock.seconds + Self.renewalLeadSeconds),
            let response = try await sendUnlessRejected(cached)
        {
            return response
        }
        let credentials = try await fetchCredentials()
        cachedCredentials = credentials
        return try await send(credentials)
    }
}
