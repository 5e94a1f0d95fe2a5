/// A set of connections, grouped by account and caller, that knows who has most. Lower numbers are older.
struct ConnectionShares {
    typealias Number = UInt64

    private struct Account {
        var count = 0
        /// Each array is sorted and not empty.
        var callers: [String: [Number]] = [:]
    }

    private var accounts: [String: Account] = [:]
    private var shares: [Number: CallerShare] = [:]

    var count: Int { shares.count }

    func count(in account: String) -> Int { accounts[account]?.count ?? 0 }
    func count(of share: CallerShare) -> Int { accounts[share.account]?.callers[share.caller]?.count ?? 0 }
    func share(of number: Number) -> CallerShare? { shares[number] }

    /// Removes the oldest connection of the caller that has most, in `account` or else in the account that has most.
    mutating func evict(from account: String? = nil) -> Number? {
        guard let victim = (account ?? largestAccount).flatMap(oldestOfLargestCaller) else { return nil }
        remove(victim.number)
        return victim.number
    }

    /// Removes a connection to make room for one more of `share`, if that makes the shares more equal.
    mutating func displace(for share: CallerShare) -> (number: Number, share: CallerShare)? {
        let otherAccount = largestAccount.flatMap { count(in: $0) > count(in: share.account) + 1 ? $0 : nil }
        guard let victim = oldestOfLargestCaller(in: otherAccount ?? share.account),
            otherAccount != nil || count(of: victim.share) > count(of: share) + 1
        else { return nil }
        remove(victim.number)
        return victim
    }

    private var largestAccount: String? { accounts.max { $0.value.count < $1.value.count }?.key }

    /// Returns the oldest connection of the account's largest caller. Among equal callers, the oldest of all.
    private func oldestOfLargestCaller(in account: String) -> (number: Number, share: CallerShare)? {
        accounts[account]?.callers.max { ($0.value.count, $1.value[0]) < ($1.value.count, $0.value[0]) }
            .map { ($0.value[0], CallerShare(account: account, caller: $0.key)) }
    }

    mutating func insert(_ number: Number, for share: CallerShare) {
        shares[number] = share
        let index = position(of: number, in: share)
        accounts[share.account, default: Account()].count += 1
        accounts[share.account]?.callers[share.caller, default: []].insert(number, at: index)
    }

    /// - Returns: The connection's share; nil if it is not in the set.
    @discardableResult
    mutating func remove(_ number: Number) -> CallerShare? {
        guard let share = shares.removeValue(forKey: number) else { return nil }
        let index = position(of: number, in: share)
        accounts[share.account]?.count -= 1
        accounts[share.account]?.callers[share.caller]?.remove(at: index)
        if count(of: share) == 0 { accounts[share.account]?.callers[share.caller] = nil }
        if count(in: share.account) == 0 { accounts[share.account] = nil }
        return share
    }

    private func position(of number: Number, in share: CallerShare) -> Int {
        let numbers = accounts[share.account]?.callers[share.caller] ?? []
        var range = numbers.indices
        while !range.isEmpty {
            let middle = range.lowerBound + range.count / 2
            range = numbers[middle] < number ? middle + 1..<range.upperBound : range.lowerBound..<middle
        }
        return range.lowerBound
    }
}
