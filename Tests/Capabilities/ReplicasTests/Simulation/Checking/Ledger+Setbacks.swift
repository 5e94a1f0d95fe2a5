import Operator

@testable import Replicas
@testable import State

/// The rules for a cluster that continues from a survivor or from older disks. One that overlooks a newer region breaks
/// the rules against losses.
extension Ledger {
    struct Setback {
        /// Whether the cluster may lack a change that a region has.
        var mayLackChanges: Bool
        /// The regions that a recovery has yet to compare.
        var uncomparedRegions: Set<String> = []
        var revertedAt: Int64?
    }

    func recordSetback(of cluster: SimulatedCluster) throws {
        guard let snapshot = cluster.origin.snapshot,
            let former = network.clusters.first(where: { $0.name == snapshot.source })
        else { return }
        var setback = Setback(mayLackChanges: former.view != snapshot.view || !forkedItems.isEmpty)
        switch cluster.origin {
        case .founding, .restore: return
        case .olderDisks: break
        case .survivor(_, let uncertainCount):
            // A replica that a client has requested looks the same before its arrival and after its deletion.
            let hasUnconfirmedReplica = snapshot.view.items.values.flatMap(\.replicas).contains {
                $0.status != .inSync && !$0.isRuleReplica
            }
            if uncertainCount > 0 || hasUnconfirmedReplica { setback.mayLackChanges = true }
            // A restore or a revert has paused the regions already, until the operator's resume.
            if snapshot.lineage.resumedRegions == nil, try cluster.store.timeline().isActive {
                setback.uncomparedRegions = Set(RegionWorld.regions).subtracting([cluster.region])
            }
        }
        setbacks[cluster.name] = setback
        // The lost history may have taken items over, whose replicas now have no primary.
        recordFork(of: former)
    }

    /// Checks that a revert has a cause, and requires the operator's resume from now on.
    func checkRevert(of cluster: SimulatedCluster) throws {
        let timeline = try cluster.store.timeline().id
        guard timeline != cluster.timelines.last else { return }
        let region = try cluster.store.revert()?.region ?? ""
        let losses = try cluster.store.comparisons.differences(from: region, for: .resume, answering: 0) ?? []
        network.scheduler.log("\(cluster.name) is reverted by \(region): \(losses.map { "\($0.text) \($0.effects)" })")
        if case .survivor = cluster.origin { coverage.insert("revertedSurvivor") }
        if case .olderDisks = cluster.origin { coverage.insert("revertedDisks") }
        // A region that has lost a replica itself seems to have deleted it.
        let hasRegionGoneBack = network.clusters.contains { $0.region == region && !$0.isFounding }
        if setbacks[cluster.name].map({ $0.mayLackChanges || hasRegionGoneBack }) != true {
            report(.revert, "\(cluster.name) reports a revert that did not happen")
        }
        cluster.timelines.append(timeline)
        cluster.lineage.resumedRegions = []
        setbacks[cluster.name]?.uncomparedRegions = []
        setbacks[cluster.name]?.revertedAt = network.scheduler.milliseconds
    }

    /// A cluster may deliver to one region until another shows its revert, and such a request may arrive late.
    func mayHaveSentBeforeRevert(_ cluster: SimulatedCluster) -> Bool {
        guard let time = setbacks[cluster.name]?.revertedAt else { return false }
        return network.scheduler.milliseconds - time < SimulatedNetwork.delayMillisecondsMax + 100
    }

    /// Whether the finding is a primary region's report of a replica whose removal `cluster` has lost.
    func isOrphanReport(_ finding: Finding, of item: Item, in cluster: SimulatedCluster) -> Bool {
        setbacks[cluster.name] != nil && finding.code == "region-replica-orphaned"
            && finding.subject.contains(":\(cluster.region):") && finding.subject.contains(item.name)
    }

    /// Checks that a recovered cluster lists each region until that has been asked.
    func checkUncomparedRegions(of cluster: SimulatedCluster) throws {
        guard let expected = setbacks[cluster.name]?.uncomparedRegions, !expected.isEmpty else { return }
        // A rejected cluster is a copy, whose resume compares all regions.
        guard try cluster.store.timeline().isActive else {
            setbacks[cluster.name]?.uncomparedRegions = []
            return
        }
        let listed = Set(try cluster.store.recovery.regionsUncomparedSinceRecovery())
        for region in expected.subtracting(listed).subtracting(network.comparedRegions[cluster.name] ?? []).sorted() {
            report(.recovery, "\(cluster.name) counts \(region) as compared, which it has never reached")
        }
        if listed.count == 1, network.cuts.contains(listed.union([cluster.region])) { coverage.insert("silentRegion") }
        if listed.isEmpty { coverage.insert("losslessRecovery") }
        setbacks[cluster.name]?.uncomparedRegions = listed
    }
}
