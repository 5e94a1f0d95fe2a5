internal import HTTPServer
internal import NIOCore
internal import Telemetry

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
    /// Like `query`, for generating a private key. That can take seconds, so no other work waits behind it.
    case keyGeneration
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

    /// Returns the arrival of a connection's current call. Uploads and revocations may be queued for longer than the
    /// timeout of a write, and then write in several steps.
    func arrival(on connection: ClientConnection) -> RequestArrival? {
        guard self == .upload || self == .revocation, let timeout = limits.timeout else { return connection.arrival() }
        return connection.arrival(preparationSeconds: Int(timeout.components.seconds), isMultiStep: true)
    }

    /// The per-node limits. In every class, a single caller cannot exhaust its account's limit, and a single account
    /// cannot exhaust the node's.
    var limits: QueueLimits {
        switch self {
        case .light: QueueLimits(concurrency: (0, 0, 0), waitingCountMax: 0, waitingBytesMax: 0, timeout: nil)
        case .query:
            QueueLimits(
                concurrency: (Self.coreCount, Self.coreCount + 1, Self.coreCount + 2), waitingCountMax: 32_768,
                waitingBytesMax: 64 << 20,
                timeout: .seconds(5))
        case .revocation:
            QueueLimits(
                concurrency: (1, 2, 4), waitingCountMax: 1_024, waitingBytesMax: 16 << 20, timeout: .seconds(20))
        case .keyGeneration:
            QueueLimits(concurrency: (1, 2, 3), waitingCountMax: 256, waitingBytesMax: 16 << 20, timeout: .seconds(5))
        // A watcher stays queued for the whole call and never runs. The `watchers-max` setting supplies
        // `waitingCountMax`.
        case .watch: QueueLimits(concurrency: (0, 0, 0), waitingCountMax: 0, waitingBytesMax: 128 << 20, timeout: nil)
        case .status:
            QueueLimits(
                concurrency: (8, 16, 256), waitingCountMax: 1_024, waitingBytesMax: 16 << 20, timeout: .seconds(10))
        case .scan:
            QueueLimits(concurrency: (2, 4, 16), waitingCountMax: 256, waitingBytesMax: 16 << 20, timeout: .seconds(10))
        // The server has memory for three maximum-size uploads, so one caller holds at most two thirds of that memory.
        case .upload:
            QueueLimits(
                concurrency: (1, 2, 3), waitingCountMax: 64, waitingBytesMax: HTTPLimits.uploadBytesMax,
                timeout: .seconds(30)
            )
        }
    }
}
