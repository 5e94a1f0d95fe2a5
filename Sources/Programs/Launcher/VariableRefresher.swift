internal import HTTPClient
internal import Logging
internal import SecretReader

/// Refetches the variables whenever a secret changes. After a failure the program keeps running, and the fetch is
/// retried.
struct VariableRefresher {
    var fetcher: VariableFetcher
    let supervisor: Supervisor
    let logger: Logger
    /// The warnings of the last fetch, which have already been logged.
    var loggedWarnings: [String]

    /// Runs until the task is cancelled.
    mutating func run(following watcher: SecretWatcher) async {
        let (refreshRequests, refreshContinuation) = AsyncStream.makeStream(
            of: Void.self, bufferingPolicy: .bufferingNewest(1))
        async let watchTask: Void = {
            var watcher = watcher
            while await watcher.next() != nil { refreshContinuation.yield() }
        }()
        var schedule = RetrySchedule(nextRunAt: .now)
        var retryTask: Task<Void, any Error>?
        for await _ in refreshRequests {
            retryTask?.cancel()
            do throws(ClientFailure) {
                apply(try await fetcher.fetch(isFirstFetch: false))
                if retryTask != nil { logger.notice("the secrets can be fetched again") }
                schedule = RetrySchedule(nextRunAt: .now)
                retryTask = nil
            } catch {
                logger.warning(
                    "cannot refresh the secrets; the program keeps running with the old ones",
                    metadata: ["reason": "\(error)"])
                schedule.recordFailure(at: .now, jitter: .random(in: 0...1))
                retryTask = Task { [due = schedule.nextRunAt] in
                    try await Task.sleep(until: due)
                    refreshContinuation.yield()
                }
            }
        }
        retryTask?.cancel()
        await watchTask
    }

    private mutating func apply(_ variables: SecretVariables) {
        for warning in variables.warnings where !loggedWarnings.contains(warning) { logger.warning("\(warning)") }
        loggedWarnings = variables.warnings
        supervisor.setVariables(variables)
    }
}
