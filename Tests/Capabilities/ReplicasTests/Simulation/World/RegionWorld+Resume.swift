@testable import Recovery
@testable import RegionLinks
@testable import Regions
@testable import Replicas
@testable import Rotation
@testable import State

/// The operator's resume of a restored or reverted cluster.
extension RegionWorld {
    /// Runs `conclave operator resume`, or sometimes `conclave region resume`, which shows no plan.
    func resume(_ cluster: SimulatedCluster) {
        let unattendedRegion = scheduler.chance(15) ? otherRegion(than: cluster) : nil
        let takesNewer = scheduler.chance(70)
        run("resume", cluster.region, in: cluster) { [self] handler in
            let timeline = try cluster.store.timeline()
            // A region has accepted a practice copy while it could not reach this cluster.
            if !cluster.isPracticeCopy, let other = timeline.rejectedBy.flatMap({ network[$0] }) {
                record("acceptTimeline", "of \(cluster.name) in \(other.name)")
                try await other.handler.approveTimeline(timeline.id, ofRegion: cluster.region)
            }
            guard let unattendedRegion else { return try await resumeWithPlan(cluster, takingNewer: takesNewer) }
            // Only a plan may resume a reverted cluster.
            if try cluster.store.revert()?.isAccepted != false {
                cluster.lineage.resumedRegions?.insert(unattendedRegion)
            }
            try await handler.resume(region: unattendedRegion)
        }
    }

    /// Takes the steps of `ResumeRequest`, once to show the plan and once to carry it out.
    private func resumeWithPlan(_ cluster: SimulatedCluster, takingNewer: Bool) async throws {
        let resumer = cluster.handler.resumer
        func makePlan() async throws -> (plan: ResumePlan, revert: RevertResumer?) {
            var plan = try await resumer.resumePlan(takingNewer: takingNewer)
            let revert = try await RevertResumer(cluster.context, backup: nil)
            try await revert?.extend(&plan)
            return (plan, revert)
        }
        let shown = try await makePlan().plan
        // After a revert, the operator accepts a loss only if the command asks for that.
        let acceptsLoss = shown.isReverted != true || shown.needsConsentToLoss
        for region in shown.regions {
            scheduler.log("\(cluster.name) takes from \(region.region), \(region.state): \(region.taken.map(\.text))")
            ledger.recordPlan(
                (acceptsLoss ? region.lost : []) + region.taken.filter { $0.change == .replaced }, in: cluster,
                with: region.region)
        }
        let (plan, revert) = try await makePlan()
        if plan.id == shown.id { cluster.lineage.resumedRegions?.formUnion(plan.regions.map(\.region)) }
        let result = try await resumer.resume(plan, takingNewer: takingNewer, approvedID: shown.id)
        guard let revert, result.failure == nil else { return }
        try await revert.accept(result)
        // The command ends by resuming rotations, which removes the record of the revert.
        try await cluster.context.handle.proposeAndWait(Command(FunctionCommand.resumeAllRotations)).throwIfRefused()
        record("acceptedRevert", "in \(cluster.name)")
    }
}
