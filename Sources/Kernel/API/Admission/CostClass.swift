internal import HTTPServer
internal import NIOCore

/// What an operation may cost the node. Every class except `light` has a queue in ``AdmissionControl``.
package enum CostClass: Sendable {
    /// Short, bounded work on the event loop, and proposals. It waits in no queue.
    case light
    /// Searches, simulations, patterns and long lists, which run in steps on other threads: see ``Call/offload(_:)``.
    case query
    /// Like `query`, for work that takes access away. It has a queue of its own, so it never waits behind other work.
    case revocation
    /// A ``LongPoll``. Its searches are queries.
    case watch
    /// An operator's query that reads a few rows, or asks the other nodes.
    case status
    /// An operator's query that reads files or many rows.
    case scan
    /// A call whose body may be an `Upload`.
    case upload
}

extension CostClass {
    private static let coreCount = System.coreCount

    /// The limits of one node. In every class, one caller leaves room for the rest of its account, and one account for the others.
    var limits: QueueLimits {
        switch self {
        case .light: QueueLimits(running: (0, 0, 0), waitingCount: 0, waitingByteCount: 0, timeout: nil)
        case .query:
            QueueLimits(
                running: (Self.coreCount, Self.coreCount + 1, Self.coreCount + 2), waitingCount: 32_768, waitingByteCount: 64 << 20,
                timeout: .seconds(5))
        case .revocation: QueueLimits(running: (1, 2, 4), waitingCount: 1_024, waitingByteCount: 16 << 20, timeout: .seconds(20))
        // A watcher waits for as long as its call lasts, and never runs. The setting `watchers-max` gives the count.
        case .watch: QueueLimits(running: (0, 0, 0), waitingCount: 0, waitingByteCount: 128 << 20, timeout: nil)
        case .status: QueueLimits(running: (8, 16, 256), waitingCount: 1_024, waitingByteCount: 16 << 20, timeout: .seconds(10))
        case .scan: QueueLimits(running: (2, 4, 16), waitingCount: 256, waitingByteCount: 16 << 20, timeout: .seconds(10))
        // The server has memory for three of the largest uploads, so one caller holds at most two thirds of it.
        case .upload: QueueLimits(running: (1, 2, 3), waitingCount: 64, waitingByteCount: HTTPLimits.uploadBytesMax, timeout: .seconds(30))
        }
    }
}
