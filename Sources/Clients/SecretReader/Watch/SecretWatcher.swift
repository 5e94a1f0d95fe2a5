package import AWSClient
internal import HTTPClient
package import Logging

/// Notifies a long-running client when to reread its secrets: on each change that the cluster pushes, and otherwise at
/// an interval.
package struct SecretWatcher: Sendable {
    package enum Event: Sendable {
        case changed([SecretChange])
        /// Anything may have changed. This is always the first event, and a read after it misses no change.
        case readAgain
    }

    /// An infrequent poll catches what the cluster does not push, such as a change of a KMS key's policy.
    private static let pollIntervalWhileWatching = Swift.Duration.seconds(15 * 60)

    private let pollInterval: Swift.Duration
    private let logger: Logger?
    private var client: WatchClient
    private var retrySchedule = RetrySchedule(nextRunAt: .now)
    private var pollSchedule = RetrySchedule(nextRunAt: .now)
    /// Why the last call failed.
    private var lastFailure: ClientFailure?

    /// - Parameter pollInterval: Applies while the cluster refuses the call, or does not respond.
    package init(_ targets: WatchTargets, client: APIClient, pollInterval: Swift.Duration, logger: Logger?) {
        self.pollInterval = pollInterval
        self.logger = logger
        self.client = WatchClient(targets, after: nil, client: client, logger: logger)
        self.client.rights = "unknown"
    }

    /// Whether the cluster refuses to push changes, so that one may go unnoticed for more than a few seconds.
    package var isSlow: Bool { lastFailure?.isOutage == false && pollInterval > Holder.promptDelayMax }

    /// Waits for the next event. No event is repeated: a caller whose read fails retries that read itself.
    ///
    /// - Returns: Nil when the task is cancelled.
    package mutating func next() async -> Event? {
        while !Task.isCancelled {
            let page = retrySchedule.nextRunAt <= .now ? await nextPage() : nil
            if Task.isCancelled { break }
            if let page, !page.changes.isEmpty, !page.mustReadAgain { return .changed(page.changes) }
            if page?.mustReadAgain == true || pollSchedule.nextRunAt <= .now {
                let pause = lastFailure == nil ? max(pollInterval, Self.pollIntervalWhileWatching) : pollInterval
                pollSchedule.recordSuccess(at: .now, interval: pause, jitter: .random(in: 0...1))
                return .readAgain
            }
            // If the task is cancelled, the loop ends.
            if lastFailure != nil { try? await Task.sleep(until: min(retrySchedule.nextRunAt, pollSchedule.nextRunAt)) }
        }
        await client.close()
        return nil
    }

    private mutating func nextPage() async -> ChangePage? {
        do throws(ClientFailure) {
            let page = try await client.next(within: pollSchedule.nextRunAt - .now)
            if lastFailure != nil { logger?.notice("watching for changes") }
            lastFailure = nil
            retrySchedule = RetrySchedule(nextRunAt: .now)
            return page
        } catch {
            if !Task.isCancelled, lastFailure == nil || lastFailure?.code != error.code {
                logger?.warning("cannot watch for changes; polling meanwhile", metadata: ["reason": "\(error)"])
            }
            lastFailure = error
            retrySchedule.recordFailure(at: .now, isOutage: error.isOutage, jitter: .random(in: 0...1))
            pollSchedule = RetrySchedule(nextRunAt: min(pollSchedule.nextRunAt, .now + pollInterval))
            return nil
        }
    }
}
