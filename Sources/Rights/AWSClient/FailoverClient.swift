package import CommandLine
package import JSON
package import Logging
internal import NIOCore
internal import Telemetry

/// Makes sequential signed calls with failover across a list of nodes. Reuses one connection for as long as its node
/// responds.
package struct FailoverClient: Sendable {
    private static let renewalLeadSeconds: Int64 = 60
    /// Enough for a page of secrets with all their tags.
    private static let answerByteCountMax = 16 << 20

    package let settings: ClientSettings
    /// The node list, in which the node that responded last is the current one.
    package private(set) var nodes: Failover
    private let logger: Logger?
    private let renewsCredentials: Bool
    private var credentials: AccessCredentials?
    private var connection: HTTPSConnection?

    /// Fetches credentials on the first call, and again before they expire. Supports ``ExternalCredentials``.
    package init(_ source: ClientSettingsSource, logger: Logger? = nil) throws(CommandFailure) {
        let source = try source.withExternalCredentials()
        let nodes = try Failover(source)
        self.init(nodes: nodes, settings: try nodes.settings(source), credentials: nil, logger: logger)
    }

    /// - Parameter credentials: Credentials that the caller renews itself, or nil to let the client fetch its own.
    package init(nodes: Failover, settings: ClientSettings, credentials: AccessCredentials?, logger: Logger?) {
        self.nodes = nodes
        self.settings = settings
        self.credentials = credentials
        self.logger = logger
        renewsCredentials = credentials == nil
    }

    /// Calls an AWS JSON 1.1 operation. The request goes to the next node if one is unresponsive or busy, so a write
    /// must be idempotent.
    ///
    /// - Returns: The response, which may be an error. A busy node's response is returned only if no other node has a
    ///   better one.
    /// - Throws: ``ClientFailure`` if there are no credentials or no node responds.
    package mutating func call(
        _ operation: String, of service: String = "secretsmanager", _ write: (inout JSONWriter) -> Void
    ) async throws(ClientFailure) -> SecretsAnswer {
        let credentials = try await currentCredentials()
        var nodes = self.nodes
        defer { self.nodes = nodes }
        var busy: SecretsAnswer?
        do throws(ClientFailure) {
            return try await nodes.send(logger: logger) {
                (endpoint: APIEndpoint) async throws(ClientFailure) -> SecretsAnswer in
                let answer = try await connect(to: endpoint).call(
                    operation, of: service, as: credentials, region: settings.region, write)
                let failure = ClientFailure(status: answer.status, code: answer.code, message: answer.message)
                guard failure.isRetryable else { return answer }
                busy = answer
                throw failure
            }
        } catch {
            guard let busy, error.isRetryable else { throw error }
            return busy
        }
    }

    package func close() async { await connection?.close() }

    private mutating func currentCredentials() async throws(ClientFailure) -> AccessCredentials {
        if let credentials, !renewsCredentials || credentials.isValid(at: WallClock.seconds + Self.renewalLeadSeconds) {
            return credentials
        }
        let new = try await nodes.fetchCredentials(settings, logger: logger)
        credentials = new
        return new
    }

    private mutating func connect(to endpoint: APIEndpoint) async throws(ClientFailure) -> HTTPSConnection {
        if let connection, connection.endpoint == endpoint, connection.isOpen { return connection }
        await close()
        connection = nil
        let new = try await HTTPSConnection.open(
            endpoint, tls: ClientTLS(authorities: settings.authoritiesFile), answerTimeout: nodes.answerTimeout,
            answerByteCountMax: Self.answerByteCountMax)
        connection = new
        return new
    }
}
