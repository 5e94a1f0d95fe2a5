internal import Operator
internal import Synchronization

/// Limits the wait for work that a hanging disk can block. Such work cannot be cancelled, so further calls fail
/// immediately until it has returned, instead of blocking one thread each. Thread-safe.
final class TimeoutGuard: Sendable {
    struct TimeoutError: Error, CustomStringConvertible {
        let description = "the disk or the cluster does not respond"
    }

    private let isRunning = Atomic(false)

    func run<Value: Sendable>(timeout: Duration, _ work: @escaping @Sendable () async throws -> Value) async throws
        -> Value
    {
        guard !isRunning.exchange(true, ordering: .acquiring) else { throw TimeoutError() }
        let task = Task {
            defer { isRunning.store(false, ordering: .releasing) }
            return try await work()
        }
        guard let result = await NodeContext.withTimeout(timeout, { await task.result }) else { throw TimeoutError() }
        return try result.get()
    }
}
