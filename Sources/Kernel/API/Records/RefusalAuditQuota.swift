internal import AuditRecords
internal import AuditTrail
internal import Identities
internal import State

/// Limits how much of the audit trail unprivileged calls can fill. Any caller with an access key can make such calls,
/// and must not be able to push other records out.
///
/// An account may fill a sixteenth of the trail in a burst, and half of it over the retention period. One user or role
/// gets half of its account's quota, so that it cannot hide the refusals of others. Calls over the quota are only
/// counted. Records are charged at their uncompressed size, because callers control how well they compress.
struct RefusalAuditQuota {
    /// A summary of one account's calls that got no individual record.
    private struct Summary {
        static let namesMax = 8

        var callCount = 0
        var callers: Set<String> = []
        var addresses: Set<String> = []
        /// The other accounts whose resources were requested. They can see the summary record too.
        var otherAccounts: Set<String> = []
        /// The number of calls by action and error code.
        var countByAction: [String: Int] = [:]
    }

    private static let burstByteCountMin = 256 << 10

    private let burstByteCount: Double
    private let bytesPerSecond: Double
    /// The bytes used of each quota, keyed by account, or by account and caller. An unused quota has no entry.
    private var usedBytes: [String: Double] = [:]
    private var summaryByAccount: [String: Summary] = [:]
    /// The number of calls without an individual record since process start.
    private(set) var summarizedCallCount = 0

    init(of retention: Retention) {
        burstByteCount = Double(max(retention.byteCount / 16, Self.burstByteCountMin))
        bytesPerSecond = 8 * burstByteCount / (86_400 * Double(max(retention.days, 1)))
    }

    /// Charges a call's record to the quotas of its account and caller.
    ///
    /// - Returns: True if the call gets an individual record. Otherwise it is added to its account's summary.
    mutating func tryCharge(_ fields: AuditFields) -> Bool {
        // Charge the role or provider rather than the session: callers choose session names, and a provider can vouch
        // for any number of subjects.
        let account = fields[.account] ?? ""
        let byteCount = Double(fields.bytes.count)
        let caller =
            fields[.role] ?? fields[.provider] ?? (fields[.callerType] == "FederatedUser" ? nil : fields[.caller])
            ?? "federated users"
        // Everybody with a grant shares one role, so charge the person there. The account's quota bounds both their
        // total and the number of entries.
        let isPerson = fields[.callerType] == "AssumedRole" && caller.hasSuffix("/\(AccessGrant.roleName)")
        let person = isPerson ? fields[.sourceIdentity] : nil
        let callerKey = "\(account) \(caller) \(person ?? "")"
        if usedBytes[account, default: 0] + byteCount <= burstByteCount,
            usedBytes[callerKey, default: 0] + 2 * byteCount <= burstByteCount
        {
            usedBytes[account, default: 0] += byteCount
            usedBytes[callerKey, default: 0] += 2 * byteCount
            return true
        }
        var summary = summaryByAccount.removeValue(forKey: account) ?? Summary()
        let call = "\(fields[.action] ?? "") \(fields[.errorCode] ?? "ok")"
        summary.callCount += 1
        if summary.callers.count < Summary.namesMax { summary.callers.insert(caller) }
        if summary.addresses.count < Summary.namesMax, let address = fields[.address] {
            summary.addresses.insert(address)
        }
        summary.otherAccounts.formUnion(
            fields.values(.account).dropFirst().prefix(Summary.namesMax - summary.otherAccounts.count))
        summary.countByAction[
            summary.countByAction.count < Summary.namesMax || summary.countByAction[call] != nil ? call : "others",
            default: 0] += 1
        summaryByAccount[account] = summary
        summarizedCallCount += 1
        return false
    }

    /// Refills the quotas by one second's worth. Call it once a second.
    mutating func refill() {
        usedBytes = usedBytes.compactMapValues { [bytesPerSecond] in $0 > bytesPerSecond ? $0 - bytesPerSecond : nil }
    }

    /// Returns a summary record for each account whose calls were counted since the previous call.
    mutating func takeSummaries() -> [AuditFields] {
        exchange(&summaryByAccount, with: [:]).map { account, summary in
            let callers = summary.callers.sorted()
            let addresses = summary.addresses.sorted().joined(separator: " ")
            var fields = AuditFields(
                .read, KernelAuditAction.refusedRequests,
                ["count": "\(summary.callCount)", "callers": callers.joined(separator: " "), "addresses": addresses])
            for (call, count) in summary.countByAction.sorted(by: <) { fields.add(.detail, "calls=\(call): \(count)") }
            for viewer in [account] + summary.otherAccounts.sorted() { fields.add(.account, viewer) }
            fields.add(.callerType, "Unknown")
            for caller in callers { fields.add(.caller, caller) }
            return fields.with(.failed)
        }
    }
}
