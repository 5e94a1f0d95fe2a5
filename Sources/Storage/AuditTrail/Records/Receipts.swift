package import AuditRecords
internal import Synchronization

/// The request IDs of writes whose audit records are on disk. The next anchor lists them, so that the replicated state
/// can drop their pending records.
///
/// Each anchor refers to the previous one, so only one may be in flight. A busy node sends one along with its writes as
/// soon as it has a batch of receipts, unless its records wait for a copy or a sink. The once-per-second anchor takes
/// priority over those. Losing a receipt is safe: records that stay pending in the state are looked up in the files.
///
/// Thread-safe.
package final class Receipts: Sendable {
    private struct State {
        var requestIDs: [AuditID] = []
        /// The anchor in the replicated state, or nil while that is uncertain.
        var storedAnchor: ChainHead?
        var isAnchorInFlight = false
        /// Whether a task is waiting in ``beginAnchor()``.
        var hasWaiter = false
    }

    /// The number of receipts that justifies an anchor. Fewer would add log entries; more would leave more pending
    /// records for a commit to store.
    static let batchCount = 64
    static let countMax = 4_096

    private let state = Mutex(State())

    package func add(_ request: AuditID) {
        state.withLock { if $0.requestIDs.count < Self.countMax { $0.requestIDs.append(request) } }
    }

    /// Removes and returns all receipts. Read the trail's head afterwards, so that it covers their records.
    package func take() -> [AuditID] { state.withLock { exchange(&$0.requestIDs, with: []) } }

    /// Takes the receipts and the right to send an anchor, if there is a full batch, the last anchor is known, and no
    /// other is in flight or waiting. A non-nil result must be followed by ``endAnchor(at:)``.
    package func takeBatch() -> (requests: [AuditID], anchored: ChainHead)? {
        state.withLock { state in
            guard state.requestIDs.count >= Self.batchCount, !state.isAnchorInFlight, !state.hasWaiter,
                let anchored = state.storedAnchor
            else { return nil }
            state.isAnchorInFlight = true
            return (exchange(&state.requestIDs, with: []), anchored)
        }
    }

    /// Waits until no anchor is in flight, and takes the right to send one. Call from one task at a time;
    /// ``endAnchor(at:)`` must follow.
    ///
    /// - Returns: The anchor in the replicated state, or nil if that is uncertain.
    package func beginAnchor() async throws -> ChainHead? {
        while state.withLock({ state in
            state.hasWaiter = exchange(&state.isAnchorInFlight, with: true)
            return state.hasWaiter
        }) {
            try await Task.sleep(for: .milliseconds(5))
        }
        return state.withLock { $0.storedAnchor }
    }

    /// - Parameter storedAnchor: The anchor now in the replicated state, or nil if that is uncertain.
    package func endAnchor(at storedAnchor: ChainHead?) {
        state.withLock {
            $0.storedAnchor = storedAnchor
            $0.isAnchorInFlight = false
        }
    }
}
