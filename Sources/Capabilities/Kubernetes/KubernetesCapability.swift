package import API
package import ArgumentParser
package import AuditRecords
package import CommandLine
internal import NIOCore
package import Operator
package import State

/// Support for the Helm chart, built into the executable because the image has neither a shell nor kubectl. It is
/// inactive on a node that the chart did not start.
package struct KubernetesCapability: Capability {
    package static var stateDescription: StateDescription { .none }
    package static var services: [Service] { [] }
    package static var auditActions: [any AuditAction] { [] }
    package static var commands: [any ParsableCommand.Type] { [KubernetesCommands.self] }
    package static var operatorCommands: [any ParsableCommand.Type] { [] }
    package static var adminRoutes: [AdminRoute<Self>] { [] }

    private let releaseReconciler: ReleaseReconciler?
    private let podReconciler: Task<Void, Never>?
    private let podFailures: ReconcileFailures

    /// - Returns: Nil on a node that the chart did not start.
    package static func readSettings(from source: SettingsSource, _ shared: inout SharedSettings) throws(CommandFailure)
        -> ChartPlan?
    {
        let plan = try ChartPlan.fromEnvironment()
        if plan != nil { shared.orchestrator = ChartOrchestrator() }
        return plan
    }

    package init(on node: NodeContext, early plan: ChartPlan?) {
        let failures = ReconcileFailures(logger: node.logger)
        releaseReconciler = plan.map {
            ReleaseReconciler(
                node: node, kubernetes: KubernetesClient(plan: $0), failures: ReconcileFailures(logger: node.logger))
        }
        podReconciler = plan.map { PodReconciler(node: node, plan: $0, failures: failures).start() }
        podFailures = failures
    }

    package func makeComponents() -> [any Component] { [] }
    package func serve(_ services: Services) -> [any LeaderTask] { releaseReconciler.map { [$0] } ?? [] }
    package func addMetrics(to page: inout MetricsPage) {}
    package func findings() async throws -> [Finding] {
        podFailures.findings + (releaseReconciler?.failures.findings ?? [])
    }
    package func close() async { podReconciler?.cancel() }
}

private struct ChartOrchestrator: Orchestrator {
    /// A pod has left its Service by the time that it is told to stop, so its clients reconnect to other pods.
    var idleConnectionGrace: TimeAmount { .seconds(3) }

    func moveRemovedNodeAside(in directory: DataDirectory) throws -> String {
        try PodVolume(directory).moveRemovedNodeAside()
    }
}

/// Hidden from the help, since only the chart's containers run these commands.
struct KubernetesCommands: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "kubernetes", abstract: "The commands that the containers of the Helm chart run.",
        shouldDisplay: false,
        subcommands: [
            BootstrapCommand.self, ReportCommand.self, PrepareCommand.self, LeaveCommand.self, TestCommand.self,
        ])
}
