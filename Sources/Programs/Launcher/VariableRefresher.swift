internal import HTTPClient
internal import Logging
internal import SecretReader

/// Refetches the variables whenever a secret changes. After a failure the program keeps running, and the fetch is
/// retried.
struct VariableRefresher {
    /// A restart waits for at most this many of its delays, so that continuous writes cannot put it off forever.
    private static let delayCountMax = 10

    var fetcher: VariableFetcher
    let supervisor: Supervisor
    let logger: Logger
    /// How long the variables must stay the same before the program gets them.
    let restartDelay: Duration
    /// The longest random delay before a restart.
    let jitter: Duration
    /// The variables that the supervisor has. Their warnings have been logged.
    var current: SecretVariables

    /// Runs until the task is cancelled.
    ///
    /// - Parameter onRefresh: Is told whether each refresh has succeeded, and the next change would be noticed at once.
    mutating func run(following watcher: SecretWatcher, onRefresh: (Bool) -> Void) async {
        let (refreshRequests, refreshContinuation) = AsyncStream.makeStream(
            of: Bool.self, bufferingPolicy: .bufferingNewest(1))
        let deletions = fetcher.deletions
        async let watchTask: Void = {
            var watcher = watcher
            while let event = await watcher.next() {
                if case .changed(let changes) = event { deletions.record(changes) }
                refreshContinuation.yield(watcher.isSlow)
            }
        }()
        var schedule = RetrySchedule(nextRunAt: .now)
        var retryTask: Task<Void, any Error>?
        for await isSlow in refreshRequests {
            retryTask?.cancel()
            do throws(ClientFailure) {
                apply(try await fetchWhenWritesPause())
                if retryTask != nil { logger.notice("the secrets can be fetched again") }
                schedule = RetrySchedule(nextRunAt: .now)
                retryTask = nil
                onRefresh(!isSlow)
            } catch {
                onRefresh(false)
                logger.warning(
                    "cannot refresh the secrets; the program keeps running with the old ones",
                    metadata: ["reason": "\(error)"])
                schedule.recordFailure(at: .now, jitter: .random(in: 0...1))
                retryTask = Task { [due = schedule.nextRunAt] in
                    try await Task.sleep(until: due)
                    refreshContinuation.yield(isSlow)
                }
            }
        }
        retryTask?.cancel()
        await watchTask
    }

    /// Fetches until two results in a row agree, so that related writes, like the two halves of an access key, cause
    /// one restart. Comparing results also works while the cluster does not push changes.
    private mutating func fetchWhenWritesPause() async throws(ClientFailure) -> SecretVariables {
        var latest = try await fetcher.fetch(replacing: current)
        if jitter > .zero, !latest.names(differingIn: current).isEmpty {
            let delay = jitter * Double.random(in: 0...1)
            logger.notice("secrets changed; delaying the restart", metadata: ["seconds": "\(delay.components.seconds)"])
            try? await Task.sleep(for: delay)
            // The change may have been replaced or rolled back meanwhile.
            latest = try await fetcher.fetch(replacing: current)
        }
        guard restartDelay > .zero, !latest.names(differingIn: current).isEmpty else { return latest }
        for _ in 0..<Self.delayCountMax {
            try? await Task.sleep(for: restartDelay)
            let previous = latest
            latest = try await fetcher.fetch(replacing: current)
            if latest.names(differingIn: previous).isEmpty { return latest }
        }
        return latest
    }

    private mutating func apply(_ variables: SecretVariables) {
        for warning in variables.warnings where !current.warnings.contains(warning) { logger.warning("\(warning)") }
        current = variables
        supervisor.setVariables(variables)
    }
}
