package import CommandLine
package import HTTPClient
package import JSON
package import Logging
internal import NIOCore
internal import Telemetry

/// Makes sequential signed calls with failover across a list of nodes. Reuses one connection for as long as its node
/// responds.
package struct FailoverClient: Sendable {
    private static let renewalLeadSeconds: Int64 = 60
    /// Enough for a page of secrets with all their tags.
    private static let responseByteCountMax = 16 << 20

    package let settings: ClientSettings
    /// The node list, in which the node that responded last is the current one.
    package private(set) var failover: Failover
    private let logger: Logger?
    private let renewsCredentials: Bool
    private var credentials: AccessCredentials?
    private var connection: HTTPSConnection?

    /// Fetches credentials on the first call, and again before they expire. Supports ``ExternalCredentials``.
    package init(_ source: ClientSettingsSource, logger: Logger? = nil) throws(CommandFailure) {
        let failover = try Failover(source)
        self.init(failover: failover, settings: try failover.settings(source), credentials: nil, logger: logger)
    }

    /// - Parameter credentials: Credentials that the caller renews itself, or nil to let the client fetch its own.
    package init(failover: Failover, settings: ClientSettings, credentials: AccessCredentials?, logger: Logger?) {
        self.failover = failover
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
        var failover = self.failover
        defer { self.failover = failover }
        var busyResponse: SecretsAnswer?
        do throws(ClientFailure) {
            return try await failover.send(logger: logger) {
                (endpoint: APIEndpoint) async throws(ClientFailure) -> SecretsAnswer in
                let answer = try await connect(to: endpoint).call(
                    operation, of: service, as: credentials, region: settings.region, write)
                let failure = ClientFailure(status: answer.status, code: answer.code, message: answer.message)
                guard failure.isRetryable else { return answer }
                busyResponse = answer
                throw failure
            }
        } catch {
            guard let busyResponse, error.isRetryable else { throw error }
            return busyResponse
        }
    }

    package func close() async { await connection?.close() }

    private mutating func currentCredentials() async throws(ClientFailure) -> AccessCredentials {
        if let credentials, !renewsCredentials || credentials.isValid(at: WallClock.seconds + Self.renewalLeadSeconds) {
            return credentials
        }
        let newCredentials = try await failover.fetchCredentials(settings, logger: logger)
        credentials = newCredentials
        return newCredentials
    }

    private mutating func connect(to endpoint: APIEndpoint) async throws(ClientFailure) -> HTTPSConnection {
        if let connection, connection.endpoint == endpoint, connection.isOpen { return connection }
        await close()
        connection = nil
        let newConnection = try await HTTPSConnection.open(
            endpoint, tls: ClientTLS(caPath: settings.caFile), responseTimeout: failover.responseTimeout,
            responseByteCountMax: Self.responseByteCountMax)
        connection = newConnection
        return newConnection
    }
}
