package import API
package import ArgumentParser
internal import AuditRecords
package import CommandLine
internal import NIOCore
internal import Node
package import Operator
internal import Providers
package import State

/// Lets pods join by their tokens, and supports the Helm chart. The chart's logic is built into the executable because
/// the image has neither a shell nor kubectl. It is inactive on a node that the chart did not start.
package struct KubernetesCapability: Capability, IssuerUser {
    package struct EarlyPart: Sendable {
        let plan: ChartPlan?
        let keyFetcher: IssuerKeyFetcher
    }

    package static var stateDescription: StateDescription {
        StateDescription(
            commands: [PodsCommand.self], rows: [PodTrust.self], observers: [PodTrustObserver()],
            comparisonRules: [.exempt(PodTrust.self, because: "a restore ends the trust in pods")])
    }
    package static var services: [Service] { [] }
    package static var auditActions: [any DocumentedAuditAction] { KubernetesAuditAction.allCases }
    package static var findingCodes: [any FindingCode] { KubernetesFindingCode.allCases }
    package static var limits: [LimitSection] { [] }
    package static var commands: [any ParsableCommand.Type] { [KubernetesCommands.self] }
    package static var operatorCommands: [any ParsableCommand.Type] { [] }
    package static var adminRequests: [any AdminRequest.Type] {
        [
            ShowTrustedPodsRequest.self, TrustPodsRequest.self, TrustPodsByFetchedKeysRequest.self,
            UpdatePodTrustRequest.self,
            DistrustPodsRequest.self, DrainConnectionsRequest.self,
        ]
    }

    private let node: NodeContext
    let keyFetcher: IssuerKeyFetcher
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

    /// Pods ask to join on the peer port, so their authenticator must exist before it opens.
    package static func startEarly(_ plan: ChartPlan?, on node: inout StartingNode) -> EarlyPart {
        let authenticator = PodAuthenticator(store: node.store, logger: node.logger)
        node.member.joinAuthenticator = authenticator
        return EarlyPart(plan: plan, keyFetcher: authenticator.keyFetcher)
    }

    package init(on node: NodeContext, early: EarlyPart) {
        let plan = early.plan
        self.node = node
        keyFetcher = early.keyFetcher
        keyFetcher.setSource { try await node.capability(ProvidersCapability.self).providers.keys(for: $0) }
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
        try blockedIssuerFindings() + podFailures.findings + (releaseReconciler?.failures.findings ?? [])
    }

    package func issuerInUse() throws -> String? {
        try node.store.get(PodTrust.key).flatMap { $0.usesFetchedKeys ? $0.issuer : nil }
    }

    private func blockedIssuerFindings() throws -> [Finding] {
        guard let issuer = try issuerInUse(), try !node.capability(ProvidersCapability.self).providers.allows(issuer)
        else { return [] }
        return [
            Finding(
                ProvidersFindingCode.providerNotAllowed, subject: "pods",
                text: "No pod can join or replace a lost node: nodes may not fetch the keys of \(issuer).",
                advice:
                    "Run 'conclave operator provider allow' for that issuer, or give its keys to 'conclave cluster pods trust'."
            )
        ]
    }

    package func close() async { podReconciler?.cancel() }
}

struct ChartOrchestrator: Orchestrator {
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
