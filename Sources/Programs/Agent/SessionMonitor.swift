internal import AWSClient
internal import HTTPClient
internal import Logging

/// Keeps the served session valid in an agent that reads no secrets, and so would never see it rejected.
///
/// A session works only in the region that issued it, and a move to another region ends the agent's connection. So the
/// monitor holds one connection open, and tests the session whenever it needs a new one.
struct SessionMonitor: Sendable {
    private static let checkInterval = Swift.Duration.seconds(1)

    /// A client that replaces a rejected session.
    let client: APIClient
    let servedCredentials: ServedCredentials
    let logger: Logger

    /// Runs until the task is cancelled.
    func run() async {
        var client = client
        client.retryPolicy = .once
        var schedule = RetrySchedule(nextRunAt: .now + Self.checkInterval)
        var lastFailure: ClientFailure?
        while (try? await Task.sleep(until: schedule.nextRunAt)) != nil {
            do {
                if servedCredentials.current?.sessionToken != nil, lastFailure != nil || !client.isConnected(to: "sts")
                {
                    _ = try await client.callerARN(as: String.self)
                    if lastFailure != nil { logger.notice("the cluster accepts the session") }
                }
                lastFailure = nil
                schedule.recordSuccess(at: .now, interval: Self.checkInterval, jitter: 0)
            } catch {
                let failure = error as? ClientFailure ?? ClientFailure("\(error)")
                if !Task.isCancelled, lastFailure == nil || lastFailure?.code != failure.code {
                    logger.warning("cannot verify the session; retrying", metadata: ["reason": "\(failure)"])
                }
                lastFailure = failure
                schedule.recordFailure(at: .now, isOutage: failure.isOutage, jitter: .random(in: 0...1))
            }
        }
        await client.close()
    }
}
