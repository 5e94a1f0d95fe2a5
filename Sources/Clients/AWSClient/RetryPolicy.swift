internal import CommandLine
package import HTTPClient

/// How long a client keeps trying after every node has failed once.
package struct RetryPolicy: Sendable {
    /// For a command that a person waits for: three attempts, and a short wait if it is throttled.
    package static let interactive = RetryPolicy(throttleTimeout: .seconds(3))
    /// For admin queries, whose many pages can exceed the caller's quota.
    package static let query = RetryPolicy(throttleTimeout: .seconds(60))
    /// For changes of IAM, which conflict if they are made through several nodes at once.
    package static let conflicts = RetryPolicy(
        roundsMax: 8, firstDelay: .milliseconds(40), throttleTimeout: .seconds(5), retriesUnreachableNodes: false)
    /// For credentials that another program waits for.
    package static let credentials = RetryPolicy(roundsMax: 3, firstDelay: .seconds(1), delayMax: .seconds(2))
    /// For GitHub's token service: ten retries, as in GitHub's own client, with pauses of 14 to 28 seconds in all.
    static let jobToken = RetryPolicy(roundsMax: 11, firstDelay: .milliseconds(250), delayMax: .seconds(4))
    /// For an import, which outlasts an election or a rate limit.
    package static let bulk = RetryPolicy(
        roundsMax: 5, firstDelay: .seconds(1), delayMax: .seconds(16), throttleTimeout: .seconds(3_600),
        reportsThrottling: true, throwsIfBusy: true)
    /// For a caller that has a retry loop of its own.
    package static let once = RetryPolicy(attemptsMin: 1, throwsIfBusy: true)
    /// For a caller that has a deadline of its own.
    package static let untilCancelled = RetryPolicy(
        roundsMax: .max, firstDelay: .milliseconds(100), throttleTimeout: .seconds(Int.max), throwsIfBusy: true)

    /// A round tries each address of each endpoint once. Throttled rounds do not count.
    var roundsMax = 1
    /// Further rounds are made until this many attempts have failed, since one endpoint may be a balancer for all nodes.
    var attemptsMin = 3
    var firstDelay = Duration.milliseconds(200)
    var delayMax = Duration.seconds(1)
    /// The maximum total time that one request waits on rate limits.
    var throttleTimeout = Duration.zero
    /// Whether ``roundsMax`` applies if no node has responded at all.
    var retriesUnreachableNodes = true
    var reportsThrottling = false
    /// Whether a final server error or throttling response is thrown. If not, the caller gets it like any refusal.
    var throwsIfBusy = false

    /// Doubles with each round, and is randomly shortened by up to half.
    package func delay(afterRound round: Int) -> Duration {
        min(firstDelay * (1 << min(round - 1, 16)), delayMax) * Double.random(in: 0.5...1)
    }

    package func run<Answer>(_ round: () async throws(ClientFailure) -> Answer) async throws(ClientFailure) -> Answer {
        var failedRounds = 0
        var throttledTime = Duration.zero
        var earlierFailure: ClientFailure?
        while true {
            do throws(ClientFailure) { return try await round() } catch {
                guard error.isRetryable, error.certificateError == nil, !error.isResponseTooLong else { throw error }
                let pause: Duration
                if let busy = error.busy, busy.response.isThrottled {
                    // Vault and AWS send seconds. If the header is a date or is missing, back off exponentially.
                    let requested = busy.response.retryAfter.flatMap { Int($0) }.map { Duration.seconds($0) }
                    pause = max(requested ?? min(throttledTime, delayMax), firstDelay)
                    throttledTime += pause
                    if reportsThrottling { try report(pause, at: busy.endpoint, total: throttledTime) }
                    guard throttledTime <= throttleTimeout else { throw error }
                } else {
                    failedRounds += 1
                    let failure = error.following(earlierFailure)
                    let hasRoundsLeft = failedRounds < roundsMax && (retriesUnreachableNodes || error.busy != nil)
                    guard hasRoundsLeft || failure.attemptCount < attemptsMin else { throw failure }
                    earlierFailure = failure
                    pause = delay(afterRound: failedRounds)
                }
                try? await Task.sleep(for: pause)
                if Task.isCancelled { throw error }
            }
        }
    }

    private func report(_ pause: Duration, at endpoint: APIEndpoint, total: Duration) throws(ClientFailure) {
        guard total <= throttleTimeout else {
            throw ClientFailure(
                "the rate limit of \(endpoint.url) lasts more than an hour; raise the limit, or run the command again later"
            )
        }
        FileHandles.printToStandardError(
            "\(endpoint.url) limits the rate of requests; waiting \(pause.components.seconds) s.")
    }
}
