@testable import Replicas
@testable import State

/// The ways back to an older state: restores after a total loss, rehearsals beside a living original, recoveries from
/// one survivor, and reverts to older disks.
extension RegionWorld {
    private var practiceCopy: SimulatedCluster? { network.clusters.first { $0.isPracticeCopy && $0.isRunning } }

    func saveSnapshot(of cluster: SimulatedCluster) throws {
        guard !Set(features).isDisjoint(with: [.restores, .practiceCopies, .recoveries, .olderDisks]) else { return }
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
        guard let snapshot = snapshots[region] else { throw SetUpFailure(description: "\(region) has no snapshot") }
        let cluster = try addCluster(region, from: .restore(snapshot), isPracticeCopy: isPracticeCopy)
        cluster.elect()
        return cluster
    }

    /// Continues from a node that lags by nothing, by a few calls, or since the last snapshot.
    func recoverFromSurvivor(of cluster: SimulatedCluster) throws {
        let isUpToDate = scheduler.chance(30)
        if !isUpToDate, snapshots[cluster.region]?.source != cluster.name || scheduler.chance(60) {
            try saveSnapshot(of: cluster)
            for _ in 0..<scheduler.draw(1...8) {
                try callAsClient()
                scheduler.run(milliseconds: scheduler.draw(1...70))
            }
        }
        cluster.stop()
        if isUpToDate { try saveSnapshot(of: cluster) }
        guard let snapshot = snapshots[cluster.region] else { return }
        let uncertainCount = scheduler.chance(25) ? Int(scheduler.draw(1...3)) : 0
        let recovered = try addCluster(cluster.region, from: .survivor(snapshot, uncertainCount: uncertainCount))
        record(isUpToDate ? "upToDateSurvivor" : "laggingSurvivor", "of \(cluster.name) as \(recovered.name)")
        if scheduler.chance(40) { cut(cluster.region, from: otherRegion(than: cluster)) }
        recovered.elect()
    }

    /// Whether the cluster holds the evidence of a revert that another has yet to notice, and so must not lose it.
    func isWitness(_ cluster: SimulatedCluster) throws -> Bool {
        try network.production.contains { other in
            guard case .olderDisks = other.origin, other !== cluster else { return false }
            let received = try cluster.store.comparisons.checkpoint(.received, of: other.region)
            return try other.store.comparisons.isAhead(received, of: cluster.region)
        }
    }

    /// Restarts the cluster from its last snapshot, if both other regions can show that: each must have received a
    /// later checkpoint of the same timeline.
    func revertToOlderDisks(_ cluster: SimulatedCluster) throws {
        guard let snapshot = snapshots[cluster.region], snapshot.source == cluster.name, cluster.timelines.count == 1
        else { return }
        for other in network.production where other !== cluster {
            let received = try other.store.comparisons.checkpoint(.received, of: cluster.region)
            guard [received.timeline] == cluster.timelines, received.number > snapshot.checkpoints[other.region] ?? 0
            else { return }
        }
        cluster.stop()
        let reverted = try addCluster(cluster.region, from: .olderDisks(snapshot))
        record("olderDisks", "of \(cluster.name) as \(reverted.name)")
        reverted.elect()
    }
}
