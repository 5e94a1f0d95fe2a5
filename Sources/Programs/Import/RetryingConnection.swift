internal import AWSClient
internal import CommandLine
internal import HTTPClient
internal import JSON
internal import NIOCore

/// An HTTPS connection that reconnects after failures and waits out rate limits.
struct RetryingConnection {
    enum Outcome<Answer> {
        case answered(Answer)
        /// `retryAfter` is the `Retry-After` header, if the server sent one.
        case rateLimited(retryAfter: String?)
    }

    private static let attemptsMax = 5
    /// Maximum total time that one request waits on rate limits.
    private static let waitSecondsMax = 3_600
    /// Maximum backoff when the server does not say how long to wait.
    private static let backoffSecondsMax = 16

    let endpoint: APIEndpoint
    private let tls: ClientTLS
    private let responseByteCountMax: Int
    private var connection: HTTPSConnection?

    init(endpoint: APIEndpoint, caFile: String?) {
        self.init(endpoint: endpoint, tls: ClientTLS(caPath: caFile))
    }

    init(
        endpoint: APIEndpoint, tls: ClientTLS, responseByteCountMax: Int = HTTPSConnection.responseByteCountDefault
    ) {
        self.endpoint = endpoint
        self.tls = tls
        self.responseByteCountMax = responseByteCountMax
    }

    /// - Parameter request: Must be idempotent, since it may be retried.
    mutating func send<Answer>(
        _ request: (HTTPSConnection) async throws(ClientFailure) -> Outcome<Answer>
    ) async throws(ClientFailure) -> Answer {
        var waitedSeconds = 0
        while true {
            switch try await sendWithRetry(request) {
            case .answered(let answer): return answer
            case .rateLimited(let retryAfter):
                // Vault and AWS send seconds. If the header is a date or is missing, back off exponentially.
                let seconds = max(retryAfter.flatMap { Int($0) } ?? min(waitedSeconds, Self.backoffSecondsMax), 1)
                guard seconds <= Self.waitSecondsMax - waitedSeconds, !Task.isCancelled else {
                    throw ClientFailure(
                        "the rate limit of \(endpoint.url) lasts more than an hour; raise the limit, or run the command again later"
                    )
                }
                FileHandles.printToStandardError("\(endpoint.url) limits the rate of requests; waiting \(seconds) s.")
                try? await Task.sleep(for: .seconds(seconds))
                waitedSeconds += seconds
            }
        }
    }

    private mutating func sendWithRetry<Answer>(_ request: (HTTPSConnection) async throws(ClientFailure) -> Answer)
        async throws(ClientFailure) -> Answer
    {
        var schedule = RetrySchedule(nextRunAt: .now)
        var attempt = 1
        while true {
            do throws(ClientFailure) {
                let openConnection = try await connect()
                return try await request(openConnection)
            } catch {
                await connection?.close()
                connection = nil
                guard error.isRetryable, error.certificateError == nil, !error.isResponseTooLong,
                    attempt < Self.attemptsMax
                else { throw error }
            }
            attempt += 1
            schedule.recordFailure(at: .now, jitter: .random(in: 0...1))
            // If the task is cancelled, the next attempt fails immediately.
            try? await Task.sleep(until: schedule.nextRunAt)
        }
    }

    private mutating func connect() async throws(ClientFailure) -> HTTPSConnection {
        if let connection, connection.isOpen { return connection }
        let newConnection = try await HTTPSConnection.open(
            endpoint, tls: tls, responseByteCountMax: responseByteCountMax)
        connection = newConnection
        return newConnection
    }
}

/// A client for Secrets Manager and Parameter Store, on a cluster or at AWS, with one caller's credentials.
struct SecretsClient {
    private var connection: RetryingConnection
    private let region: String
    private let credentials: RenewingCredentials

    init(_ connection: RetryingConnection, region: String, credentials: RenewingCredentials) {
        self.connection = connection
        self.region = region
        self.credentials = credentials
    }

    var url: String { connection.endpoint.url }

    /// - Parameter isIdempotent: False for a write without an idempotency token; it is not resent once it may have
    ///   taken effect.
    /// - Parameter write: Writes the request's members. Must write the same on every attempt.
    /// - Returns: The response, which may be a refusal.
    /// - Throws: ``ClientFailure`` if the service does not respond, or only reports that it is busy.
    mutating func call(
        _ operation: String, of service: String = "secretsmanager", isIdempotent: Bool = true,
        _ write: (inout JSONWriter) -> Void
    ) async throws(ClientFailure) -> SecretsAnswer {
        let credentials = self.credentials
        let region = self.region
        return try await connection.send {
            connection async throws(ClientFailure) -> RetryingConnection.Outcome<SecretsAnswer> in
            let currentCredentials = try await credentials.current()
            do throws(ClientFailure) {
                let answer = try await connection.call(
                    operation, of: service, as: currentCredentials, region: region, write)
                if answer.isThrottled { return .rateLimited(retryAfter: nil) }
                guard answer.status < 500 else {
                    throw ClientFailure(unavailable: connection.endpoint, refusal: answer.refusal)
                }
                return .answered(answer)
            } catch {
                throw isIdempotent || !error.isRetryable
                    ? error : ClientFailure("\(error); run the command again to continue")
            }
        }
    }
}
