internal import ArgumentParser
internal import CommandLine
internal import Operator

/// A description of what a command would do, or has done.
protocol RegionPlan: Codable {
    /// The plan's ID. A node running release 0.8.0 returns none.
    var plan: String? { get }
    var text: String { get }
}

/// A ``Confirmation`` that is valid only for the plan that the operator has read.
struct PlanConfirmation: ParsableArguments {
    @OptionGroup var confirmation: Confirmation
    @Option(help: ArgumentHelp("With --accept-data-loss: proceed only if the plan still has this id.", valueName: "id"))
    var plan: String?

    /// - Parameter request: Builds the request from whether it is confirmed and the ID of the confirmed plan.
    func run<Body: RegionPlan>(
        _ type: Body.Type, typing word: String, _ node: RunningNode, _ request: (Bool, String?) -> RegionRequest
    ) throws {
        var confirmedPlan = plan?.trimmed
        if confirmedPlan != nil {
            guard confirmation.acceptsLoss else {
                throw CommandFailure(description: "--plan goes with --accept-data-loss")
            }
            // A node that returns no plan ID would ignore `--plan`.
            guard try JSONText.value(Body.self, from: try node.sendRequest(request(false, nil))).plan != nil else {
                throw CommandFailure(description: "the node's release does not know --plan; upgrade it first")
            }
        }
        try confirmation.run(typing: word, node.format) { isConfirmed in
            try node.show(request(isConfirmed, confirmedPlan)) { (body: Body) -> String in
                guard !isConfirmed, let id = body.plan else { return body.text }
                confirmedPlan = id
                return body.text + "This is plan \(id).\n"
            }
        }
    }
}
