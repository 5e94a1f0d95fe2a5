package import Access
package import State
internal import Identities
internal import Synchronization
internal import Threads

/// Limits the requests per second of each user or role on this node, so that one runaway program does not slow down the
/// others. Everybody with a grant shares the role `conclave-people`, so there each person has their own limit.
///
/// An account's root is exempt, so that it can always be used for repairs. Unauthenticated callers are exempt too,
/// because they would use up each other's quota; failed attempts throttle their connections instead. Thread-safe.
package final class RequestQuota: Sendable {
    private struct CounterKey: Hashable, Sendable {
        let ownerID: String
        /// Set only in `conclave-people`. All sessions of another role share a counter.
        var personName: String?

        init(_ caller: Principal) {
            ownerID = caller.ownerID
            if caller.isSignedIn, let session = caller.session, let signIn = session.signIn,
                case .role(_, let role) = session.source,
                role == AccessGrant.roleName
            {
                personName = signIn.personName
            }
        }
    }

    /// The request counter of one user, role or person.
    private final class RateCounter: Sendable {
        /// The upper 32 bits hold the current second, and the lower 32 bits its request count.
        private let state = Atomic<UInt64>(0)

        /// - Returns: The number of requests in that second, including this one.
        func increment(in second: UInt32) -> Int {
            var old = state.load(ordering: .relaxed)
            while true {
                let new = UInt32(old >> 32) == second ? old + 1 : UInt64(second) << 32 | 1
                let (isExchanged, actual) = state.compareExchange(expected: old, desired: new, ordering: .relaxed)
                if isExchanged { return Int(UInt32(truncatingIfNeeded: new)) }
                old = actual
            }
        }
    }

    /// 0 means no limit.
    private let perSecondMax: Int
    private let counters = SharedCache<CounterKey, RateCounter>(countMax: 16_384)

    init(perSecondMax: Int) { self.perSecondMax = perSecondMax }

    /// Counts a request, and returns whether the caller is within its limit.
    package func tryAcquire(_ caller: Principal, at now: Timestamp) -> Bool {
        guard perSecondMax > 0 else { return true }
        switch caller.kind {
        case .root, .anonymous: return true
        case .user, .session:
            let second = UInt32(truncatingIfNeeded: now.millisecondsSince1970 / 1_000)
            let counter = counters.value(for: CounterKey(caller), orMake: { RateCounter() })
            return counter.increment(in: second) <= perSecondMax
        }
    }
}
