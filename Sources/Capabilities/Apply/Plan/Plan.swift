internal import AccessGrants
internal import Backups
internal import CommandLine
internal import IAM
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
        case revocation(RevocationChange)
        case provider(Change<ProviderSettings>)
        case signIn(Change<DeclaredSignIn>)
        /// Deletes a file's record of sign-in, which a hand has changed since.
        case forgetSignIn(file: String)
        case schedule(Change<ScheduleSettings>)
        case receiver(Change<ReceiverSettings>)

        var summary: ChangeSummary {
            switch self {
            case .grant(let change): change.summary
            case .revocation(let change): change.summary
            case .provider(let change): change.summary
            case .signIn(let change): change.summary
            case .forgetSignIn: ChangeSummary(action: .forget, item: "the change of sign-in by hand")
            case .schedule(let change): change.summary
            case .receiver(let change): change.summary
            }
        }
    }

    let steps: [Step]
    /// The number of steps that change more than a record of a revocation.
    let changeCount: Int
    private(set) var remarks = Remarks()
    /// What gives access besides the file; nil if that was not fully checked.
    let otherRights: [String]?
    /// The roles and users of functions and runners, which are listed and accepted.
    let serviceRoles: [String]
    /// See ``GrantPlan/bypasses``.
    let bypasses: [String]
    /// What to record after the steps. It changes no setting.
    let updates: [AppliedSettings.Update]
    /// See ``NodePlan/updateBeforeReplacement``.
    let updateBeforeReplacement: AppliedSettings.Update?
    /// How many of the unapplied items are providers, receivers or sign-in.
    let unappliedSettingCount: Int
    /// Whether the regions that share the account must confirm: if a grant ends or changes, and if none is written,
    /// since the run may repeat one that they have not confirmed.
    let needsRegionConfirmation: Bool
    private let roleARNPrefix: String?

    /// Either part is nil if it is not applied.
    init(node: NodePlan?, grants: GrantPlan?) {
        let withdrawals = grants?.withdrawals.map(Step.grant) ?? []
        let grantSteps = grants?.changes.map(Step.grant) ?? []
        let changes = [withdrawals, node?.identitySteps ?? [], grantSteps, node?.otherSteps ?? []].flatMap { $0 }
        steps = (grants?.revocationChanges ?? []).map(Step.revocation) + [node?.forgetStep].compactMap(\.self) + changes
        changeCount = changes.count
        otherRights = grants?.serviceRoles == nil ? nil : grants?.remarks.notes
        serviceRoles = grants?.serviceRoles ?? []
        bypasses = grants?.bypasses ?? []
        updates = node?.updates ?? []
        updateBeforeReplacement = node?.updateBeforeReplacement
        unappliedSettingCount = node?.remarks.unappliedCount ?? 0
        let writes = grants.map { ($0.withdrawals + $0.changes).filter { !$0.changesOnlyOwners } }
        needsRegionConfirmation = writes.map { $0.isEmpty || $0.contains(where: \.endsOldItem) } ?? false
        roleARNPrefix = grants?.roleArnPrefix
        for case let part? in [node?.remarks, grants?.remarks] { remarks.add(part) }
    }

    var hasDifferences: Bool { changeCount > 0 || !remarks.drift.isEmpty }

    /// Whether the file is applied, and nothing else gives access.
    var matches: Bool { !hasDifferences && otherRights == [] }

    /// Nil if all of the file can be applied.
    var unappliedFailure: CommandFailure? {
        guard remarks.unappliedCount > 0 else { return nil }
        let items = unappliedSettingCount == 0 ? "grants" : "entries"
        return CommandFailure(
            "\(remarks.unappliedCount) of the file's \(items) could not be applied; see 'drift' for why")
    }

    /// The steps as the command prints them, with what follows from each.
    var summaries: [ChangeSummary] {
        steps.map { step in
            var summary = step.summary
            if case .grant(let change) = step, change.old == nil, let roleARNPrefix,
                let trust = try? change.item?.repositoryTrust()
            {
                summary.details.append("role: \(roleARNPrefix)\(trust.roleName)")
            }
            if case .grant(let change) = step, change.old?.item.approval != nil, !change.changesOnlyOwners {
                summary.details.append("its open requests and approved access end")
            }
            if case .receiver(let change) = step, change.replacesItem, change.item?.kind == .webhook {
                summary.details.append("it gets a new signing key")
            }
            return summary
        }
    }

    var text: String {
        func line(_ word: String, _ text: String) -> String {
            LineWrapping.wrap(text.asOneLine, after: word + String(repeating: " ", count: 9 - word.count)) + "\n"
        }
        var text = ""
        for summary in summaries {
            text += line(summary.action.rawValue, summary.item)
            text += summary.details.map { line("", "  " + $0) }.joined()
        }
        text += bypasses.map { line("bypass", $0) }.joined()
        let others = Set(otherRights ?? [])
        text += remarks.drift.map { line("drift", $0) }.joined()
        text += remarks.notes.map { line(others.contains($0) ? "other" : "note", $0) }.joined()
        text += serviceRoles.map { line("service", $0) }.joined()
        return text + conclusion + "\n"
    }

    private var conclusion: String {
        if matches { return "The cluster matches the file." }
        let counts =
            hasDifferences ? "Changes: \(changeCount). Differences that remain: \(remarks.drift.count)." : "No changes."
        guard let otherRights else { return counts + " Other access was not checked." }
        return counts + (otherRights.isEmpty ? "" : " The rights marked 'other' give access too.")
    }
}
