internal import Backups
internal import CommandLine
internal import Notifications
internal import Providers

/// The writes that make a cluster match a file, in the order in which they are made.
///
/// Grants only add up, and each changes in one write, so any mix of old and new grants gives only rights that one of
/// the two states gives. That does not hold across a change of who counts as a grantee. Before such a change, the plan
/// withdraws every grant that will not stay as it is; new grants follow after it.
struct Plan {
    enum Step: Equatable {
        case grant(Change<DeclaredGrant>)
        case provider(Change<ProviderSettings>)
        case signIn(Change<DeclaredSignIn>)
        case schedule(Change<ScheduleSettings>)
        case receiver(Change<ReceiverSettings>)

        var summary: ChangeSummary {
            switch self {
            case .grant(let change): change.summary
            case .provider(let change): change.summary
            case .signIn(let change): change.summary
            case .schedule(let change): change.summary
            case .receiver(let change): change.summary
            }
        }
    }

    let steps: [Step]
    private(set) var remarks = Remarks()

    /// Either part is nil if it is not applied.
    init(node: NodePlan?, grants: GrantPlan?) {
        let withdrawals = grants?.withdrawals.map(Step.grant) ?? []
        let grantSteps = grants?.changes.map(Step.grant) ?? []
        steps = [withdrawals, node?.identitySteps ?? [], grantSteps, node?.otherSteps ?? []].flatMap { $0 }
        for case let part? in [node?.remarks, grants?.remarks] { remarks.add(part) }
    }

    var hasDifferences: Bool { !steps.isEmpty || !remarks.drift.isEmpty }

    var text: String {
        func line(_ word: String, _ text: String) -> String {
            LineWrapping.wrap(text.asOneLine, after: word + String(repeating: " ", count: 9 - word.count)) + "\n"
        }
        var text = ""
        for summary in steps.map(\.summary) {
            text += line(summary.action.rawValue, summary.item)
            text += summary.details.map { line("", "  " + $0) }.joined()
        }
        text += remarks.drift.map { line("drift", $0) }.joined()
        text += remarks.notes.map { line("note", $0) }.joined()
        return text
            + (hasDifferences
                ? "Changes: \(steps.count). Differences that remain: \(remarks.drift.count).\n"
                : "The cluster matches the file.\n")
    }
}
