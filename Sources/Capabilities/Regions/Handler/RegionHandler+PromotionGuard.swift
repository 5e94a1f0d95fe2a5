internal import CommandLine
internal import RegionLinks
internal import Replicas
internal import Standby
internal import State

/// Checks a promotion from a region that is not lost (regions.md R3).
extension RegionHandler {
    /// Lists what `region` loses of the items and accounts for which it follows this region. Returns nil if the two
    /// cannot be compared, since that must not prevent a promotion.
    func differencesOfFollower(_ region: String) async -> [Difference]? {
        // The probe spares a failover the longer wait of a comparison.
        guard let record = try? localCluster.store.replicas.region(region),
            case true? = try? await IncumbentProbe(localCluster: localCluster, record: record, group: group)
                .isAnswered(countingAnyNode: true),
            let differences = try? await localCluster.compare(with: region, for: .promotion)
        else { return nil }
        return differences.filter { !$0.effects.isEmpty }
    }

    /// Refuses a promotion in a former primary whose successor still serves. Each of the two would afterwards have to
    /// rejoin the other, and neither would serve.
    ///
    /// Call this after making the plan, so that it knows of every takeover that the plan would reverse.
    ///
    /// - Throws: ``CommandFailure`` with the steps of a fail-back, if this region must rejoin `region` and that answers.
    func refusePromotionBeforeRejoin(_ plan: PromotionPlan, from region: String) async throws {
        let store = localCluster.store
        guard let record = try store.replicas.region(region) else { return }
        // The target of a switch-over answers as after a takeover.
        let question = plan.endsSwitchOver ? nil : try await questionForUnknownTakeover(by: region)
        guard try question != nil || isKnownTakeover(by: region),
            try await IncumbentProbe(localCluster: localCluster, record: record, group: group).isAnswered()
        else { return }
        if let question, try await hasTakenOver(record.region, anyOf: question) != true { return }
        let localRegion = store.scope.region
        throw CommandFailure(
            """
            nothing is promoted: region \(region) has taken over from this region and still answers. To fail back instead:
            1. Run here: conclave region rejoin \(region)
            2. Run on a node of \(region): conclave region switch-over --to \(localRegion)
            3. Move the DNS name, or the clients, back to \(localRegion).
            Step 1 works once 'conclave status' here shows \(ReplicasFindingCode.regionRejoinNeeded.rawValue). \
            If either region has paused the other, first run 'conclave region resume' there.
            """)
    }
}
