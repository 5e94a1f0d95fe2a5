internal import Operator
internal import Processes
internal import RegionLinks
internal import Replicas
internal import Standby
internal import State

extension RegionPromotion {
    /// Limits how long a lost region delays the plan.
    private static let probeTimeout = Duration.seconds(3)

    /// Adds the standby's report, the policy warnings and the suggestion of a switch-over to a plan. A failure becomes
    /// a warning, since it must not prevent a promotion.
    mutating func addReadiness(on node: NodeContext, handler: RegionHandler) async {
        let (store, region) = (node.store, region)
        defer { addRejoinWarning(on: node) }
        do {
            guard try store.standby.records(.incoming).contains(where: { $0.region == region }) else { return }
            let reports = try await CheckStandby(region: region, refresh: true).answer(for: .operator, on: node).reports
            readiness = reports.first { $0.primary == region }
            readiness?.fillIn(dataDirectory: node.directory.path)
            warnings = try await runBlocking { try store.standbyKeys.policyWarnings(for: region) }
            guard !isEmpty, !endsSwitchOver, isFollowed != true, differences?.isEmpty != false,
                let record = try store.replicas.region(region),
                try store.replicas.deliveryPermission(to: region).isAllowed
            else {
                return
            }
            let dialer = RegionDialer(localCluster: handler.localCluster, region: record.region, group: handler.group)
            // A restored region answers too, but stays paused and reports no endpoints. Resuming it for a switch-over
            // would roll this region back.
            let isActive = await NodeContext.withTimeout(Self.probeTimeout) {
                try await !dialer.connect().greeting.endpoints.isEmpty
            }
            if isActive == true { switchOverTarget = store.scope.region }
        } catch {
            warnings = ["What this promotion loses could not be checked: \(error)"]
        }
    }

    /// Warns if the lost region has taken over items from this one. Only a rejoin makes them replicas, which a promotion
    /// can take.
    mutating func addRejoinWarning(on node: NodeContext) {
        guard (try? node.store.replicas.takenOverCountByRegion()[region])?.isEmpty == false else { return }
        let warning =
            "The secrets and parameters that \(region) has taken over from this region are not part of this promotion. "
            + "To take them back with their old values, run 'conclave region rejoin \(region)' here, and promote again."
        warnings = (warnings ?? []) + [warning]
    }
}
