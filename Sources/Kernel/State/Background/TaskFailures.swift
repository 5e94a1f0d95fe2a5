internal import Requests
internal import Synchronization

/// Counts the consecutive failures of each ``PeriodicTask`` of a node, in memory. Thread-safe.
package final class TaskFailures: Sendable {
    package struct Failure: Equatable, Sendable {
        package let task: String
        package let reason: String
        /// Whether the task has only failed to reach the log, as every task does without a majority.
        package let isProposalFailure: Bool
    }

    private struct Streak {
        var failure: Failure
        var count = 0
        var loggedAt: ContinuousClock.Instant?
        var expiresAt: ContinuousClock.Instant?

        func hasExpired(at now: ContinuousClock.Instant) -> Bool { expiresAt.map { $0 <= now } ?? false }
    }

    private static let persistentCountMin = 3
    private static let logInterval = Duration.seconds(60)

    private let streaks = Mutex<[String: Streak]>([:])

    package init() {}

    /// Returns the tasks that have failed at least three times in a row, sorted by name.
    package func persistentFailures(at now: ContinuousClock.Instant = .now) -> [Failure] {
        streaks.withLock { Array($0.values) }
            .filter { $0.count >= Self.persistentCountMin && !$0.hasExpired(at: now) }
            .map(\.failure).sorted { $0.task < $1.task }
    }

    /// Discards the streaks that consist only of failed proposals.
    package func removeProposalFailures() {
        streaks.withLock { $0 = $0.filter { !$0.value.failure.isProposalFailure } }
    }

    /// - Parameter lifetime: How long the streak lasts without another failure; nil until it is removed.
    /// - Returns: Whether to log a warning: once a minute, and never for the errors that elections and concurrent
    ///   changes cause. If those persist, the finding logs them.
    func record(_ error: any Error, of task: String, at now: ContinuousClock.Instant, lifetime: Duration?) -> Bool {
        if (error as? ProposalFailure)?.hasOwnFinding == true {
            // An earlier proposal failure is no longer the cause, and no success may come to end its streak.
            streaks.withLock { if $0[task]?.failure.isProposalFailure == true { $0[task] = nil } }
            return false
        }
        let failure = Failure(task: task, reason: "\(error)", isProposalFailure: error is ProposalFailure)
        return streaks.withLock { streaks in
            streaks = streaks.filter { !$0.value.hasExpired(at: now) }
            var streak = streaks[task] ?? Streak(failure: failure)
            streak.count += 1
            streak.expiresAt = lifetime.map { now + $0 }
            // An outage must not hide the task's own error.
            if !failure.isProposalFailure || streak.failure.isProposalFailure { streak.failure = failure }
            let isRoutine = failure.isProposalFailure || error is CommandRefused
            let isLogDue = !isRoutine && streak.loggedAt.map { now - $0 >= Self.logInterval } ?? true
            if isLogDue { streak.loggedAt = now }
            streaks[task] = streak
            return isLogDue
        }
    }

    func remove(_ task: String) { streaks.withLock { $0[task] = nil } }
}

extension ProposalFailure {
    /// Whether another finding always reports the cause.
    fileprivate var hasOwnFinding: Bool {
        switch self {
        case .diskFull, .needsUpgrade, .clocksDiffer, .stateUntrusted, .stopping: true
        case .overloaded, .unavailable, .outcomeUnknown: false
        }
    }
}
