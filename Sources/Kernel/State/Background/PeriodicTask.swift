package import Logging
internal import Requests

/// The loop of a node's periodic work. It retries a round that throws, and records the error in ``TaskFailures``, so
/// that a task that keeps failing becomes the finding `task-failing`.
///
/// A round should catch only the errors that another finding reports.
package struct PeriodicTask: Sendable {
    /// The delay after a first failure. It doubles with each further one.
    private static let retryDelayMin = Duration.seconds(1)
    /// How long a failure outside the loop counts, since nothing signals that such work is no longer needed.
    private static let failureLifetime = Duration.seconds(30)

    private let name: String
    private let failures: TaskFailures
    private let logger: Logger
    private let retryDelayMax: Duration
    private var sleep: StateHandle.Sleep = { try? await Task.sleep(for: $0) }

    /// - Parameter name: Completes "Node 1 cannot ...". Must be unique among the node's running tasks.
    /// - Parameter retryDelayMax: 8 seconds by default. It bounds how long a finding outlives its cause.
    package init(_ name: String, _ store: StateStore, _ logger: Logger, retryDelayMax: Duration? = nil) {
        self.init(name, store.taskFailures, logger, retryDelayMax: retryDelayMax)
    }

    /// Creates a task for a node whose store is not open.
    package init(_ name: String, _ failures: TaskFailures, _ logger: Logger, retryDelayMax: Duration? = nil) {
        self.name = name
        self.failures = failures
        self.logger = logger
        self.retryDelayMax = retryDelayMax ?? .seconds(8)
    }

    /// Creates a task that sleeps by the handle's timer.
    package init(_ name: String, _ state: StateHandle, _ logger: Logger) {
        self.init(name, state.store, logger)
        sleep = { await state.sleep($0) }
    }

    /// Runs `round` immediately, and again `interval` after each success, until the task is cancelled.
    package func run(every interval: Duration, _ round: () async throws -> Void) async {
        await run {
            try await round()
            return interval
        }
    }

    /// Runs `round` until the task is cancelled, which also ends its finding.
    ///
    /// - Parameter round: Returns the delay before the next round, or nil to end the loop.
    package func run(_ round: () async throws -> Duration?) async {
        defer { failures.remove(name) }
        var retryDelay = Self.retryDelayMin
        while !Task.isCancelled {
            do {
                guard let delay = try await round() else { return }
                recordSuccess()
                retryDelay = Self.retryDelayMin
                if delay > .zero { await sleep(delay) }
            } catch {
                guard !Task.isCancelled else { return }
                record(error, lifetime: nil)
                // A proposal is retried without backoff, so that work resumes as soon as the cluster takes writes, and
                // one refused command does not delay the task's other deadlines.
                if error is ProposalFailure || error is CommandRefused { retryDelay = Self.retryDelayMin }
                await sleep(retryDelay)
                retryDelay = min(retryDelay * 2, retryDelayMax)
            }
        }
    }

    // MARK: Work that another timer or an event repeats

    /// Runs one round, and records its result.
    package func runOnce(_ round: () async throws -> Void) async {
        do {
            try await round()
            recordSuccess()
        } catch {
            if !Task.isCancelled { recordFailure(error) }
        }
    }

    package func recordSuccess() { failures.remove(name) }

    /// Records a failed attempt. The failure expires unless another follows within 30 seconds.
    package func recordFailure(_ error: any Error) { record(error, lifetime: Self.failureLifetime) }

    private func record(_ error: any Error, lifetime: Duration?) {
        let isLogDue = failures.record(error, of: name, at: .now, lifetime: lifetime)
        logger.log(
            level: isLogDue ? .warning : .debug, "a background task failed; retrying",
            metadata: ["task": "\(name)", "error": "\(error)"])
    }
}

extension Sequence {
    /// Calls `body` for every element, so that one that fails does not starve the others. Stops on cancellation.
    ///
    /// - Throws: The first error, after the last element.
    package func attemptEach(_ body: (Element) async throws -> Void) async throws {
        var firstError: (any Error)?
        for element in self {
            try Task.checkCancellation()
            do { try await body(element) } catch { firstError = firstError ?? error }
        }
        if let firstError { throw firstError }
    }
}

/// The error of a background task whose command `apply` has refused.
package struct CommandRefused: Error, CustomStringConvertible {
    let failure: StoreFailure

    package var description: String { "the cluster refused the change (\(failure))" }
}

extension Outcome {
    package func throwIfRefused() throws(CommandRefused) {
        if case .failed(let failure) = self { throw CommandRefused(failure: failure) }
    }
}

extension [Outcome] {
    /// Throws if a batch has made no progress. Single refusals are normal, since clients change the same resources.
    package func throwIfAllRefused() throws(CommandRefused) {
        if allSatisfy({ if case .failed = $0 { true } else { false } }) { try first?.throwIfRefused() }
    }
}
