internal import Encodings
package import State

/// Something that needs attention. `conclave status`, the API, the metric and the log all show the same findings.
///
/// The code and the subject identify a finding: several nodes that report the same pair report one finding.
package struct Finding: Hashable, Sendable {
    /// Ordered from most to least severe.
    package enum Severity: String, CaseIterable, Comparable, Codable, Sendable {
        /// Clients are refused, or data may be lost.
        case critical
        case warning
        /// Nothing is wrong; the finding is only a recommendation. It changes no exit status and fires no alert.
        case advice

        package static func < (left: Self, right: Self) -> Bool { allCases.prefix { $0 != right }.contains(left) }
    }

    /// Decides who sees the finding over the API.
    package enum Owner: Hashable, Sendable {
        case cluster
        case account(AccountID)
        case secret(AccountID, arn: String)
        /// Any other resource that a ``DescribePermissionSource`` component recognizes.
        case resource(AccountID, arn: String)

        package var account: AccountID? {
            switch self {
            case .cluster: nil
            case .account(let account), .secret(let account, _), .resource(let account, _): account
            }
        }

        var arn: String? {
            switch self {
            case .cluster, .account: nil
            case .secret(_, let arn), .resource(_, let arn): arn
            }
        }
    }

    /// A stable identifier that scripts and alerts rely on: lower case with hyphens, such as `disk-low`.
    package let code: String
    package let severity: Severity
    /// The affected object, such as `cluster`, `node 2`, `region eu-west-1` or an ARN. It must not change while the
    /// finding lasts.
    package let subject: String
    package let owner: Owner
    /// Describes the problem and its consequences, in whole sentences.
    package let text: String
    /// The command that fixes it, or a sentence if no command does. `conclave status` replaces `DIRECTORY` in
    /// `--data-dir DIRECTORY` with its node's directory. A command that must run on one particular node says
    /// `--data-dir ITS_DIRECTORY`. ``AWSCommand`` writes the commands of the AWS CLI.
    package internal(set) var advice: String
    /// When the finding began. If the capability leaves it nil, the node fills in the time when it first saw the
    /// finding.
    package var since: Timestamp?
    /// When the subject expires or expired; set only in findings about expiry.
    package var expires: Timestamp?
    /// The number of subjects that this finding stands for; more than 1 only in an overflow finding.
    package var count = 1
    /// Whether this is an overflow finding, which only counts the unlisted remainder of a long list. ``overflow(_:)``
    /// creates one.
    var isOverflow = false
    /// How long the finding must last before it is shown. At most 15 seconds, so that every fault shows within 30.
    let gracePeriod: Swift.Duration
    /// If true, the log reports only how many findings of this code exist, and no details.
    let isConfidential: Bool

    /// - Parameter severity: Overrides the usual severity of the code. Its ``FindingEntry`` must say when.
    package init(
        _ code: some FindingCode, severity: Severity? = nil, subject: String = "cluster", owner: Owner = .cluster,
        text: String, advice: String, since: Timestamp? = nil, expires: Timestamp? = nil,
        gracePeriod: Swift.Duration = .zero, isConfidential: Bool = false
    ) {
        self.init(
            existingCode: code.rawValue, severity: severity ?? code.entry.severity, subject: subject, owner: owner,
            text: text, advice: advice, since: since, expires: expires, gracePeriod: gracePeriod,
            isConfidential: isConfidential)
    }

    /// Takes the code of another finding, which may come from a newer release that has more codes.
    package init(
        existingCode code: String, severity: Severity, subject: String = "cluster", owner: Owner = .cluster,
        text: String,
        advice: String,
        since: Timestamp? = nil, expires: Timestamp? = nil, gracePeriod: Swift.Duration = .zero,
        isConfidential: Bool = false
    ) {
        self.code = code
        self.severity = severity
        self.subject = subject.redactingTokens
        self.owner = owner
        self.text = text.redactingTokens
        self.advice = advice.redactingTokens
        self.since = since
        self.expires = expires
        self.gracePeriod = gracePeriod
        self.isConfidential = isConfidential
    }

    /// Maximum findings listed per code and account. The node replaces the others with an overflow finding that counts
    /// them.
    package static let listedMax = 20

    /// Returns an overflow finding that stands for `count` unlisted findings of this code, severity and account. A
    /// capability can use it if it can count them without reading them.
    package func overflow(_ count: Int) -> Finding {
        let account = owner.account
        var overflowFinding = Finding(
            existingCode: code, severity: severity, subject: account.map { "others in account \($0)" } ?? "others",
            owner: account.map(Owner.account) ?? .cluster,
            text: "\(count) more of this kind \(count == 1 ? "is" : "are") not listed.",
            advice: "Fix those that are listed, and look again.",
            since: isConfidential ? nil : since, gracePeriod: gracePeriod, isConfidential: isConfidential)
        overflowFinding.count = count
        overflowFinding.isOverflow = true
        return overflowFinding
    }
}
