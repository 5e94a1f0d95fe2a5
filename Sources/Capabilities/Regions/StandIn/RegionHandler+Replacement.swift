internal import CommandLine
internal import Crypto
internal import Encodings
internal import Logging
internal import Operator
internal import RegionLinks
internal import Replicas
internal import State

/// Replaces the lost cluster of a region that this one has taken over from (regions.md R39).
extension RegionHandler {
    private static let lostClusterProbeTimeout = Duration.seconds(3)

    /// - Parameter authority: The hash of the CA of the cluster to pair with, in hex.
    /// - Returns: An empty plan unless the pairing would replace a cluster.
    func planAdding(_ name: String, authority: String) async throws -> StandInPlan {
        try await localCluster.handle.catchUp()
        // The pairing itself names a missing step, since only it can tell a new cluster from one with a new CA.
        guard let lost = try localCluster.store.replicas.region(name)?.region,
            !lost.caCertificates.contains(where: { $0.sha256.hex == authority }),
            (try? await isReplaceable(lost)) == true
        else { return StandInPlan() }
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
        guard let lost = try localCluster.store.replicas.region(remote.name)?.region,
            lost.clusterID != remote.clusterID, try await isReplaceable(lost)
        else { return nil }
        guard consent == true else {
            throw CommandFailure(
                "another cluster is paired as '\(remote.name)'; to replace it while its clients stay served, "
                    + "run the command with the node's own executable, which shows a plan and asks")
        }
        localCluster.logger.notice(
            "an operator replaces the cluster of a region",
            metadata: ["region": "\(remote.name)", "lost": "\(lost.clusterID)", "cluster": "\(remote.clusterID)"])
        return try await localCluster.handle.proposeAndWait(
            Command(StandInCommand.replaceCluster(remote, endpoints, lostClusterID: lost.clusterID)))
    }

    /// - Returns: False if this region answers no calls for the cluster, or is its primary, or if it still runs.
    /// - Throws: ``CommandFailure`` that names the step to take first.
    private func isReplaceable(_ lost: Region) async throws -> Bool {
        let store = localCluster.store
        let name = lost.name
        guard let region = try store.failoverRegions().first(where: { $0.name == name }),
            region.isPromoted || region.isStandby
        else { return false }
        let dialer = RegionDialer(localCluster: localCluster, region: lost, group: group)
        let answers = await NodeContext.withTimeout(Self.lostClusterProbeTimeout) {
            _ = try await dialer.connect()
            return true
        }
        guard answers != true else { return false }
        let promotion = try store.replicas.promotionPlan(from: name)
        let firstStep: String
        if !region.isPromoted || promotion.hasResources || promotion.movesHome || promotion.endsSwitchOver {
            firstStep = "conclave region promote --from \(name)"
        } else if try !store.standby.records(.outgoing).contains(where: { $0.region == name }) {
            firstStep = "conclave region standby add \(name)"
        } else if try store.level() < .v0_13 {
            firstStep = "conclave cluster upgrade --activate"
        } else {
            return true
        }
        throw CommandFailure(
            "another cluster is paired as '\(name)'; if it is lost for good, first run '\(firstStep)', "
                + "and then this command again, which replaces it while its clients stay served")
    }
}
