internal import Synchronization

/// Counts the connections that a node's listeners close at a limit, over a PROXY header, or with an abandoned request.
/// It feeds a log line, a metric and findings. Thread-safe.
package final class DroppedConnections: Sendable {
    package enum Listener: String, CaseIterable, Sendable { case api, ops, peer, admin }

    package enum Reason: String, CaseIterable, Sendable {
        case handshakeLimit = "handshake-limit"
        case connectionLimit = "connection-limit"
        case memoryLimit = "memory-limit"
        case writeTimeout = "write-timeout"
        /// The client gave up while its request waited for the node.
        case clientLeft = "client-left"
        /// A trusted load balancer sent no valid PROXY header.
        case proxyHeaderMissing = "proxy-header-missing"
        /// Another address sent a PROXY header.
        case proxyHeaderUntrusted = "proxy-header-untrusted"
    }

    package struct Tally: Sendable {
        package let listener: Listener
        package let reason: Reason
        package fileprivate(set) var count = 0
        package fileprivate(set) var lastAddress: String?
        /// By ``MonotonicClock/nanoseconds``.
        package fileprivate(set) var lastDroppedAt: UInt64?
    }

    private struct State {
        var tallies = Listener.allCases.flatMap { listener in
            Reason.allCases.map { Tally(listener: listener, reason: $0) }
        }
        /// Rate-limits logging, since callers are unauthenticated.
        var logLimiter = RateLimiter()
        var log: (@Sendable (Tally) -> Void)?
    }

    /// One per process, since some listeners start before the node does.
    package static let shared = DroppedConnections()

    private let state = Mutex(State())

    package var tallies: [Tally] { state.withLock { $0.tallies } }

    /// - Parameter log: Called at most once a second for each listener and reason.
    package func setLog(_ log: @escaping @Sendable (Tally) -> Void) { state.withLock { $0.log = log } }

    package func record(_ listener: Listener, _ reason: Reason, from address: String?) {
        let line = state.withLock { state -> (log: @Sendable (Tally) -> Void, tally: Tally)? in
            guard let index = state.tallies.firstIndex(where: { $0.listener == listener && $0.reason == reason })
            else { return nil }
            state.tallies[index].count += 1
            state.tallies[index].lastAddress = address
            state.tallies[index].lastDroppedAt = MonotonicClock.nanoseconds
            guard let log = state.log, state.logLimiter.admit("\(index)") != nil else { return nil }
            return (log, state.tallies[index])
        }
        if let line { line.log(line.tally) }
    }
}
