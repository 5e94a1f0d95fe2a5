internal import CommandLine
package import JSON
internal import NIOCore

/// A connection that is made anew when it breaks, and that waits out rate limits.
package struct SteadyConnection {
    package enum Outcome<Answer> {
        case answered(Answer)
        /// With the header `Retry-After`, if the server has sent one.
        case rateLimited(retryAfter: String?)
    }

    private static let attemptsMax = 5
    /// How long one request waits for a rate limit, in all.
    private static let waitSecondsMax = 3_600
    /// Longest pause where the server does not say how long to wait.
    private static let pauseSecondsMax = 16

    let endpoint: APIEndpoint
    private let tls: ClientTLS
    private let answerByteCountMax: Int
    private var connection: HTTPSConnection?

    package init(endpoint: APIEndpoint, authoritiesFile: String?) { self.init(endpoint: endpoint, tls: ClientTLS(authorities: authoritiesFile)) }

    package init(endpoint: APIEndpoint, tls: ClientTLS, answerByteCountMax: Int = HTTPSConnection.answerByteCountDefault) {
        self.endpoint = endpoint
        self.tls = tls
        self.answerByteCountMax = answerByteCountMax
    }

    /// - Parameter request: May be made again, with the same effect as once.
    package mutating func ask<Answer>(
        _ request: (HTTPSConnection) async throws(ClientFailure) -> Outcome<Answer>
    ) async throws(ClientFailure) -> Answer {
        var waited = 0
        while true {
            switch try await retrying(request) {
            case .answered(let answer): return answer
            case .rateLimited(let retryAfter):
                // Vault and AWS give seconds. With a date, as without the header, the pauses double.
                let seconds = max(retryAfter.flatMap { Int($0) } ?? min(waited, Self.pauseSecondsMax), 1)
                guard seconds <= Self.waitSecondsMax - waited, !Task.isCancelled else {
                    throw ClientFailure("the rate limit of \(endpoint.url) lasts more than an hour; raise the limit, or run the command again later")
                }
                FileHandles.say("\(endpoint.url) limits the rate of requests; waiting \(seconds) s.")
                try? await Task.sleep(for: .seconds(seconds))
                waited += seconds
            }
        }
    }

    private mutating func retrying<Answer>(_ request: (HTTPSConnection) async throws(ClientFailure) -> Answer) async throws(ClientFailure) -> Answer {
        var schedule = Schedule(due: .now)
        var attempt = 1
        while true {
            do throws(ClientFailure) {
                let open = try await opened()
                return try await request(open)
            } catch {
                await connection?.close()
                connection = nil
                guard error.mayPass, error.distrust == nil, !error.isTooLong, attempt < Self.attemptsMax else { throw error }
            }
            attempt += 1
            schedule.fail(at: .now, jitter: .random(in: 0...1))
            // Cancelled: the next attempt ends at once.
            try? await Task.sleep(until: schedule.due)
        }
    }

    private mutating func opened() async throws(ClientFailure) -> HTTPSConnection {
        if let connection, connection.isOpen { return connection }
        let new = try await HTTPSConnection.open(endpoint, tls: tls, answerByteCountMax: answerByteCountMax)
        connection = new
        return new
    }
}

/// Secrets Manager and Parameter Store of a cluster, or AWS's, for one caller.
package struct SecretsClient {
    private var connection: SteadyConnection
    private let region: String
    private let credentials: RenewingCredentials

    package init(_ connection: SteadyConnection, region: String, credentials: RenewingCredentials) {
        self.connection = connection
        self.region = region
        self.credentials = credentials
    }

    package var url: String { connection.endpoint.url }

    /// - Parameters:
    ///   - isRepeatable: False for a write without a token, which is not sent again once it may have taken effect.
    ///   - write: Writes the members of the request, each time the same.
    /// - Returns: Also a refusal.
    /// - Throws: ``ClientFailure`` when there is no answer, or none but that the service is busy.
    package mutating func call(
        _ operation: String, of service: String = "secretsmanager", isRepeatable: Bool = true, _ write: (inout JSONWriter) -> Void
    ) async throws(ClientFailure) -> SecretsAnswer {
        let (credentials, region) = (self.credentials, self.region)
        return try await connection.ask { connection async throws(ClientFailure) -> SteadyConnection.Outcome<SecretsAnswer> in
            let signer = try await credentials.current()
            do throws(ClientFailure) {
                let answer = try await connection.call(operation, of: service, as: signer, region: region, write)
                if answer.isThrottled { return .rateLimited(retryAfter: nil) }
                guard answer.status < 500 else { throw ClientFailure(busy: connection.endpoint, refusal: answer.refusal) }
                return .answered(answer)
            } catch {
                throw isRepeatable || !error.mayPass ? error : ClientFailure("\(error); run the command again to continue")
            }
        }
    }
}
