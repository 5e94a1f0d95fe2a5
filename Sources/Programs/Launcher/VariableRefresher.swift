internal import AWSClient
internal import Logging

/// Refetches the variables whenever a secret changes. After a failure the program keeps running, and the fetch is
/// retried.
struct VariableRefresher {
    var fetcher: VariableFetcher
    let supervisor: Supervisor
    let logger: Logger
    /// The warnings of the last fetch, which have already been logged.
    var warnings: [String]

    /// Runs until the task is cancelled.
    mutating func run(following watcher: SecretWatcher) async {
        let (prompts, prompt) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
        async let watching: Void = {
            var watcher = watcher
            while await watcher.next() != nil { prompt.yield() }
        }()
        var schedule = RetrySchedule(due: .now)
        var retry: Task<Void, any Error>?
        for await _ in prompts {
            retry?.cancel()
            do throws(ClientFailure) {
                use(try await fetcher.fetch(isFirst: false))
                if retry != nil { logger.notice("the secrets can be fetched again") }
                schedule = RetrySchedule(due: .now)
                retry = nil
            } catch {
                logger.warning(
                    "cannot refresh the secrets; the program keeps running with the old ones",
                    metadata: ["reason": "\(error)"])
                schedule.recordFailure(at: .now, jitter: .random(in: 0...1))
                retry = Task { [due = schedule.due] in
                    try await Task.sleep(until: due)
                    prompt.yield()
                }
            }
        }
        retry?.cancel()
        await watching
    }

    private mutating func use(_ variables: SecretVariables) {
        for warning in variables.warnings where !warnings.contains(warning) { logger.warning("\(warning)") }
        warnings = variables.warnings
        supervisor.use(variables)
    }
}
