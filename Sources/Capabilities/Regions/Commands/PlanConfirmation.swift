internal import ArgumentParser
internal import CommandLine
internal import Operator

/// A description of what a `conclave region` command would do, or has done.
protocol RegionPlan: Codable {
    /// The plan's ID.
    var plan: String { get }
    var text: String { get }
    /// False if there is nothing to confirm.
    var hasChanges: Bool { get }
    /// Why the command cannot do what was asked, as a clause. Without one, a plan without changes already holds.
    var obstacle: String? { get }
}

extension RegionPlan {
    var obstacle: String? { nil }
}

/// A ``Confirmation`` that is valid only for the plan that the operator has read.
struct PlanConfirmation: ParsableArguments {
    @OptionGroup var confirmation: Confirmation<DataLossConsent>
    @Option(help: ArgumentHelp("With --accept-data-loss: proceed only if the plan still has this id.", valueName: "id"))
    var plan: String?

    /// Runs a request as a dry run, prints its plan, and runs it for real once the operator has confirmed that plan.
    ///
    /// - Parameter confirmationText: What the operator must type to confirm.
    /// - Parameter makeRequest: Builds the request from whether it is confirmed and the ID of the confirmed plan.
    func run<Request: AdminRequest>(
        typing confirmationText: String, _ node: LocalNodeOptions, _ makeRequest: (Bool, String?) -> Request
    ) throws where Request.Answer: RegionPlan {
        var confirmedPlan = plan?.trimmed
        guard confirmedPlan == nil || confirmation.hasConsentFlag else {
            throw CommandFailure("--plan goes with --accept-data-loss")
        }
        func send(isConfirmed: Bool) throws -> Request.Answer {
            let (answer, json) = try node.sendKeepingJSON(makeRequest(isConfirmed, confirmedPlan))
            if node.format == .json { FileHandles.print(json) } else { FileHandles.print(answer.text) }
            if let obstacle = answer.obstacle, !confirmation.isDryRun {
                throw CommandFailure("nothing was changed, since \(obstacle)")
            }
            return answer
        }
        if !confirmation.isConfirmed {
            let shown = try send(isConfirmed: false)
            if node.format == .text { FileHandles.print("This is plan \(shown.plan).\n") }
            guard shown.hasChanges, try confirmation.confirm(typing: confirmationText, node.format) else { return }
            confirmedPlan = shown.plan
        }
        _ = try send(isConfirmed: true)
    }
}
