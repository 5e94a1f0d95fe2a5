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
    func runOrPreview<Request: AdminRequest>(
        typing confirmationText: String, _ node: LocalNodeOptions, _ makeRequest: (Bool, String?) -> Request
    ) throws where Request.Answer: RegionPlan {
        var confirmedPlan = plan?.trimmed
        guard confirmedPlan == nil || confirmation.hasConsentFlag else {
            throw CommandFailure("--plan goes with --accept-data-loss")
        }
        try confirmation.runOrPreview(typing: confirmationText, node.format) { isConfirmed in
            let (body, json) = try node.sendKeepingJSON(makeRequest(isConfirmed, confirmedPlan))
            if node.format == .json { FileHandles.print(json) } else { FileHandles.print(body.text) }
            guard !isConfirmed else { return }
            confirmedPlan = body.plan
            if node.format == .text { FileHandles.print("This is plan \(body.plan).\n") }
            if !body.hasChanges { throw ExitCode.success }
        }
    }
}
