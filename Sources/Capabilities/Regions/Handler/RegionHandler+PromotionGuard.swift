internal import CommandLine
internal import RegionLinks
internal import Replicas
internal import Standby
internal import State

/// Refuses a promotion in a former primary whose successor still serves (regions.md R3). Each of the two would
/// afterwards have to rejoin the other, and neither would serve.
extension RegionHandler {
    /// How long a region that cannot be dialled may take to announce its takeover, once it is known to be linked.
    private static let announcementTimeout = Duration.seconds(3)

    /// Call this after making the plan, so that it knows of every takeover that the plan would reverse.
    ///
    /// - Throws: ``CommandFailure`` with the steps of a fail-back, if this region must rejoin `region` and that answers.
    func refusePromotionBeforeRejoin(_ plan: PromotionPlan, from region: String) async throws {
        let store = localCluster.store
        guard let record = try store.replicas.region(region) else { return }
        let question = try await questionForUnknownTakeover(by: region, plan)
        guard try question != nil || isKnownTakeover(by: region),
            try await IncumbentProbe(localCluster: localCluster, record: record, group: group).isAnswered()
        else { return }
        if let question, try await !hasTakenOver(record.region, anyOf: question) { return }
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

    private func isKnownTakeover(by region: String) throws -> Bool {
        let store = localCluster.store
        return try store.replicas.takenOverCountByRegion()[region] != nil
            || store.standby.hasUndeliveredTakeover(by: region)
    }

    /// Returns what `region` may have taken over without this region knowing yet. Nil in a plain standby, whose
    /// promotion thus never waits for the lost region.
    private func questionForUnknownTakeover(by region: String, _ plan: PromotionPlan) async throws -> TakeoverQuestion?
    {
        let store = localCluster.store
        // The target of a switch-over answers as after a takeover, and a copy's roles are as old as its backup.
        guard !plan.endsSwitchOver, try store.timeline().isActive, try !isKnownTakeover(by: region) else { return nil }
        let question = try await localCluster.runtime.runBlocking {
            try store.standby.takeoverQuestion(for: region, after: 0, includingAccounts: true).question
        }
        return question.isEmpty ? nil : question
    }

    private func hasTakenOver(_ region: Region, anyOf question: TakeoverQuestion) async throws -> Bool {
        if !region.endpoints.isEmpty {
            let dialer = RegionDialer(localCluster: localCluster, region: region, group: group)
            // Error ignored: an older release refuses the question, so that only its announcement can tell.
            if let answer = try? await dialer.hasRegionTakenOver(anyOf: question) {
                return try answer || isKnownTakeover(by: region.name)
            }
        }
        return try await localCluster.wait(for: Self.announcementTimeout) { try isKnownTakeover(by: region.name) }
    }
}
