internal import CommandLine
internal import Encodings
internal import LMDB
internal import Operator
internal import State

/// Secrets that have expired or will soon, and tags that cannot be understood. Only the records of the listed secrets are read.
struct ExpiryFindings {
    private enum Trouble: String, CaseIterable {
        case expired = "secret-expired"
        case expiring = "secret-expiring"
        case invalidTag = "expiry-tag-invalid"
    }

    private typealias Index = TableIndex<ExpiryGroup>

    static let codes = Set(Trouble.allCases.map(\.rawValue))

    let store: StateStore
    let now: Timestamp
    var scope = FindingScope.summary

    func all() throws -> [Finding] {
        try store.withIndex(ExpiryGroup.self) { index, txn in
            let accounts = Set(index.entries.keys.map(\.account)).filter(scope.includes).sorted { $0.rawValue < $1.rawValue }
            var findings: [Finding] = []
            for trouble in [Trouble.expired, .expiring, .invalidTag] {
                var room = scope.listedInAllMax
                for account in accounts {
                    let (keys, count) = secrets(with: trouble, of: account, in: index, limit: min(room, scope.listedMax))
                    room -= keys.count
                    for key in keys {
                        guard let record = try store.record(row: key, in: txn) else { continue }
                        findings.append(finding(trouble, of: record, primary: try store.primaryRegion(of: record, in: txn)))
                    }
                    guard count > keys.count else { continue }
                    findings.append(finding(trouble, owner: .account(account), subject: "", text: "", advice: "").andMore(count - keys.count))
                }
            }
            return findings
        }
    }

    /// The keys of the most urgent ones, and how many there are in all.
    private func secrets(with trouble: Trouble, of account: AccountID, in index: Index, limit: Int) -> (keys: [[UInt8]], count: Int) {
        let (byNotice, byEnd) = (ExpiryGroup(account: account, kind: .byNotice), ExpiryGroup(account: account, kind: .byEnd))
        let expired = index.entries(of: byEnd, before: now)
        switch trouble {
        case .expired: return (expired.prefix(limit).map(\.key), expired.count)
        case .invalidTag:
            let all = index.entries[ExpiryGroup(account: account, kind: .invalidTag)] ?? []
            return (all.prefix(limit).map(\.key), all.count)
        case .expiring:
            let count = index.entries(of: byNotice, before: now).count - expired.count
            var keys: [[UInt8]] = []
            // A short-lived value may end sooner than another one, and its notice begin later.
            for entry in index.entries[byEnd]?.dropFirst(expired.count) ?? [] {
                guard keys.count < min(count, limit) else { break }
                if let notice = index.time(of: entry.key, in: byNotice), notice < now { keys.append(entry.key) }
            }
            return (keys, count)
        }
    }

    /// - Parameter primary: The region that can change the secret, if that is another one.
    private func finding(_ trouble: Trouble, of record: SecretRecord, primary: String?) -> Finding {
        let arn = store.arn(of: record).description
        let (owner, tag) = (Finding.Owner.secret(record.account, arn: arn), ExpiryTag.key.rawValue)
        let setTag = AWSCommand.text("secretsmanager", "tag-resource", "--secret-id", arn, "--tags", "Key=\(tag),Value=YYYY-MM-DD")
        let atPrimary = primary.map { "Change the primary of this replica, in the region \($0)." }
        guard trouble != .invalidTag, let expiry = record.expiry else {
            let text = "The tag \(tag) has no effect: its value is not a day (2030-12-31), a time (2030-12-31T12:00:00Z) or 'never'."
            return finding(trouble, owner: owner, subject: arn, text: text, advice: atPrimary ?? setTag)
        }
        let isByTag = if case .date = record.expiryTag { true } else { false }
        let end = UTCTime(millisecondsSince1970: expiry.end.millisecondsSince1970).text.prefix(19) + "Z"
        let what = isByTag ? "By its tag \(tag), the secret" : "A certificate or token in the current value"
        let putValue = "conclave secret set \(arn.asShellWord) --file FILE"
        var found = finding(
            trouble, owner: owner, subject: arn, text: "\(what) \(trouble == .expired ? "expired" : "expires") at \(end).",
            advice: atPrimary ?? (isByTag ? "Renew the value, then: \(setTag)" : putValue),
            since: trouble == .expired ? expiry.end : expiry.noticeFrom)
        found.expires = expiry.end
        return found
    }

    private func finding(_ trouble: Trouble, owner: Finding.Owner, subject: String, text: String, advice: String, since: Timestamp? = nil) -> Finding
    {
        Finding(
            trouble.rawValue, trouble == .expired ? .warning : .advice, subject: subject, owner: owner, text: text, advice: advice, since: since,
            isConfidential: true)
    }
}
