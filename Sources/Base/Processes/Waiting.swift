internal import Dispatch

/// Runs `work` with a deadline. At the deadline, cancels it, waits for it to end and throws `failure`.
package func withDeadline<Value: Sendable>(
    _ deadline: ContinuousClock.Instant, orThrow failure: any Error,
    _ work: @escaping @Sendable () async throws -> Value
) async throws -> Value {
    try await withThrowingTaskGroup(of: Value.self) { group in
        group.addTask { try await work() }
        group.addTask {
            try await Task.sleep(until: deadline)
            throw failure
        }
        defer { group.cancelAll() }
        guard let value = try await group.next() else { throw failure }
        return value
    }
}

/// Runs blocking work on a dedicated thread. A serial queue always gets a thread, however many others are busy.
package func runBlocking<Value: Sendable>(_ work: @escaping @Sendable () throws -> Value) async throws -> Value {
    try await withCheckedThrowingContinuation { continuation in
        DispatchQueue(label: "conclave.blocking").async { continuation.resume(with: Result(catching: work)) }
    }
}
