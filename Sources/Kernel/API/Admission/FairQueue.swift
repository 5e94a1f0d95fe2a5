internal import Access

/// Whose share of a queue a call counts against.
struct Share: Hashable, Sendable {
    let account: String
    /// The same for all sessions of a role or user, so more sessions give no larger share. A person who signed in has one share in all roles.
    let caller: String
}

extension Share {
    init(of principal: Principal) {
        let session = principal.session
        // The root chooses the names of its federated users.
        let isRoot = principal.isRoot || session?.source == .federatedUser(of: nil)
        self.init(account: principal.account, caller: session?.signIn.map { "person \($0.person)" } ?? (isRoot ? "root" : principal.ownerID))
    }
}

struct QueueLimits: Sendable {
    /// How many entries may run at a time.
    let running: (caller: Int, account: Int, node: Int)
    /// For all waiting entries together. One caller may use all of it while nobody else needs any.
    var waitingCount: Int
    let waitingByteCount: Int
    /// How long an entry may wait; nil for no limit.
    let timeout: Duration?
}

/// A queue that gives turns to accounts in rotation, and within an account to its callers. When it is full, it drops the newest entries of the
/// largest caller in the largest account. It has no clock and no lock.
struct FairQueue<Item> {
    struct Entry {
        let number: UInt64
        let share: Share
        let byteCount: Int
        let addedAt: ContinuousClock.Instant
        let item: Item
    }

    private struct Usage {
        var running = 0
        var waitingCount = 0
        var waitingByteCount = 0
        /// The lowest is served next.
        var lastTurn: UInt64 = 0

        var isIdle: Bool { running == 0 && waitingCount == 0 }

        mutating func count(_ entry: Entry, _ sign: Int) {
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
    /// Numbers entries and turns.
    private var counter: UInt64 = 0

    init(_ limits: QueueLimits) { self.limits = limits }

    /// Adds a waiting entry. Call ``startNext()`` and ``dropExcess(newest:)`` afterwards.
    mutating func add(_ item: Item, for share: Share, byteCount: Int, at now: ContinuousClock.Instant) -> UInt64 {
        let (account, caller) = register(share)
        counter += 1
        let entry = Entry(number: counter, share: share, byteCount: byteCount, addedAt: now, item: item)
        caller.waiting.append(entry)
        count(entry, 1, account, caller)
        return entry.number
    }

    /// Takes the entry whose turn it is, if the limits let one run. Call ``finish(_:)`` when it is done.
    mutating func startNext() -> Entry? {
        guard total.waitingCount > 0, total.running < limits.running.node else { return nil }
        let ready = accounts.values.filter { $0.usage.waitingCount > 0 && $0.usage.running < limits.running.account }
        for account in ready.sorted(by: { $0.usage.lastTurn < $1.usage.lastTurn }) {
            let callers = account.callers.values.lazy.filter { [limits] in !$0.waiting.isEmpty && $0.usage.running < limits.running.caller }
            guard let caller = callers.min(by: { $0.usage.lastTurn < $1.usage.lastTurn }), let entry = caller.waiting.popFirst() else { continue }
            // A slice keeps the elements before its start alive.
            if caller.waiting.startIndex > caller.waiting.count { caller.waiting = Array(caller.waiting)[...] }
            count(entry, -1, account, caller)
            start(account, caller)
            return entry
        }
        return nil
    }

    /// Takes a turn without waiting.
    ///
    /// - Returns: False if the limits let nothing more run for that share.
    mutating func startNow(for share: Share) -> Bool {
        let (account, caller) = register(share)
        defer { forgetIfIdle(share) }
        guard total.running < limits.running.node, account.usage.running < limits.running.account, caller.usage.running < limits.running.caller
        else { return false }
        start(account, caller)
        return true
    }

    mutating func finish(_ share: Share) {
        guard let account = accounts[share.account], let caller = account.callers[share.caller] else { return }
        total.running -= 1
        account.usage.running -= 1
        caller.usage.running -= 1
        forgetIfIdle(share)
    }

    /// - Returns: Nil if the entry does not wait any more.
    mutating func remove(_ number: UInt64, of share: Share) -> Entry? {
        guard let account = accounts[share.account], let caller = account.callers[share.caller] else { return nil }
        var range = caller.waiting.indices
        while range.count > 1 {
            let middle = range.lowerBound + range.count / 2
            range = caller.waiting[middle].number <= number ? middle..<range.upperBound : range.lowerBound..<middle
        }
        guard let index = range.first, caller.waiting[index].number == number else { return nil }
        let entry = caller.waiting.remove(at: index)
        count(entry, -1, account, caller)
        forgetIfIdle(share)
        return entry
    }

    /// Drops entries until the waiting ones are within the limits.
    ///
    /// - Parameter newest: The share that added last. It loses a tie, so that two equal callers do not displace each other in turn.
    mutating func dropExcess(newest: Share) -> [Entry] {
        var dropped: [Entry] = []
        while total.waitingCount > limits.waitingCount || total.waitingByteCount > limits.waitingByteCount {
            let size: (Usage) -> Int = total.waitingByteCount > limits.waitingByteCount ? { $0.waitingByteCount } : { $0.waitingCount }
            func rank(_ usage: Usage, isNewest: Bool) -> (Int, Int) { (size(usage), isNewest ? 1 : 0) }
            let account = accounts.max {
                rank($0.value.usage, isNewest: $0.key == newest.account) < rank($1.value.usage, isNewest: $1.key == newest.account)
            }
            let caller = account?.value.callers.max {
                rank($0.value.usage, isNewest: $0.key == newest.caller) < rank($1.value.usage, isNewest: $1.key == newest.caller)
            }
            guard let last = caller?.value.waiting.last, let entry = remove(last.number, of: last.share) else { break }
            dropped.append(entry)
        }
        return dropped
    }

    mutating func dropExpired(at now: ContinuousClock.Instant) -> [Entry] {
        guard let timeout = limits.timeout else { return [] }
        let expired = accounts.values.flatMap(\.callers.values).flatMap { $0.waiting.prefix { now - $0.addedAt >= timeout } }
        return expired.compactMap { remove($0.number, of: $0.share) }
    }

    /// A new account or caller joins the rotation at its end.
    private mutating func register(_ share: Share) -> (Account, Caller) {
        let account = accounts[share.account] ?? Account()
        let caller = account.callers[share.caller] ?? Caller()
        counter += 1
        if account.usage.isIdle { (account.usage.lastTurn, accounts[share.account]) = (counter, account) }
        if caller.usage.isIdle { (caller.usage.lastTurn, account.callers[share.caller]) = (counter, caller) }
        return (account, caller)
    }

    private mutating func forgetIfIdle(_ share: Share) {
        guard let account = accounts[share.account] else { return }
        if account.callers[share.caller]?.usage.isIdle == true { account.callers[share.caller] = nil }
        if account.usage.isIdle { accounts[share.account] = nil }
    }

    private mutating func start(_ account: Account, _ caller: Caller) {
        counter += 1
        total.running += 1
        (account.usage.running, account.usage.lastTurn) = (account.usage.running + 1, counter)
        (caller.usage.running, caller.usage.lastTurn) = (caller.usage.running + 1, counter)
    }

    private mutating func count(_ entry: Entry, _ sign: Int, _ account: Account, _ caller: Caller) {
        total.count(entry, sign)
        account.usage.count(entry, sign)
        caller.usage.count(entry, sign)
    }
}
