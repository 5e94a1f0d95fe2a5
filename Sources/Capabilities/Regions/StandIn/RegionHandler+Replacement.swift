internal import CommandLine
internal import Crypto
internal import Encodings
internal import Logging
internal import RegionLinks
internal import Replicas
internal import State

/// Replaces the lost cluster of a region that this one has taken over from (regions.md R39).
extension RegionHandler {
    /// - Parameter authority: The hash of the CA of the cluster to pair with, in hex.
    /// - Returns: An empty plan unless the pairing would replace a cluster.
    /// - Throws: ``CommandFailure`` if the pairing would fail.
    func planAdding(_ name: String, authority: String) async throws -> StandInPlan {
        try validateNameToPair(name)
        try await localCluster.handle.catchUp()
        guard let lost = try localCluster.store.replicas.region(name),
            !lost.region.caCertificates.contains(where: { $0.sha256.hex == authority })
        else { return StandInPlan() }
        do {
            if try await !isReplaceable(lost) {
                try requireSuccess(.failed(.region(.regionTaken(name))), "nothing is paired")
            }
        } catch let failure as CommandFailure {
            // Only the pairing itself can tell a new cluster from the paired one with a new CA.
            throw CommandFailure(
                "the command would fail, unless the paired cluster has only changed its CA: \(failure)")
        }
        return StandInPlan(
            replaces: name,
            notes: [
                "This region keeps serving the clients of \(name), with their present settings.",
                "The new cluster gets every access key, and all secrets and parameters that the lost one shared with this region.",
                "The lost cluster can never rejoin, and changes that only it has are lost. Do not start it again: it would serve old values and revoked keys.",
            ])
    }

    /// Pairs with `remote` in place of the cluster that has its region's name.
    ///
    /// - Returns: Nil if this region does not stand in for that cluster, which the operator must then remove.
    func replaceCluster(with remote: Region, _ endpoints: ConfiguredEndpoints, consent: Bool?) async throws -> Outcome?
    {
        guard let lost = try localCluster.store.replicas.region(remote.name),
            lost.region.clusterID != remote.clusterID, try await isReplaceable(lost)
        else { return nil }
        guard consent == true else {
            throw CommandFailure(
                "another cluster is paired as '\(remote.name)'; to replace it while its clients stay served, "
                    + "run the command again, which shows a plan and asks")
        }
        localCluster.logger.notice(
            "an operator replaces the cluster of a region",
            metadata: [
                "region": "\(remote.name)", "lost": "\(lost.region.clusterID)", "cluster": "\(remote.clusterID)",
            ])
        return try await localCluster.handle.proposeAndWait(
            Command(StandInCommand.replaceCluster(remote, endpoints, lostClusterID: lost.region.clusterID)))
    }

    /// - Returns: False if this region answers no calls for the cluster, or is its primary.
    /// - Throws: ``CommandFailure`` that names the step to take first.
    private func isReplaceable(_ lost: RegionRecord) async throws -> Bool {
        let store = localCluster.store
        let name = lost.region.name
        guard let region = try store.failoverRegions().first(where: { $0.name == name }),
            region.isPromoted || region.isStandby
        else { return false }
        // A cluster without a quorum still has its data, and can be recovered.
        let probe = IncumbentProbe(localCluster: localCluster, record: lost, group: group)
        guard try await !probe.isAnswered(countingAnyNode: true) else {
            throw CommandFailure(
                "another cluster is paired as '\(name)', and still answers; repair it, "
                    + "or to give it up, stop all its nodes and run this command again")
        }
        let promotion = try store.replicas.promotionPlan(from: name)
        let firstStep: String
        if !region.isPromoted || promotion.hasResources || promotion.movesHome || promotion.endsSwitchOver {
            firstStep = "conclave region promote --from \(name)"
        } else if try !store.standby.records(.outgoing).contains(where: { $0.region == name }) {
            firstStep = "conclave region standby add \(name)"
        } else {
            return true
        }
        throw CommandFailure(
            "another cluster is paired as '\(name)'; if it is lost for good, first run '\(firstStep)', "
                + "and then this command again, which replaces it while its clients stay served")
    }
}
