internal import CommandLine
internal import Processes
internal import Synchronization

/// Runs blocking I/O for one disk and limits its concurrency, so that a hung disk ties up only a few of the node's
/// threads.
final class DiskIOLimiter: Sendable {
    private static let hangThreshold = Swift.Duration.seconds(10)
    private static let runningMax = 24

    /// `next` is the last operation ID that was assigned, and `since` has the start time of each running operation.
    private let runningOperations = Mutex<(next: Int, since: [Int: ContinuousClock.Instant])>((0, [:]))

    var isHung: Bool { runningOperations.withLock { $0.since.values.contains { .now - $0 > Self.hangThreshold } } }

    func run<Value: Sendable>(_ work: @escaping @Sendable () throws -> Value) async throws -> Value {
        guard !isHung, runningOperations.withLock({ $0.since.count < Self.runningMax }) else {
            throw CommandFailure("its disk does not answer")
        }
        let operationID = runningOperations.withLock { running in
            running.next += 1
            running.since[running.next] = .now
            return running.next
        }
        defer { runningOperations.withLock { $0.since[operationID] = nil } }
        return try await runBlocking(work)
    }
}
