internal import ByteCodec
internal import Crypto
internal import NIOCore
internal import RecoveryRules
internal import Replicas
internal import State

/// Keeps a clone from taking a region away from its living original (regions.md R30).
///
/// The region cannot tell the two apart, and a new session ends the previous one. So a sender confirms its session every
/// second, and begins another if it has ended, which raises the `DeliveryCheckpoint`. A cluster that may be a clone
/// waits long enough for that, and then finds itself behind.
struct SessionClaim: Sendable {
    /// What a sender remembers from one session to the next.
    struct History: Sendable {
        /// The last entry that this node found on its disk. It is cleared after a wait, or two clusters that start
        /// together would yield to each other forever.
        var startIndex: UInt64?
        /// Whether the region ended the last session over a working link. A clone that was made with its memory finds
        /// its link broken instead.
        var isTakingBack = false
        /// The end of a wait for a linked sender. It outlasts a broken link, so that a flapping one still delivers.
        var waitEndsAt: ContinuousClock.Instant?
    }

    static let confirmationInterval = Duration.seconds(1)
    /// Covers a confirmation, a new link and a checkpoint between distant regions.
    static let takeBackTimeout = Duration.seconds(4)

    let localCluster: LocalClusterContext
    let region: String
    let link: any RegionConnection
    let session: UInt64

    /// - Throws: ``RegionRefusal/sessionEnded`` if the region has begun another session.
    func confirm() async throws {
        // Digests are checked against the session, and cost no log entry.
        let request = Delivery(session: session, kind: .digests, batch: CopyDigest.encode([]))
        try await link.send(.deliver, request.body, expecting: .delivered) { _ in }
    }

    /// Gives a living sender the time to take its session back, if the region may have one, or if this cluster is behind
    /// or has just started.
    ///
    /// - Throws: ``RegionRefusal/sessionEnded`` if the session has ended meanwhile.
    func yieldToLivingSender(_ history: inout History, mayBeLinked: Bool) async throws {
        let comparisons = localCluster.store.comparisons
        let received = try await receivedCheckpoint()
        guard received.number > 0, try received.timeline == localCluster.store.timeline().id else { return }
        let hasJustStarted = try history.startIndex.map { try comparisons.lastDeliveryIndex(to: region) <= $0 } ?? false
        let now = localCluster.runtime.now
        var deadline = now + Self.takeBackTimeout
        if try !hasJustStarted && !comparisons.isAhead(received, of: region) {
            guard mayBeLinked || history.waitEndsAt != nil else { return }
            deadline = history.waitEndsAt ?? deadline
            history.waitEndsAt = deadline
        }
        try await localCluster.runtime.sleep(for: max(deadline - now, .zero))
        do {
            try await confirm()
            history = History()
        } catch RegionRefusal.sessionEnded {
            let latest = try await receivedCheckpoint()
            history = History()
            // A new leader of this same cluster may have raised the counter.
            try await localCluster.handle.catchUp()
            if try comparisons.isAhead(latest, of: region) {
                try await localCluster.heed(.rival, of: region, wasDisplaced: !hasJustStarted)
            }
            throw RegionRefusal.sessionEnded
        }
    }

    private func receivedCheckpoint() async throws -> DeliveryCheckpoint {
        try await link.send(.deliver, RollbackGuard.request(storing: nil, in: session).body, expecting: .delivered) {
            try DeliveryCheckpoint(decoding: $0.readableBytesSpan)
        }
    }
}
