internal import NIOPosix
internal import Telemetry

/// Counts the tasks that an event loop runs. Thread-safe.
final class EventLoopTaskCounter: NIOEventLoopMetricsDelegate {
    private let tasks = RelaxedCounter()

    var taskCount: UInt64 { tasks.value }

    func processedTick(info: NIOEventLoopTickInfo) { tasks.add(UInt64(info.numberOfTasks)) }
}
