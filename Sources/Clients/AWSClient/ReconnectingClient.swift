package import Crypto
package import HTTPClient
internal import NIOCore
internal import NIOHTTP1
internal import Telemetry

/// Makes sequential read-only calls to the Conclave service, for commands that may run for hours.
///
/// Reconnects when the node closes the connection, renews expiring credentials, and waits when throttled.
package actor ReconnectingClient {
    private static let throttleRetryTimeout = Duration.seconds(60)
    private static let throttleRetryDelay = Duration.milliseconds(250)
    private static let renewalLeadSeconds: Int64 = 60

    private let settings: ClientSettings
    private let responseByteCountMax: Int
    private var connection: HTTPSConnection?
    private var credentials: AccessCredentials?

    package nonisolated var endpoint: APIEndpoint { settings.endpoint }

    package init(_ settings: ClientSettings, responseByteCountMax: Int) {
        self.settings = settings
        self.responseByteCountMax = responseByteCountMax
    }

    /// - Parameter allowsStaleRead: Whether to fall back to a stale read if the cluster has no quorum.
    /// - Returns: The response's JSON body.
    /// - Throws: ``ClientFailure``.
    package func call(_ operation: String, _ json: [UInt8], allowsStaleRead: Bool) async throws -> SecretBytes {
        let deadline = ContinuousClock.now + Self.throttleRetryTimeout
        var isStale = false
        while true {
            let answer = try await send(operation, json, isStale: isStale)
            if answer.status == 200 { return answer.body }
            let refusal = SecretsAnswer(answer)
            if refusal.isThrottled, .now < deadline {
                try await Task.sleep(for: Self.throttleRetryDelay)
            } else if answer.status == 503, allowsStaleRead, !isStale {
                isStale = true
            } else if refusal.code == "UnknownOperationException" {
                throw ClientFailure(
                    "\(settings.endpoint.url) does not offer \(operation); upgrade its node to release 0.9.0, or use --data-dir on the node"
                )
            } else {
                throw ClientFailure(status: answer.status, code: refusal.code, message: refusal.message)
            }
        }
    }

    private func send(_ operation: String, _ json: [UInt8], isStale: Bool) async throws(ClientFailure) -> ClientResponse
    {
        let credentials = try await currentCredentials()
        let region = settings.region
        let headers =
            [("content-type", "application/x-amz-json-1.1"), ("x-amz-target", "Conclave.\(operation)")]
            + (isStale ? [("x-conclave-consistency", "stale")] : [])
        func send(on connection: HTTPSConnection) async throws(ClientFailure) -> ClientResponse {
            try await connection.send(
                .POST, headers: headers, body: ByteBuffer(bytes: json), to: "conclave", as: credentials, region: region)
        }
        if let connection, connection.isOpen, let answer = try? await send(on: connection) { return answer }
        let newConnection = try await HTTPSConnection.open(
            settings.endpoint, tls: ClientTLS(caPath: settings.caFile), responseTimeout: .seconds(60),
            responseByteCountMax: responseByteCountMax)
        connection = newConnection
        return try await send(on: newConnection)
    }

    /// Credentials without an expiry are reread each time, since another program may rotate them in their file.
    private func currentCredentials() async throws(ClientFailure) -> AccessCredentials {
        if let credentials, let expiry = credentials.expiry, expiry - Self.renewalLeadSeconds > WallClock.seconds {
            return credentials
        }
        let fetched = try await CredentialsFetcher(settings: settings).fetch()
        credentials = fetched
        return fetched
    }
}
