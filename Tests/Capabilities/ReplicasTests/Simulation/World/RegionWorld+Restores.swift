@testable import Recovery
@testable import RegionLinks
@testable import Regions
@testable import Replicas
@testable import State

/// Restores after a total loss, and rehearsals beside a living original.
extension RegionWorld {
    private var practiceCopy: SimulatedCluster? { network.clusters.first { $0.isPracticeCopy && $0.isRunning } }

    func saveSnapshot(of cluster: SimulatedCluster) throws {
        guard features.contains(.restores) || features.contains(.practiceCopies) else { return }
        record("snapshot", "of \(cluster.name)")
        snapshots[cluster.region] = try cluster.saveSnapshot(to: "\(directory)/snapshot-\(nextNumber())")
    }

    func destroyAndRestore(_ cluster: SimulatedCluster) throws {
        cluster.stop()
        let restored = try restore(cluster.region)
        record("restore", "of \(cluster.name) as \(restored.name)")
        // Without a prompt resume, the cluster stays a copy for most of the remaining steps.
        guard scheduler.chance(65) else { return }
        resume(restored)
        scheduler.run(milliseconds: 2_500)
    }

    /// Restores a copy beside its original, or ends such a rehearsal. The operator often resumes the copy by mistake.
    func rehearseRestore(of original: SimulatedCluster) throws {
        guard practiceCopy == nil else { return endRehearsal() }
        let copy = try restore(original.region, isPracticeCopy: true)
        record("practiceCopy", "of \(original.name) as \(copy.name)")
        if scheduler.chance(70) { resume(copy) }
    }

    func endRehearsal() {
        guard let practiceCopy else { return }
        scheduler.log("the rehearsal with \(practiceCopy.name) ends")
        practiceCopy.stop()
    }

    private func restore(_ region: String, isPracticeCopy: Bool = false) throws -> SimulatedCluster {
        // Certificates are dated in seconds, and no real restore is faster.
        scheduler.run(milliseconds: 1_000)
        let cluster = try addCluster(region, isPracticeCopy: isPracticeCopy)
        cluster.elect()
        return cluster
    }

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
            if let unattendedRegion {
                cluster.resumedRegions.insert(unattendedRegion)
                try await handler.resume(region: unattendedRegion)
                return
            }
            let plan = try await handler.resumer.resumePlan(takingNewer: takesNewer)
            cluster.resumedRegions.formUnion(plan.regions.map(\.region))
            for region in plan.regions {
                scheduler.log(
                    "\(cluster.name) takes from \(region.region), \(region.state): \(region.taken.map(\.text))")
                ledger.recordPlan(
                    region.lost + region.taken.filter { $0.change == .replaced }, in: cluster, with: region.region)
            }
            try await handler.resumer.resume(takingNewer: takesNewer, plan: plan.id)
        }
    }
}
