internal import AuditRecords
internal import AuditTrail

/// Limits how much of the audit trail unprivileged calls can fill. Anybody with an access key can make such calls, and
/// must not be able to push other records out.
///
/// An account may fill a sixteenth of the trail in a burst, and half of it over the retention period. One user or role
/// gets half of its account's quota, so that it cannot hide the refusals of others. Calls over the quota are only
/// counted. Records are charged at their uncompressed size, because callers control how well they compress.
struct RefusalAuditQuota {
    /// A summary of one account's calls that got no individual record.
    private struct Counts {
        static let namesMax = 8

        var total = 0
        var callers: Set<String> = []
        var addresses: Set<String> = []
        /// The other accounts whose resources were requested. They can see the summary record too.
        var otherAccounts: Set<String> = []
        /// The number of calls by action and error code.
        var calls: [String: Int] = [:]
    }

    private static let burstByteCountMin = 256 << 10

    private let burstByteCount: Double
    private let bytesPerSecond: Double
    /// The bytes used of each quota, keyed by account, or by account and caller. An unused quota has no entry.
    private var used: [String: Double] = [:]
    private var counts: [String: Counts] = [:]
    /// The number of calls without an individual record since process start.
    private(set) var countedTotal = 0

    init(of retention: Retention) {
        burstByteCount = Double(max(retention.byteCount / 16, Self.burstByteCountMin))
        bytesPerSecond = 8 * burstByteCount / (86_400 * Double(max(retention.days, 1)))
    }

    /// Whether this call gets an individual record. If not, it is counted.
    mutating func admits(_ fields: AuditFields) -> Bool {
        // Charge the role or provider rather than the session: callers choose session names, and a provider can vouch
        // for any number of subjects.
        let account = fields[.account] ?? ""
        let byteCount = Double(fields.bytes.count)
        let caller =
            fields[.role] ?? fields[.provider] ?? (fields[.callerType] == "FederatedUser" ? nil : fields[.caller])
            ?? "federated users"
        let callerKey = "\(account) \(caller)"
        if used[account, default: 0] + byteCount <= burstByteCount,
            used[callerKey, default: 0] + 2 * byteCount <= burstByteCount
        {
            used[account, default: 0] += byteCount
            used[callerKey, default: 0] += 2 * byteCount
            return true
        }
        var counted = counts.removeValue(forKey: account) ?? Counts()
        let call = "\(fields[.action] ?? "") \(fields[.errorCode] ?? "ok")"
        counted.total += 1
        if counted.callers.count < Counts.namesMax { counted.callers.insert(caller) }
        if counted.addresses.count < Counts.namesMax, let address = fields[.address] {
            counted.addresses.insert(address)
        }
        counted.otherAccounts.formUnion(
            fields.all(.account).dropFirst().prefix(Counts.namesMax - counted.otherAccounts.count))
        counted.calls[
            counted.calls.count < Counts.namesMax || counted.calls[call] != nil ? call : "others", default: 0] += 1
        counts[account] = counted
        countedTotal += 1
        return false
    }

    /// Refills the quotas by one second's worth, and resets the counts. Call it once a second.
    ///
    /// - Returns: A summary record for each account whose calls were counted since the previous call.
    mutating func takeSummaries() -> [AuditFields] {
        used = used.compactMapValues { [bytesPerSecond] in $0 > bytesPerSecond ? $0 - bytesPerSecond : nil }
        return exchange(&counts, with: [:]).map { account, counted in
            let callers = counted.callers.sorted()
            let addresses = counted.addresses.sorted().joined(separator: " ")
            var fields = AuditFields(
                .read, "RefusedRequests",
                ["count": "\(counted.total)", "callers": callers.joined(separator: " "), "addresses": addresses])
            for (call, count) in counted.calls.sorted(by: <) { fields.add(.detail, "calls=\(call): \(count)") }
            for viewer in [account] + counted.otherAccounts.sorted() { fields.add(.account, viewer) }
            fields.add(.callerType, "Unknown")
            for caller in callers { fields.add(.caller, caller) }
            return fields.with(.failed)
        }
    }
}
