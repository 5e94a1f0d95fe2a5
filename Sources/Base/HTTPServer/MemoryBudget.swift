internal import Synchronization

/// Divides the memory for running calls and unsent responses among callers. Thread-safe.
///
/// A running call cannot give its memory back, so the budget keeps room instead of evicting: a caller's usage plus its
/// account's must not exceed what stays free. One caller thus gets a third of the budget, and one account under half.
/// Callers that use little may go beyond their account's share, so that a few greedy colleagues do not shut them out.
package final class MemoryBudget: Sendable {
    package static let byteCountDefault = 256 << 20
    /// A request or response up to this size is part of its connection's fixed cost, unless it is pipelined or the
    /// budget ``isUnderPressure``. Usual calls therefore take no lock.
    package static let uncountedByteCountMax = 8_192

    /// The budget of all listeners of this process. The ops listener starts before the API does.
    package static let shared = MemoryBudget()

    /// Memory that counts against a share until this object is deallocated.
    package final class Reservation: Sendable {
        package let byteCount: Int
        fileprivate let share: CallerShare
        private let budget: MemoryBudget

        fileprivate init(byteCount: Int, share: CallerShare, budget: MemoryBudget) {
            self.byteCount = byteCount
            self.share = share
            self.budget = budget
        }

        deinit { budget.usage.withLock { budget.add(-byteCount, to: share, in: &$0) } }
    }

    package enum Limit {
        /// For a call that can still be throttled.
        case soft
        /// For a small call, and for a response that must be sent, or its connection closed. Higher, so that large
        /// calls are throttled first.
        case hard
        /// For memory that cannot be refused.
        case unlimited
    }

    private struct Usage {
        var accounts: [String: Int] = [:]
        var callers: [CallerShare: Int] = [:]
    }

    private let byteCountMax: Int
    private let usage = Mutex(Usage())
    /// Changes only under the lock of `usage`.
    private let total = Atomic(0)

    package init(byteCountMax: Int = byteCountDefault) { self.byteCountMax = byteCountMax }

    package var usedByteCount: Int { total.load(ordering: .relaxed) }

    /// Whether small calls must be counted too, since they outlive a connection that closes. The threshold is below the
    /// smallest share, so a single caller reaches it.
    package var isUnderPressure: Bool { usedByteCount > byteCountMax / 8 }

    /// - Returns: Nil if the caller would exceed its share.
    package func reserve(_ byteCount: Int, for share: CallerShare, limit: Limit) -> Reservation? {
        let isAllowed = usage.withLock { usage in
            guard allows(byteCount, for: share, limit: limit, usage) else { return false }
            add(byteCount, to: share, in: &usage)
            return true
        }
        return isAllowed ? Reservation(byteCount: byteCount, share: share, budget: self) : nil
    }

    private func allows(_ byteCount: Int, for share: CallerShare, limit: Limit, _ usage: Usage) -> Bool {
        let caller = usage.callers[share, default: 0] + byteCount
        let account = usage.accounts[share.account, default: 0] + byteCount
        let free = (byteCountMax - usedByteCount - byteCount) / (share.isAnonymous ? 4 : 1)
        switch limit {
        case .soft: return caller + account <= free || 32 * caller + account <= 2 * free
        case .hard:
            // One small call always fits, so that an administrator can revoke the keys of greedy callers.
            if caller == byteCount, byteCount <= Self.uncountedByteCountMax, !share.isAnonymous { return true }
            return caller + account <= free + free / 2 || 16 * caller + account <= 2 * free
        case .unlimited: return true
        }
    }

    private func add(_ byteCount: Int, to share: CallerShare, in usage: inout Usage) {
        total.add(byteCount, ordering: .relaxed)
        let account = usage.accounts[share.account, default: 0] + byteCount
        usage.accounts[share.account] = account == 0 ? nil : account
        let caller = usage.callers[share, default: 0] + byteCount
        usage.callers[share] = caller == 0 ? nil : caller
    }
}
