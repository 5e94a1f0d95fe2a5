package import Access
package import State
internal import Synchronization
internal import Threads

/// So many requests a second may a user or a role make at this node, so that one program that runs wild does not slow the others down.
///
/// The root of an account has no limit: whoever mends things with it shall not be kept from that. Nor have strangers, who would take each other's
/// share; wrong tries slow their connections down. Safe from any thread.
package final class RequestQuota: Sendable {
    /// Of one user or role: all sessions of a role count together.
    private final class Count: Sendable {
        /// The second in the upper half, and its requests in the lower.
        private let state = Atomic<UInt64>(0)

        /// - Returns: How many requests that second has with this one.
        func add(in second: UInt32) -> Int {
            var old = state.load(ordering: .relaxed)
            while true {
                let new = UInt32(old >> 32) == second ? old + 1 : UInt64(second) << 32 | 1
                let (isExchanged, found) = state.compareExchange(expected: old, desired: new, ordering: .relaxed)
                if isExchanged { return Int(UInt32(truncatingIfNeeded: new)) }
                old = found
            }
        }
    }

    /// 0: no limit.
    private let perSecondMax: Int
    private let counts = SharedCache<String, Count>(countMax: 16_384)

    init(perSecondMax: Int) { self.perSecondMax = perSecondMax }

    /// Counts a request of that caller.
    package func admits(_ caller: Principal, at now: Timestamp) -> Bool {
        guard perSecondMax > 0 else { return true }
        switch caller.kind {
        case .root, .anonymous: return true
        case .user, .session:
            let second = UInt32(truncatingIfNeeded: now.millisecondsSince1970 / 1_000)
            return counts.value(for: caller.ownerID, orMake: { Count() }).add(in: second) <= perSecondMax
        }
    }
}
