internal import ArgumentParser
internal import CommandLine
internal import Operator

/// `conclave operator resume`. Resumes regions before rotations, since a standby may have the only working password.
struct OperatorResume: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "resume", abstract: "Make a restored or reverted cluster the successor of its lost original.",
        discussion: """
            A restored cluster is a copy: it serves clients, but does not replicate, rotate, save backups or notify. This \
            command compares it with its paired regions, shows a plan, and asks once. It takes the secrets, parameters \
            and identities that a region has newer, unless they were changed here since the restore. Final deletions \
            of items are only listed. It then resumes regions, backups, rotations and notifications. Run it again if it was interrupted.

            A cluster that has started from older disks resumes in the same way. Its plan also names a newer backup, \
            from which nothing is taken. If that plan loses anything, --yes is not enough: pass --accept-data-loss.

            So does a cluster that 'conclave cluster recover' or a salvage has left behind its backup or a region. After \
            those, the command also confirms that you have rescued the changes of former members that have returned, \
            or gives up a backup that cannot be compared.

            After the clocks have jumped by more than a day, it confirms the new time, and lists the deletions that \
            are then due. In a script, that needs --accept-data-loss.

            The exit status is 1 if a part of the plan is left undone, or if a rotation does not run, as in 'conclave \
            rotation resume'. A region that the plan lists as not answering is no failure: it is resumed once it answers.

            Confirm only if the original is gone for good. Never run it in a rehearsal. \
            A paired region refuses it while the original answers.

            Example:
              conclave operator resume --data-dir /var/lib/conclave
            """)

    @OptionGroup var confirmation: Confirmation<PlanDependentConsent>
    @Flag(help: "Take nothing newer from other regions, as after a restore to an earlier time. They go back to it.")
    var keepRestored = false
    @Flag(
        help: "For a job that retries: fail once a region has refused, and do nothing once rotations are resumed.")
    var once = false
    @Option(
        name: .customLong("plan"), help: ArgumentHelp("Proceed only if the plan still has this id.", valueName: "id"))
    var approvedID: String?
    @OptionGroup var rotation: RotationResumeOptions
    @OptionGroup var node: LocalNodeOptions

    /// The output of `--format json`: the plan's members, and these.
    private struct Output: Encodable {
        private enum CodingKeys: CodingKey { case done, rotation }

        var plan: ResumePlan
        var isDone: Bool
        var rotation: RotationResumeReport?

        func encode(to encoder: any Encoder) throws {
            try plan.encode(to: encoder)
            var container = encoder.container(keyedBy: CodingKeys.self)
            try container.encode(isDone, forKey: .done)
            try container.encodeIfPresent(rotation, forKey: .rotation)
        }
    }

    func run() async throws {
        let isText = node.format == .text
        let plan = try send(confirming: nil)
        if once, plan.isReverted == true {
            throw CommandFailure(
                "this cluster has started from older disks or a lagging node, which needs a person's decision; "
                    + "run 'conclave operator resume' without --once")
        }
        if once, let region = plan.rejectedBy {
            throw CommandFailure(
                "region \(region) has refused this cluster, since another one serves in its place; "
                    + "if that one is gone for good, run 'conclave operator resume' without --once")
        }
        if once, !plan.isCopy, !plan.resumesRotations { return node.printSuccess("This cluster is already resumed.") }
        if isText {
            let directory = try node.directory
            FileHandles.print(
                directory.fillingIn(plan.text(for: directory)) + (plan.hasChanges ? "This is plan \(plan.plan).\n" : "")
            )
        } else if !confirmation.isConfirmed || !plan.hasChanges {
            FileHandles.print(JSONText.line(Output(plan: plan, isDone: !plan.hasChanges)))
        }
        guard plan.hasChanges,
            try confirmation.confirm(
                typing: "resume", node.format, condition: plan.condition, losesData: plan.needsConsentToLoss)
        else { return }

        let result = try send(confirming: approvedID?.trimmed ?? plan.plan)
        if isText { FileHandles.print(result.resultText) }
        // Rotations wait for a region that needs another decision, since it may have a newer password.
        let report = result.resumesRotations && result.failure == nil ? try await rotation.resume(on: node) : nil
        var remainder = report?.remainder(noWait: rotation.noWait) ?? ResumeRemainder()
        for warning in result.warnings { remainder.add(warning, isFailure: false) }
        if let failure = result.failure { remainder.add(failure, isFailure: true) }
        if let problem = result.backupProblem {
            remainder.add("this node cannot save backups: \(problem)", isFailure: true)
        }
        if plan.clockJump != nil, result.clockJump == nil {
            remainder.add(
                "the new time is not confirmed, so deletions still wait; if the clocks are right, pass --accept-data-loss",
                isFailure: true)
        }
        try CommandReport(
            Output(plan: result, isDone: result.failure == nil, rotation: report),
            verbatim: ColouredText(report?.loginText ?? ""), warnings: remainder.warnings, failure: remainder.failure
        ).print(as: node.format)
    }

    private func send(confirming plan: String?) throws -> ResumePlan {
        let request = ResumeRequest(
            takesNewer: !keepRestored, plan: plan, acceptsLoss: confirmation.acceptsLoss,
            confirmsClockJump: !once && (plan == nil || confirmation.acceptsLoss), showsRecoveries: !once)
        return try node.send(request)
    }
}
