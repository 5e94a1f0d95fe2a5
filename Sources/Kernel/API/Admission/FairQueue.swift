internal import Access
internal import HTTPServer

extension CallerShare {
    init(of principal: Principal) {
        let session = principal.session
        // The root can name its federated users freely, so they all count against the root's share.
        let isRoot = principal.isRoot || session?.source == .federatedUser(of: nil)
        self.init(
            account: principal.account,
            caller: session?.signIn.map { "person \($0.personName)" } ?? (isRoot ? "root" : principal.ownerID))
    }
}

struct QueueLimits: Sendable {
    /// The maximum number of entries that run concurrently, per caller, per account and per node.
    let concurrency: (caller: Int, account: Int, node: Int)
    /// The limit on all waiting entries combined. One caller may use all of it while no other caller is waiting.
    var waitingCountMax: Int
    let waitingBytesMax: Int
    /// How long an entry may wait; nil for no limit.
    let timeout: Duration?
}

/// A queue that serves accounts round-robin, and the callers within each account likewise. When full, it drops the
/// newest entries of the heaviest caller in the heaviest account. It reads no clock and takes no lock.
struct FairQueue<Item> {
    struct Entry {
        let id: UInt64
        let share: CallerShare
        let byteCount: Int
        let addedAt: ContinuousClock.Instant
        let item: Item
    }

    private struct Usage {
        var runningCount = 0
        var waitingCount = 0
        var waitingByteCount = 0
        /// The value of `sequenceNumber` when an entry last started. The lowest value is served next.
        var lastServed: UInt64 = 0

        var isIdle: Bool { runningCount == 0 && waitingCount == 0 }

        mutating func updateWaiting(_ entry: Entry, _ sign: Int) {
            waitingCount += sign
            waitingByteCount += sign * entry.byteCount
        }
    }

    private final class Caller {
        var usage = Usage()
        /// Oldest first.
        var waiting: ArraySlice<Entry> = []
    }

    private final class Account {
        var usage = Usage()
        var callers: [String: Caller] = [:]
    }

    var limits: QueueLimits
    private var total = Usage()
    private var accounts: [String: Account] = [:]
    /// The source of entry IDs and of the round-robin order.
    private var sequenceNumber: UInt64 = 0

    init(_ limits: QueueLimits) { self.limits = limits }

    /// Adds a waiting entry. Call ``startNext()`` and ``dropExcess(newest:)`` afterwards.
    mutating func add(_ item: Item, for share: CallerShare, byteCount: Int, at now: ContinuousClock.Instant) -> UInt64 {
        let (account, caller) = register(share)
        sequenceNumber += 1
        let entry = Entry(id: sequenceNumber, share: share, byteCount: byteCount, addedAt: now, item: item)
        caller.waiting.append(entry)
        updateWaiting(entry, 1, account, caller)
        return entry.id
    }

    /// Dequeues the next entry, if the limits allow one to run. Call ``finish(_:)`` when its work is done.
    mutating func startNext() -> Entry? {
        guard total.waitingCount > 0, total.runningCount < limits.concurrency.node else { return nil }
        let readyAccounts = accounts.values.filter {
            $0.usage.waitingCount > 0 && $0.usage.runningCount < limits.concurrency.account
        }
        for account in readyAccounts.sorted(by: { $0.usage.lastServed < $1.usage.lastServed }) {
            let callers = account.callers.values.lazy.filter { [limits] in
                !$0.waiting.isEmpty && $0.usage.runningCount < limits.concurrency.caller
            }
            guard let caller = callers.min(by: { $0.usage.lastServed < $1.usage.lastServed }),
                let entry = caller.waiting.popFirst()
            else { continue }
            // Copy the slice now and then, because it keeps already dequeued elements alive.
            if caller.waiting.startIndex > caller.waiting.count { caller.waiting = Array(caller.waiting)[...] }
            updateWaiting(entry, -1, account, caller)
            start(account, caller)
            return entry
        }
        return nil
    }

    /// Takes a slot without queueing.
    ///
    /// - Returns: False if the limits allow nothing more to run for this share.
    mutating func startNow(for share: CallerShare) -> Bool {
        let (account, caller) = register(share)
        defer { removeIfIdle(share) }
        guard total.runningCount < limits.concurrency.node, account.usage.runningCount < limits.concurrency.account,
            caller.usage.runningCount < limits.concurrency.caller
        else { return false }
        start(account, caller)
        return true
    }

    mutating func finish(_ share: CallerShare) {
        guard let account = accounts[share.account], let caller = account.callers[share.caller] else { return }
        total.runningCount -= 1
        account.usage.runningCount -= 1
        caller.usage.runningCount -= 1
        removeIfIdle(share)
    }

    /// - Returns: The removed entry, or nil if it is no longer waiting.
    mutating func remove(_ entryID: UInt64, of share: CallerShare) -> Entry? {
        guard let account = accounts[share.account], let caller = account.callers[share.caller] else { return nil }
        var range = caller.waiting.indices
        while range.count > 1 {
            let middle = range.lowerBound + range.count / 2
            range = caller.waiting[middle].id <= entryID ? middle..<range.upperBound : range.lowerBound..<middle
        }
        guard let index = range.first, caller.waiting[index].id == entryID else { return nil }
        let entry = caller.waiting.remove(at: index)
        updateWaiting(entry, -1, account, caller)
        removeIfIdle(share)
        return entry
    }

    /// Drops waiting entries until the queue is within its limits.
    ///
    /// - Parameter newest: The share that added the latest entry. It loses ties, so that two equally heavy callers do
    ///   not keep evicting each other's entries.
    mutating func dropExcess(newest: CallerShare) -> [Entry] {
        var dropped: [Entry] = []
        while total.waitingCount > limits.waitingCountMax || total.waitingByteCount > limits.waitingBytesMax {
            let size: (Usage) -> Int =
                total.waitingByteCount > limits.waitingBytesMax ? { $0.waitingByteCount } : { $0.waitingCount }
            func rank(_ usage: Usage, isNewest: Bool) -> (Int, Int) { (size(usage), isNewest ? 1 : 0) }
            let account = accounts.max {
                rank($0.value.usage, isNewest: $0.key == newest.account)
                    < rank($1.value.usage, isNewest: $1.key == newest.account)
            }
            let caller = account?.value.callers.max {
                rank($0.value.usage, isNewest: $0.key == newest.caller)
                    < rank($1.value.usage, isNewest: $1.key == newest.caller)
            }
            guard let last = caller?.value.waiting.last, let entry = remove(last.id, of: last.share) else { break }
            dropped.append(entry)
        }
        return dropped
    }

    mutating func dropExpired(at now: ContinuousClock.Instant) -> [Entry] {
        guard let timeout = limits.timeout else { return [] }
        let expired = accounts.values.flatMap(\.callers.values).flatMap {
            $0.waiting.prefix { now - $0.addedAt >= timeout }
        }
        return expired.compactMap { remove($0.id, of: $0.share) }
    }

    /// Finds or creates the share's account and caller. New ones join at the end of the round-robin order.
    private mutating func register(_ share: CallerShare) -> (Account, Caller) {
        let account = accounts[share.account] ?? Account()
        let caller = account.callers[share.caller] ?? Caller()
        sequenceNumber += 1
        if account.usage.isIdle {
            account.usage.lastServed = sequenceNumber
            accounts[share.account] = account
        }
        if caller.usage.isIdle {
            caller.usage.lastServed = sequenceNumber
            account.callers[share.caller] = caller
        }
        return (account, caller)
    }

    private mutating func removeIfIdle(_ share: CallerShare) {
        guard let account = accounts[share.account] else { return }
        if account.callers[share.caller]?.usage.isIdle == true { account.callers[share.caller] = nil }
        if account.usage.isIdle { accounts[share.account] = nil }
    }

    private mutating func start(_ account: Account, _ caller: Caller) {
        sequenceNumber += 1
        total.runningCount += 1
        account.usage.runningCount += 1
        account.usage.lastServed = sequenceNumber
        caller.usage.runningCount += 1
        caller.usage.lastServed = sequenceNumber
    }

    private mutating func updateWaiting(_ entry: Entry, _ sign: Int, _ account: Account, _ caller: Caller) {
        total.updateWaiting(entry, sign)
        account.usage.updateWaiting(entry, sign)
        caller.usage.updateWaiting(entry, sign)
    }
}
