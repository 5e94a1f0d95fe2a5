/// Rate-limits the authorization codes that a node redeems at the identity provider. The caller supplies the time.
///
/// Only the provider can tell a real code from a forged one, so each code is charged up front and refunded if it leads
/// to a role. A network that sends forged codes soon has unrefunded charges, and then loses access to the pool reserved
/// for networks without any. A browser that has signed in before bypasses the pools.
struct CodeRedemptionLimiter: Sendable {
    enum Requester: Hashable, Sendable {
        case network([UInt8])
        /// A returning user, identified by the cookie that an earlier sign-in left in the browser
        /// (``ReturningUserTicket``).
        case person([UInt8])
    }

    struct Charge: Sendable {
        fileprivate let requester: Requester
        fileprivate let poolIndex: Int?
    }

    private struct TokenBucket {
        let burst: Int
        /// The bucket gains one token per interval.
        let refillInterval: Duration
        /// The time at which all tokens taken so far will have been refilled.
        var fullAt: ContinuousClock.Instant?

        mutating func take(at now: ContinuousClock.Instant) -> Bool {
            let newFullAt = max(fullAt ?? now, now) + refillInterval
            guard newFullAt <= now + refillInterval * burst else { return false }
            fullAt = newFullAt
            return true
        }

        mutating func refund() { fullAt = fullAt?.advanced(by: .zero - refillInterval) }
    }

    /// One requester's unrefunded charges and its own rate limit.
    private struct Usage {
        var chargeCount = 0
        var bucket = TokenBucket(burst: 10, refillInterval: .seconds(1))
    }

    /// How long a requester's usage is remembered. Together with the pools' rates, this bounds ``usages`` at about
    /// 7,000 entries.
    private static let retention = Duration.seconds(600)

    /// Pool 0 is for networks without unrefunded charges, and pool 1 is for all networks. Their combined rate stays
    /// well below the limit of the node's HTTP client for providers.
    private var pools = [
        TokenBucket(burst: 20, refillInterval: .milliseconds(125)),
        TokenBucket(burst: 20, refillInterval: .milliseconds(250)),
    ]
    private var usages: [Requester: Usage] = [:]

    /// - Returns: Nil if the limit is reached and the provider must not be called.
    mutating func take(for requester: Requester, at now: ContinuousClock.Instant) -> Charge? {
        var usage = usages[requester] ?? Usage()
        var poolIndex = Int?.none
        guard usage.bucket.take(at: now) else { return nil }
        if case .network = requester {
            poolIndex = (usage.chargeCount == 0 ? [0, 1] : [1]).first { pools[$0].take(at: now) }
            guard poolIndex != nil else { return nil }
        }
        usage.chargeCount += 1
        usages[requester] = usage
        return Charge(requester: requester, poolIndex: poolIndex)
    }

    mutating func refund(_ charge: Charge) {
        if let pool = charge.poolIndex { pools[pool].refund() }
        guard var usage = usages[charge.requester] else { return }
        usage.chargeCount -= 1
        usage.bucket.refund()
        usages[charge.requester] = usage.chargeCount == 0 ? nil : usage
    }

    mutating func removeExpiredUsage(at now: ContinuousClock.Instant) {
        usages = usages.filter { now < ($1.bucket.fullAt ?? now) + Self.retention }
    }
}
