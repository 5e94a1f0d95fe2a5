internal import LMDB
internal import Operator
internal import State

/// Reports upcoming expirations, notifications whose cause persists, and nearly full tiers. Only the parameters that
/// are listed are read.
struct ParameterFindings {
    static let codes = Set(PolicyGroup.Notice.allCases.map(\.code))

    let store: StateStore
    let now: Timestamp
    var scope = FindingScope.summary

    func all() throws -> [Finding] { try notices() + fullTiers() }

    private func notices() throws -> [Finding] {
        try store.withIndex(PolicyGroup.self) { index, txn in
            var accounts: Set<AccountID> = []
            for case .notice(_, let account) in index.entries.keys where scope.includes(account) {
                accounts.insert(account)
            }
            var findings: [Finding] = []
            for notice in PolicyGroup.Notice.allCases {
                var remaining = scope.listedTotalMax
                for account in accounts.sorted() {
                    let due = index.entries(of: .notice(notice, account), before: now)
                    let listed = due.prefix(min(remaining, scope.listedMax))
                    remaining -= listed.count
                    for entry in listed {
                        if let record = try store.parameter(at: entry.key.span.bytes, in: txn) {
                            findings.append(finding(notice, record, entry.time))
                        }
                    }
                    guard due.count > listed.count else { continue }
                    let rest = Finding(
                        notice.code, notice.severity, owner: .account(account), text: "", advice: "",
                        isConfidential: true)
                    findings.append(rest.overflow(due.count - listed.count))
                }
            }
            return findings
        }
    }

    private func finding(_ notice: PolicyGroup.Notice, _ record: ParameterRecord, _ since: Timestamp) -> Finding {
        let arn = record.id.arn(in: store.scope)
        let put = ["ssm", "put-parameter", "--name", record.id.name.path, "--overwrite", "--value", "file://FILE"]
        let isOverdue = record.current.expiration.map { $0 <= now } ?? false
        let (text, words) =
            switch notice {
            case .expiresSoon where isOverdue:
                (
                    "The parameter has expired. If the cluster was restored, its deletion only waits.",
                    put + ["--policies", "file://POLICIES"]
                )
            case .expiresSoon:
                (
                    "The parameter will be deleted at \(record.current.expiration?.isoText ?? "its expiration").",
                    put + ["--policies", "file://POLICIES"]
                )
            case .unchanged:
                (
                    "The parameter has not changed since \(record.current.createdAt.isoText), which is longer than its policy allows.",
                    put
                )
            }
        return Finding(
            notice.code, notice.severity, subject: arn, owner: .resource(record.id.account, arn: arn),
            text: text, advice: AWSCommand.text(in: record.id.account, words), since: since,
            expires: notice == .expiresSoon ? record.current.expiration : nil, isConfidential: true)
    }

    private func fullTiers() throws -> [Finding] {
        try store.parameterCounts().flatMap { account, counts in
            ParameterTier.allCases.filter { counts[$0] >= $0.parametersMax / 10 * 9 }.map { tier in
                Finding(
                    "parameter-tier-nearly-full", .advice, subject: "\(tier.name) tier of account \(account)",
                    owner: .account(account),
                    text: "The account has \(counts[tier]) parameters in this tier, which holds \(tier.parametersMax).",
                    advice: "Delete parameters that nobody uses"
                        + (tier == .standard ? ", or create new ones with --tier Advanced." : "."))
            }
        }
    }
}

extension PolicyGroup.Notice {
    fileprivate var code: String { self == .expiresSoon ? "parameter-expires-soon" : "parameter-unchanged" }
    fileprivate var severity: Finding.Severity { self == .expiresSoon ? .warning : .advice }
}
