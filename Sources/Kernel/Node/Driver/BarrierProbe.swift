internal import Raft
internal import Synchronization

/// Tracks the read that a node sends through its own read barrier to show that it serves (`spec/raft.md` C15).
///
/// Thread-safe, and never blocks on the node's event loop.
final class BarrierProbe: Sendable {
    /// How long a passed probe counts. Longer than an election takes.
    private static let validity = Interval.milliseconds(5_000)

    private let state = Mutex<(isPending: Bool, passedAt: Instant?)>((false, nil))

    var isPending: Bool { state.withLock { $0.isPending } }

    func hasPassed(at now: Instant) -> Bool {
        state.withLock { $0.passedAt }.map { now < $0 + Self.validity } ?? false
    }

    /// Returns false if the previous probe has not ended yet.
    func begin() -> Bool { state.withLock { !exchange(&$0.isPending, with: true) } }

    /// - Parameter passedAt: Nil if the probe has failed, or the node has left the consensus.
    func end(passedAt: Instant?) { state.withLock { $0 = (false, passedAt) } }
}
