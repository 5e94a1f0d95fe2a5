internal import LMDB
internal import Operator
internal import State

/// Reports upcoming expirations, parameters that are unchanged for longer than their policy allows, and nearly full
/// tiers. It reads only the records of parameters that get a finding of their own.
struct ParameterFindings {
    static let codes = PolicyDueTimeGroup.Notice.allCases.map(\.code)

    let store: StateStore
    let now: Timestamp
    var scope = FindingScope.summary

    func all() throws -> [Finding] { try policyFindings() + nearlyFullTierFindings() }

    private func policyFindings() throws -> [Finding] {
        try store.withIndex(PolicyDueTimeGroup.self) { index, txn in
            var accounts: Set<AccountID> = []
            for case .notice(_, let account) in index.entries.keys where scope.includes(account) {
                accounts.insert(account)
            }
            var findings: [Finding] = []
            for notice in PolicyDueTimeGroup.Notice.allCases {
                var remainingCount = scope.listedTotalMax
                for account in accounts.sorted() {
                    let dueEntries = index.entries(of: .notice(notice, account), before: now)
                    let listedEntries = dueEntries.prefix(min(remainingCount, scope.listedMax))
                    remainingCount -= listedEntries.count
                    for entry in listedEntries {
                        if let record = try store.parameters.parameter(at: entry.key.span.bytes, in: txn) {
                            findings.append(finding(notice, record, entry.time))
                        }
                    }
                    guard dueEntries.count > listedEntries.count else { continue }
                    let overflowTemplate = Finding(
                        notice.code, owner: .account(account), text: "", advice: "",
                        isConfidential: true)
                    findings.append(overflowTemplate.overflow(dueEntries.count - listedEntries.count))
                }
            }
            return findings
        }
    }

    private func finding(_ notice: PolicyDueTimeGroup.Notice, _ record: ParameterRecord, _ since: Timestamp) -> Finding
    {
        let arn = record.id.arn(in: store.scope)
        let putArguments = [
            "ssm", "put-parameter", "--name", record.id.name.path, "--overwrite", "--value", "file://FILE",
        ]
        let isOverdue = record.currentVersion.expiration.map { $0 <= now } ?? false
        let (text, commandArguments) =
            switch notice {
            case .expiresSoon where isOverdue:
                (
                    "The parameter has expired. If the cluster was restored or its clocks have jumped, its deletion only waits.",
                    putArguments + ["--policies", "file://POLICIES"]
                )
            case .expiresSoon:
                (
                    "The parameter will be deleted at \(record.currentVersion.expiration?.isoText ?? "its expiration").",
                    putArguments + ["--policies", "file://POLICIES"]
                )
            case .unchanged:
                (
                    "The parameter has not changed since \(record.currentVersion.createdAt.isoText), which is longer than its policy allows.",
                    putArguments
                )
            }
        return Finding(
            notice.code, subject: arn, owner: .resource(record.id.account, arn: arn),
            text: text, advice: AWSCommand.text(in: record.id.account, commandArguments), since: since,
            expires: notice == .expiresSoon ? record.currentVersion.expiration : nil, isConfidential: true)
    }

    private func nearlyFullTierFindings() throws -> [Finding] {
        try store.parameters.counts().flatMap { account, counts in
            ParameterTier.allCases.filter { counts[$0] >= $0.parametersMax / 10 * 9 }.map { tier in
                Finding(
                    ParameterStoreFindingCode.parameterTierNearlyFull,
                    subject: "\(tier.name) tier of account \(account)",
                    owner: .account(account),
                    text: "The account has \(counts[tier]) parameters in this tier, which holds \(tier.parametersMax).",
                    advice: "Delete parameters that nobody uses"
                        + (tier == .standard ? ", or create new ones with --tier Advanced." : "."))
            }
        }
    }
}

extension PolicyDueTimeGroup.Notice {
    fileprivate var code: ParameterStoreFindingCode {
        self == .expiresSoon ? .parameterExpiresSoon : .parameterUnchanged
    }
}
