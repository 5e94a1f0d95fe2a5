package import API
package import ArgumentParser
internal import AuditRecords
internal import NIOPosix
internal import Node
package import Operator
internal import Processes
internal import RecoveryRules
package import RegionLinks
internal import Replicas
internal import Rotation
internal import Standby
package import State
internal import Telemetry

/// Replicates secrets to other regions and other accounts. The API operations are registered in the SecretsManager
/// module.
package struct ReplicasCapability: Capability {
    package static var stateDescription: StateDescription {
        ReplicasState.description(adding: StandbyRegistry.commands, rows: StandbyRegistry.rows)
    }
    package static var services: [Service] { [.adminQueries(ListRegions.self, CheckStandby.self), .revocations] }
    package static var auditActions: [any DocumentedAuditAction] { ReplicasAuditAction.allCases }
    package static var findingCodes: [any FindingCode] {
        let codes: [[any FindingCode]] = [
            ReplicasFindingCode.allCases, StandbyFindingCode.allCases, StandbyGap.allCases, StandbyWarning.allCases,
            ComparisonFindingCode.allCases,
        ]
        return Array(codes.joined())
    }
    package static var limits: [LimitSection] { ReplicasLimits.sections }
    package static var commands: [any ParsableCommand.Type] { [RegionCommands.self] }
    package static var operatorCommands: [any ParsableCommand.Type] { [] }
    package static var adminRequests: [any AdminRequest.Type] {
        [
            CreateRegionTokenRequest.self, AddRegionRequest.self, RemoveRegionRequest.self, ListRegionsRequest.self,
            SetRegionPausedRequest.self, AcceptTimelineRequest.self,
            PromoteRegionRequest.self, RejoinRegionRequest.self,
            ShowSharedAccountsRequest.self, ShareAccountsRequest.self, FollowAccountsRequest.self,
            ReplaceAccountRequest.self, LeaveAccountsRequest.self,
            ListReplacedItemsRequest.self, RestoreReplacedItemRequest.self,
            CompareRegionRequest.self, PreviewComparisonRequest.self,
            AddStandbyRulesRequest.self, RemoveStandbyRulesRequest.self, ListStandbyRulesRequest.self,
            DetachParameterRequest.self, CheckStandby.adminRequest,
            PlanSwitchOverRequest.self, BeginSwitchOverRequest.self, AdvanceSwitchOverRequest.self,
            AbortSwitchOverRequest.self, PlanStandInRequest.self, ConfirmRevocationRequest.self,
        ]
    }

    let node: NodeContext
    let listener: RegionListener
    let contactTracker = RegionContactTracker()
    private let predecessorTracker = PredecessorTracker()
    private let clientTracker: FailoverClientTracker
    private let policyTracker = RefusingPolicyTracker()

    /// Other regions connect to the peer port, so their protocols must be known before it opens.
    package static func startEarly(_ settings: Void, on node: inout StartingNode) -> RegionListener {
        let listener = RegionListener(store: node.store, group: MultiThreadedEventLoopGroup.singleton)
        node.member.protocols = listener.channelInitializers
        node.member.crossClusterProtocol = listener.linkProtocol
        return listener
    }

    package init(on node: NodeContext, early listener: RegionListener) {
        self.node = node
        self.listener = listener
        clientTracker = FailoverClientTracker(node.member.stateHandle)
    }

    package func makeComponents() -> [any Component] {
        let findings = ResourceFindings<Self>(codes: [
            ReplicasFindingCode.replicaFailed, ReplicasFindingCode.accountReplicaFailed,
            StandbyFindingCode.standbyNameConflict,
        ]) {
            [store = node.store, catalog = node.findingCatalog, contactTracker] in
            try ReplicaFindings(store: store, contactTracker: contactTracker, scope: $0).findings(at: WallClock.now)
                .withSafeAdvice(for: store.permissions(), catalog: catalog)
        }
        return [
            findings, StandbyGate(node.member.stateHandle, logger: node.logger), RemoteKeyReader(store: node.store),
            listener, clientTracker,
        ]
    }

    package func serve(_ services: Services) -> [any LeaderTask] {
        let member = node.member
        let clock = node.member.node.clock
        var localCluster = LocalClusterContext(
            services.state,
            channelTypes: StandbyRegistry.channelTypes + [
                TrailChannel.self, FailoverClientsChannel.self, RevocationChannel.self,
            ],
            overwriteAuthorizer: ReplicationAuthorizer(services), functionCheck: StandbyFunctionCheck(services),
            clock: { clock.now }
        ) { try await member.credential() }
        localCluster.predecessorTracker = predecessorTracker
        listener.open(localCluster)
        var replicator = RegionReplicator(localCluster, group: MultiThreadedEventLoopGroup.singleton)
        replicator.contactTracker = contactTracker
        replicator.startIndex = member.node.foundIndex
        node.store.revertChecks.add { [startIndex = member.node.foundIndex] in
            RecoveryFacts(.restart, .running, regions: try $0.comparisons.revertEvidence(since: startIndex))
        }
        return [
            AccountReplicator(services),
            ReadinessReporter(node: node, policyTracker: policyTracker),
            replicator,
            StandbyBackfiller(logger: node.logger),
            ReplacedParameterSweeper(logger: node.logger),
        ]
    }

    package func addMetrics(to page: inout MetricsPage) {
        let lags =
            (try? node.store.replicas.regions().map { record in
                (
                    labels: [("region", record.region.name)],
                    lag: try RegionLag(of: record.region.name, in: node.store, at: WallClock.now)
                )
            }) ?? []
        page.add(
            "conclave_region_lag_seconds", .gauge,
            "How long the oldest change has waited that a paired region has not confirmed.",
            lags.map { (labels: $0.labels, value: $0.lag.seconds) })
        page.add(
            "conclave_region_waiting_changes", .gauge,
            "Secrets and shared accounts with changes that a paired region has not confirmed.",
            lags.map { (labels: $0.labels, value: $0.lag.changeCount) })
        let failedCounts = try? node.store.replicas.regions().map(\.region.name).map {
            (labels: [("region", $0)], value: try node.store.replicas.failedStandbyReplicaCount(in: $0))
        }
        page.add(
            "conclave_standby_failed_replicas", .gauge,
            "Secrets and parameters that a standby rule cannot replicate to a paired region.", failedCounts ?? [])
    }

    package func findings() async throws -> [Finding] {
        let standbyFindings = try await runBlocking { [store = node.store] in
            try store.standby.peers().flatMap { try store.standby.comparisons(with: $0, at: WallClock.now) }
                .flatMap {
                    var comparison = $0
                    comparison.refusingPolicies = policyTracker.policies(
                        allowingLessIn: $0.standby.region, than: $0.primary.region)
                    return comparison.findings
                } + node.certificateNameFindings()
        }
        let refusedCalls = RefusedCallFindings(
            regionFindings: ReplicaFindings(store: node.store, contactTracker: contactTracker), tracker: clientTracker,
            hasShortSchedules: try node.services().allowsShortSchedules)
        let refusalFindings = try await runBlocking { try refusedCalls.findings(at: node.member.stateHandle.now) }
        return try await replicationFindings() + standbyFindings + refusalFindings
    }

    func replicationFindings() async throws -> [Finding] {
        try await runBlocking {
            try ReplicaFindings(
                store: node.store, contactTracker: contactTracker, predecessorTracker: predecessorTracker
            ).findings(at: WallClock.now)
                .withSafeAdvice(for: node.store.permissions(), catalog: node.findingCatalog)
        }
    }

    package func close() async {}
}
