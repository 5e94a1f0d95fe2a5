import NIOCore
import NIOPosix
import Raft
import Synchronization
import Testing

@testable import Node

@Suite("An idle node")
struct IdleWorkTests {
    /// Counts the tasks that an event loop runs in ticks that began after the last ``restart()``. Earlier ticks are
    /// ignored because a busy loop reports a tick long after its first task.
    private final class TaskCount: NIOEventLoopMetricsDelegate {
        private let count = Mutex((tasks: 0, since: NIODeadline.now()))
        var value: Int { count.withLock { $0.tasks } }
        func restart() { count.withLock { $0 = (0, .now()) } }
        func processedTick(info: NIOEventLoopTickInfo) {
            count.withLock { if info.startTime >= $0.since { $0.tasks += info.numberOfTasks } }
        }
    }

    private static let heartbeat: Int64 = 5

    /// SwiftNIO still runs a cancelled task if the loop has already dequeued it, which happens when it is due in the
    /// same batch as an earlier task.
    @Test("idle work does not grow after steps that coincide with a due timer")
    func afterLoad() async throws {
        let tasks = TaskCount()
        let cluster = try TestCluster(on: MultiThreadedEventLoopGroup(numberOfThreads: 1, metricsDelegate: tasks)) {
            $0.raft.heartbeatInterval = .milliseconds(UInt64(Self.heartbeat))
        }
        let node = try await cluster.start(1, founding: [1])
        try await TestCluster.until("it leads") { node.board.facts.role == .leader }

        /// Counts the tasks run during 50 heartbeats. A timer on the same loop counts the heartbeats, so a slow machine
        /// slows both.
        func countTasks() async throws -> Int {
            tasks.restart()
            let done = node.eventLoop.makePromise(of: Void.self)
            let beats = Atomic<Int>(0)
            node.eventLoop.scheduleRepeatedTask(initialDelay: .zero, delay: .milliseconds(Self.heartbeat)) { beat in
                guard beats.add(1, ordering: .relaxed).newValue > 50 else { return }
                beat.cancel()
                done.succeed()
            }
            try await done.futureResult.get()
            return tasks.value
        }
        let before = try await countTasks()
        for _ in 0..<50 {
            try await node.eventLoop.flatSubmit {
                let due = NIODeadline.now() + .milliseconds(Self.heartbeat + 1)
                while NIODeadline.now() < due {}
                // Runs a step at the start of the next batch, which also contains the timer.
                return node.eventLoop.submit { node.connectionChanged(to: NodeID(9), isUp: true) }
            }.get()
        }
        let after = try await countTasks()
        // If each step leaked a timer, those timers would all run with every heartbeat.
        #expect(after < 3 * before, "\(before) tasks before, \(after) after")
        await cluster.stop(node)
    }
}
