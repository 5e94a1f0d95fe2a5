package import API
package import ArgumentParser
package import Operator
package import State

/// What the Helm chart needs of the executable, whose image has neither a shell nor kubectl. A node outside the chart does none of it.
package struct KubernetesCapability: Capability {
    package static var state: StateDescription { .none }
    package static var services: [Service] { [] }
    package static var commands: [any ParsableCommand.Type] { [KubernetesCommands.self] }
    package static var operatorCommands: [any ParsableCommand.Type] { [] }
    package static var requests: [AdminRoute<Self>] { [] }

    private let releaseKeeper: ReleaseKeeper?
    private let podKeeper: Task<Void, Never>?
    private let podFailures: UpkeepFailures

    package init(on node: NodeContext) {
        // `serve` does not start with a plan that it cannot read.
        let plan = try? ChartPlan.given()
        let failures = UpkeepFailures(logger: node.logger)
        releaseKeeper = plan.map { ReleaseKeeper(node: node, kubernetes: KubernetesClient(plan: $0), failures: UpkeepFailures(logger: node.logger)) }
        podKeeper = plan.map { PodKeeper(node: node, plan: $0, failures: failures).start() }
        podFailures = failures
    }

    package func makeComponents() -> [any Component] { [] }
    package func serve(_ services: Services) -> [any LeaderTask] { releaseKeeper.map { [$0] } ?? [] }
    package func addMetrics(to page: inout MetricsPage) {}
    package func findings() async throws -> [Finding] { podFailures.findings + (releaseKeeper?.failures.findings ?? []) }
    package func close() async { podKeeper?.cancel() }
}

/// No person runs these, so the help leaves them out.
struct KubernetesCommands: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "kubernetes", abstract: "The commands that the containers of the Helm chart run.", shouldDisplay: false,
        subcommands: [BootstrapCommand.self, ReportCommand.self, PrepareCommand.self, LeaveCommand.self, TestCommand.self])
}
