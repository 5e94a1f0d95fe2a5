internal import Synchronization

/// Divides the memory for running calls and unsent responses among callers. Thread-safe.
///
/// A running call cannot give its memory back, so the budget keeps room instead of evicting: a caller's usage plus its
/// account's must not exceed what stays free. One caller thus gets a third of the budget, and one account under half.
package final class MemoryBudget: Sendable {
    package static let byteCountDefault = 256 << 20
    /// A request or response up to this size is part of its connection's fixed cost, unless it is pipelined. Usual
    /// calls therefore take no lock, and are never refused.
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

        deinit { budget.usage.withLock { $0.add(-byteCount, to: share) } }
    }

    package enum Limit {
        /// For a call that can still be throttled.
        case soft
        /// For a response that must be sent, or its connection closed. Higher, so that callers are throttled first.
        case hard
        /// For memory that cannot be refused.
        case unlimited
    }

    private struct Usage {
        var total = 0
        var accounts: [String: Int] = [:]
        var callers: [CallerShare: Int] = [:]

        mutating func add(_ byteCount: Int, to share: CallerShare) {
            total += byteCount
            let account = accounts[share.account, default: 0] + byteCount
            accounts[share.account] = account == 0 ? nil : account
            let caller = callers[share, default: 0] + byteCount
            callers[share] = caller == 0 ? nil : caller
        }
    }

    private let byteCountMax: Int
    private let usage = Mutex(Usage())

    package init(byteCountMax: Int = byteCountDefault) { self.byteCountMax = byteCountMax }

    package var usedByteCount: Int { usage.withLock { $0.total } }

    /// - Returns: Nil if the caller would exceed its share.
    package func reserve(_ byteCount: Int, for share: CallerShare, limit: Limit) -> Reservation? {
        let isAllowed = usage.withLock { usage in
            var allowance = byteCountMax - usage.total - byteCount
            if limit == .hard { allowance += allowance / 2 }
            if share.isAnonymous { allowance /= 4 }
            let used = usage.callers[share, default: 0] + usage.accounts[share.account, default: 0]
            guard limit == .unlimited || used + 2 * byteCount <= allowance else { return false }
            usage.add(byteCount, to: share)
            return true
        }
        return isAllowed ? Reservation(byteCount: byteCount, share: share, budget: self) : nil
    }
}
