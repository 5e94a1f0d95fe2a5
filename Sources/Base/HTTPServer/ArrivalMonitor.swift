internal import Logging
internal import Telemetry

/// Bounds how long requests have waited in the sockets of one event loop, without a system call per request. Confined
/// to that loop.
///
/// The loop polls its sockets between two ticks, so bytes that it reads arrived after the tick before last. The
/// exceptions are measured: connections with a backlog at every tick, and all after a stall or a late tick.
final class ArrivalMonitor {
    let stalls: StallDetector
    private let logger: Logger?
    /// No unread byte arrived earlier, except those that a connection's ``InputBacklog`` covers.
    private(set) var earliestArrival: UInt64
    private var lastTick: UInt64
    private(set) var connections: [ObjectIdentifier: HTTPConnectionHandler] = [:]
    private var backlogged: [ObjectIdentifier: HTTPConnectionHandler] = [:]

    init(stalls: StallDetector = StallDetector(), logger: Logger? = nil) {
        self.stalls = stalls
        self.logger = logger
        lastTick = stalls.now()
        earliestArrival = lastTick
    }

    func add(_ connection: HTTPConnectionHandler) { connections[ObjectIdentifier(connection)] = connection }

    func remove(_ connection: HTTPConnectionHandler) {
        connections[ObjectIdentifier(connection)] = nil
        backlogged[ObjectIdentifier(connection)] = nil
    }

    /// Measures the connection's backlog at every tick, until it has none.
    func watchBacklog(of connection: HTTPConnectionHandler) { backlogged[ObjectIdentifier(connection)] = connection }

    /// Records that the loop runs. After a stall, marks the connections whose input has waited through it.
    ///
    /// - Parameter reader: A connection that has just taken bytes from its socket.
    /// - Returns: The current time.
    @discardableResult
    func heartbeat(reader: HTTPConnectionHandler? = nil) -> UInt64 {
        let (time, stallStart) = stalls.heartbeat()
        guard let stallStart else { return time }
        for connection in connections.values where connection === reader || connection.hasUnhandledInput {
            connection.backlog.markStalled(since: earliestArrival)
            connection.watchBacklog()
        }
        (earliestArrival, lastTick) = (time, time)
        if let logger { StallLog.record(stallStart..<time, to: logger) }
        return time
    }

    /// Call it every `StallDetector.heartbeatIntervalNanoseconds`.
    func tick() {
        let time = heartbeat()
        // After a busy period, dating fresh requests by the last tick would use up their timeout.
        let isLate = time > lastTick + StallDetector.thresholdNanoseconds
        if isLate {
            for connection in connections.values where connection.hasUnhandledInput { connection.watchBacklog() }
        }
        backlogged = backlogged.filter { $0.value.measureBacklog() }
        (earliestArrival, lastTick) = (isLate ? time : lastTick, time)
    }
}
