internal import HTTPServer
internal import NIOCore

/// Classifies operations by the load that they put on a node. Every class except `light` has a queue in
/// ``AdmissionControl``.
package enum CostClass: Sendable {
    /// Short, bounded work on the event loop, and Raft proposals. Never queued.
    case light
    /// Searches, simulations, pattern matching and long lists. They run in steps on other threads; see
    /// ``Call/offload(holding:_:)``.
    case query
    /// Like `query`, for work that revokes access. It has a separate queue, so it never waits behind other work.
    case revocation
    /// A ``LongPoll``. The searches that it runs count as `query`.
    case watch
    /// An admin query that reads a few rows, or queries the other nodes.
    case status
    /// An admin query that reads files or many rows.
    case scan
    /// A call whose body may be an `Upload`.
    case upload
}

extension CostClass {
    private static let coreCount = System.coreCount

    /// The per-node limits. In every class, a single caller cannot exhaust its account's limit, and a single account
    /// cannot exhaust the node's.
    var limits: QueueLimits {
        switch self {
        case .light: QueueLimits(running: (0, 0, 0), waitingCount: 0, waitingByteCount: 0, timeout: nil)
        case .query:
            QueueLimits(
                running: (Self.coreCount, Self.coreCount + 1, Self.coreCount + 2), waitingCount: 32_768,
                waitingByteCount: 64 << 20,
                timeout: .seconds(5))
        case .revocation:
            QueueLimits(running: (1, 2, 4), waitingCount: 1_024, waitingByteCount: 16 << 20, timeout: .seconds(20))
        // A watcher stays queued for the whole call and never runs. The `watchers-max` setting supplies `waitingCount`.
        case .watch: QueueLimits(running: (0, 0, 0), waitingCount: 0, waitingByteCount: 128 << 20, timeout: nil)
        case .status:
            QueueLimits(running: (8, 16, 256), waitingCount: 1_024, waitingByteCount: 16 << 20, timeout: .seconds(10))
        case .scan:
            QueueLimits(running: (2, 4, 16), waitingCount: 256, waitingByteCount: 16 << 20, timeout: .seconds(10))
        // The server has memory for three maximum-size uploads, so one caller holds at most two thirds of that memory.
        case .upload:
            QueueLimits(
                running: (1, 2, 3), waitingCount: 64, waitingByteCount: HTTPLimits.uploadBytesMax, timeout: .seconds(30)
            )
        }
    }
}
