import Foundation
import SeededRandom
import State
import Synchronization

@testable import StateSupport

/// Runs all tasks and timers of one simulation on the thread that created it, in virtual time.
///
/// Unchecked, like the other classes of the simulation, because only that thread touches it.
final class Scheduler: TaskExecutor, @unchecked Sendable {
    private(set) var milliseconds: Int64 = 0
    var random: SplitMix
    /// Everything that has happened, without keys or ciphertext, which differ between runs.
    private(set) var trace: [String] = []
    /// The tasks that have not ended.
    private(set) var taskCount = 0

    private let thread = pthread_self()
    private let origin = ContinuousClock.now
    private var jobs: [UnownedJob] = []
    /// Ordered by time, and then by creation.
    private var timers: [(dueAt: Int64, fire: () -> Void)] = []

    init(seed: UInt64) { random = SplitMix(seed: seed) }

    var now: ContinuousClock.Instant { origin + .milliseconds(milliseconds) }
    var wallTime: Timestamp { StoreFixture.start.adding(milliseconds: milliseconds) }

    func log(_ event: String) { trace.append("\(milliseconds) \(event)") }

    // MARK: Choices

    func chance(_ percent: Int) -> Bool { random.chance(percent) }
    func draw(_ range: ClosedRange<Int64>) -> Int64 { .random(in: range, using: &random) }
    func pick<Value>(_ values: [Value]) -> Value { values[Int.random(in: values.indices, using: &random)] }

    // MARK: Tasks and timers

    func enqueue(_ job: consuming ExecutorJob) {
        precondition(pthread_self() == thread, "the region protocol used a timer or thread outside its RegionRuntime")
        jobs.append(UnownedJob(job))
    }

    @discardableResult
    func spawn(_ body: @escaping @Sendable () async -> Void) -> Task<Void, Never> {
        taskCount += 1
        return Task(executorPreference: self) {
            await body()
            self.taskCount -= 1
        }
    }

    func after(_ delay: Int64, _ fire: @escaping () -> Void) {
        let dueAt = milliseconds + delay
        timers.insert((dueAt, fire), at: timers.firstIndex { $0.dueAt > dueAt } ?? timers.count)
    }

    func sleep(milliseconds: Int64) async throws {
        let wakeUp = Promise<Void>()
        after(milliseconds) { wakeUp.fulfill(()) }
        await wakeUp.value { self.after(0) { wakeUp.fulfill(()) } }
        try Task.checkCancellation()
    }

    func run(milliseconds duration: Int64) {
        let end = milliseconds + duration
        while true {
            while !jobs.isEmpty { jobs.removeFirst().runSynchronously(on: asUnownedTaskExecutor()) }
            guard let timer = timers.first, timer.dueAt <= end else { break }
            timers.removeFirst()
            milliseconds = timer.dueAt
            timer.fire()
        }
        milliseconds = end
    }
}

/// A value that one task awaits. The first one that is supplied counts.
final class Promise<Value: Sendable>: Sendable {
    private let state = Mutex<(value: Value?, waiter: CheckedContinuation<Value, Never>?)>((nil, nil))

    var current: Value? { state.withLock { $0.value } }

    func fulfill(_ value: Value) {
        state.withLock { state in
            if state.value == nil { state.value = value }
            return state.waiter.take()
        }?.resume(returning: value)
    }

    func value(onCancel: @Sendable () -> Void) async -> Value {
        await withTaskCancellationHandler {
            await withCheckedContinuation { waiter in
                state.withLock {
                    if let value = $0.value { waiter.resume(returning: value) } else { $0.waiter = waiter }
                }
            }
        } onCancel: {
            onCancel()
        }
    }
}
