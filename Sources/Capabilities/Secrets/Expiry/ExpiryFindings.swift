internal import CommandLine
internal import Encodings
internal import LMDB
internal import Operator
internal import State

/// Reports secrets that have expired or will expire soon, and expiry tags that cannot be parsed. Only the records of
/// the listed secrets are read.
struct ExpiryFindings {
    private enum Problem: CaseIterable {
        case expired, expiringSoon, expiring, invalidTag

        var code: SecretsFindingCode {
            switch self {
            case .expired: .secretExpired
            case .expiringSoon, .expiring: .secretExpiring
            case .invalidTag: .expiryTagInvalid
            }
        }

        var severity: Finding.Severity { self == .expiringSoon ? .warning : code.entry.severity }
    }

    private typealias Index = TableIndex<ExpiryGroup>

    let store: StateStore
    let now: Timestamp
    var scope = FindingScope.summary

    func collectFindings() throws -> [Finding] {
        try store.withIndex(ExpiryGroup.self) { index, txn in
            let accounts = Set(index.entries.keys.map(\.account)).filter(scope.includes).sorted {
                $0.rawValue < $1.rawValue
            }
            var findings: [Finding] = []
            for problem in Problem.allCases {
                var remainingCount = scope.listedTotalMax
                for account in accounts {
                    let (keys, count) = secrets(
                        with: problem, of: account, in: index, limit: min(remainingCount, scope.listedMax))
                    remainingCount -= keys.count
                    for key in keys {
                        guard let record = try store.secrets.record(row: key, in: txn) else { continue }
                        findings.append(
                            finding(
                                problem, of: record, primaryRegion: try store.secrets.primaryRegion(of: record, in: txn)
                            ))
                    }
                    guard count > keys.count else { continue }
                    findings.append(
                        finding(problem, owner: .account(account), subject: "", text: "", advice: "").overflow(
                            count - keys.count))
                }
            }
            return findings
        }
    }

    /// Returns the keys of the most urgent secrets with `problem`, and the total number of such secrets.
    private func secrets(with problem: Problem, of account: AccountID, in index: Index, limit: Int) -> (
        keys: [[UInt8]], count: Int
    ) {
        let byWarningStart = ExpiryGroup(account: account, kind: .byWarningStart)
        let byAlertStart = ExpiryGroup(account: account, kind: .byAlertStart)
        let byEnd = ExpiryGroup(account: account, kind: .byEnd)
        let expiredEntries = index.entries(of: byEnd, before: now)
        switch problem {
        case .expired: return (expiredEntries.prefix(limit).map(\.key), expiredEntries.count)
        case .invalidTag:
            let invalidEntries = index.entries[ExpiryGroup(account: account, kind: .invalidTag)] ?? []
            return (invalidEntries.prefix(limit).map(\.key), invalidEntries.count)
        case .expiringSoon, .expiring:
            let (start, end) = problem == .expiring ? (byWarningStart, byAlertStart) : (byAlertStart, byEnd)
            let count = index.entries(of: start, before: now).count - index.entries(of: end, before: now).count
            func hasPassed(_ group: ExpiryGroup, _ key: [UInt8]) -> Bool { index.time(of: key, in: group) ?? now < now }
            var keys: [[UInt8]] = []
            // A short-lived value may expire before another one and yet start its warning period later, so each entry
            // is checked.
            for entry in index.entries[byEnd]?.dropFirst(expiredEntries.count) ?? [] {
                guard keys.count < min(count, limit) else { break }
                if hasPassed(start, entry.key), !hasPassed(end, entry.key) { keys.append(entry.key) }
            }
            return (keys, count)
        }
    }

    /// - Parameter primaryRegion: The secret's primary region, if the secret is a replica.
    private func finding(_ problem: Problem, of record: SecretRecord, primaryRegion: String?) -> Finding {
        let arn = store.secrets.arn(of: record).description
        let owner = Finding.Owner.secret(record.account, arn: arn)
        let tag = ExpiryTag.key.rawValue
        let setTagCommand = "conclave secret expires \(arn.asShellWord) YYYY-MM-DD"
        let replicaAdvice = primaryRegion.map { "Change the primary of this replica, in the region \($0)." }
        guard problem != .invalidTag, let expiry = record.expiry else {
            let text =
                "The tag \(tag) has no effect: its value is not a day (2030-12-31), a time (2030-12-31T12:00:00Z) or 'never'."
            return finding(problem, owner: owner, subject: arn, text: text, advice: replicaAdvice ?? setTagCommand)
        }
        let isExpiryFromTag = if case .date = record.expiryTag { true } else { false }
        let end = UTCTime(millisecondsSince1970: expiry.end.millisecondsSince1970).text.prefix(19) + "Z"
        let cause = isExpiryFromTag ? "By its tag \(tag), the secret" : "A certificate or token in the current value"
        let putValueCommand = "conclave secret set \(arn.asShellWord) --file FILE"
        var expiryFinding = finding(
            problem, owner: owner, subject: arn,
            text: "\(cause) \(problem == .expired ? "expired" : "expires") at \(end).",
            advice: replicaAdvice ?? (isExpiryFromTag ? "Renew the value, then: \(setTagCommand)" : putValueCommand),
            since: problem == .expired ? expiry.end : expiry.warningStart)
        expiryFinding.expires = expiry.end
        return expiryFinding
    }

    private func finding(
        _ problem: Problem, owner: Finding.Owner, subject: String, text: String, advice: String, since: Timestamp? = nil
    ) -> Finding {
        Finding(
            problem.code, severity: problem.severity, subject: subject, owner: owner, text: text,
            advice: advice, since: since,
            isConfidential: true)
    }
}
