internal import CommandLine
internal import ClusterIdentity
package import Crypto
package import Encodings
internal import Logging
package import NIOCore
internal import ParameterStore
package import Recovery
package import RegionLinks
package import Replicas
internal import Requests
package import State

/// Runs the operator's `conclave region` commands. Works on any node. Thread-safe.
package struct RegionHandler: Sendable {
    /// The status of a paired region, as seen from this node.
    package struct PairedRegionStatus: Sendable {
        package var record: RegionRecord
        package var lag: RegionLag
        /// Why the region cannot be reached, worded to follow its name in a sentence. Nil if it responds, or if it
        /// dials this cluster and cannot be probed.
        package var problem: String?
        /// Whether the region has taken over from this one, and this one has not rejoined yet.
        package var needsRejoin: Bool
    }

    private static let promotionBatchSize = 256
    /// How long to wait for the first greeting of a region that cannot be dialled.
    private static let greetingTimeout = Duration.seconds(5)

    let localCluster: LocalClusterContext
    let group: any EventLoopGroup

    package var resumer: RegionResumer { RegionResumer(localCluster, group: group) }

    package init(_ localCluster: LocalClusterContext, group: any EventLoopGroup) {
        self.localCluster = localCluster
        self.group = group
    }

    /// Creates a token with which one other cluster can be paired before `expiresAt`.
    package func createToken(expiresAt: Timestamp) async throws -> RegionToken {
        guard let cluster = try localCluster.store.clusterRecord() else { throw CommandFailure.notCaughtUp }
        let token = RegionToken.make(ca: try Certificate(pem: cluster.authorityPEM))
        try requireSuccess(
            try await localCluster.proposeAndWait(.createToken(key: token.key, expiresAt: expiresAt)),
            "the token cannot be made")
        return token
    }

    /// Pairs this cluster with that of `region`.
    ///
    /// - Parameters:
    ///   - endpoints: Peer addresses of the remote region's nodes.
    ///   - ownEndpoints: Where that region can dial this cluster. Nil for the peer addresses; empty if it cannot.
    ///   - token: `RegionToken.key`, and the CA hash from the token.
    ///   - replacesCluster: The operator's consent to replace a lost cluster of that region.
    package func add(
        _ region: String, endpoints: [NodeAddress], ownEndpoints: [NodeAddress]?,
        token: (key: Digest, authority: Digest), replacesCluster: Bool? = nil
    ) async throws {
        guard var localInfo = try localCluster.regionInfo() else { throw CommandFailure.notCaughtUp }
        try validateNameToPair(region)
        guard max(endpoints.count, ownEndpoints?.count ?? 0) <= StateLimits.regionEndpointsMax else {
            throw CommandFailure(
                "a region has \(StateLimits.regionEndpointsMax) addresses at most; some of its nodes will do")
        }
        if let ownEndpoints { localInfo.endpoints = ownEndpoints }
        let pairing = PairingClient(
            region: region, tokenKey: token.key, caDigest: token.authority, localRegion: localInfo, group: group)
        var remote = try await pairing.pair(endpoints)
        remote.endpoints = remote.endpoints.merged(with: endpoints)
        var dialled = remote
        dialled.endpoints = endpoints
        let probe = IncumbentProbe(localCluster: localCluster, record: .unpaired(dialled), group: group)
        guard try await !probe.findsLevelTooLow() else {
            throw CommandFailure(
                "nothing is paired here: region '\(region)' \(RegionLinkFailure.levelTooLow); there, run "
                    + "'conclave region remove' for this region and upgrade, then pair again with a new token"
            )
        }
        let configuredEndpoints = ConfiguredEndpoints(remote: endpoints, local: ownEndpoints)
        var outcome = try await localCluster.proposeAndWait(
            .pair(remote, token: nil, configuredEndpoints: configuredEndpoints))
        if outcome == .failed(.region(.regionTaken(region))) {
            outcome = try await replaceCluster(with: remote, configuredEndpoints, consent: replacesCluster) ?? outcome
        }
        try requireSuccess(outcome, "the other cluster knows this one now, but not the other way round")
        localCluster.logger.notice(
            "paired with a region", metadata: ["region": "\(region)", "cluster": "\(remote.clusterID)"])
    }

    /// Gets a greeting from a region that has just been paired or upgraded, since rules of `apply` read its stored level.
    func refreshLevel(of region: Region) async throws {
        let store = localCluster.store
        guard try !store.replicas.isUpgraded(region: region.name) else { return }
        let dialer = RegionDialer(localCluster: localCluster, region: region, group: group)
        if region.endpoints.isEmpty {
            _ = try await localCluster.wait(for: Self.greetingTimeout) {
                try store.replicas.isUpgraded(region: region.name)
            }
        } else if let greeting = try? await dialer.connect().greeting {
            try await localCluster.updateLevel(greeting.level, ofRegion: region.name)
        }
    }

    package func setPaused(_ isPaused: Bool, _ region: String) async throws {
        try validateName(region)
        try requireSuccess(
            try await localCluster.proposeAndWait(.setPaused(isPaused, region: region)),
            "region '\(region)' stays as it is")
    }

    /// Pauses a region, and withdraws an approval under which the leader would resume it.
    func pause(region: String) async throws {
        try await setPaused(true, region)
        // Pauses again, since the leader may have resumed the region between the two entries.
        if try await resumer.withdrawApproval(of: region) { try await setPaused(true, region) }
    }

    /// - Returns: The plan that was executed; nil if no restore had paused the region.
    @discardableResult
    package func resume(region: String) async throws -> ResumePlan? {
        if let plan = try await resumer.resume(region: region) { return plan }
        try await setPaused(false, region)
        return nil
    }

    /// Throws the error of ``remove(_:)`` for a region that is not paired.
    func checkRemovable(_ region: String) throws {
        try validateName(region)
        guard try localCluster.store.replicas.region(region) == nil else { return }
        try requireSuccess(.failed(.region(.regionNotFound(region))), "region '\(region)' is not removed")
    }

    /// - Returns: The pending changes that the region will never receive.
    @discardableResult
    package func remove(_ region: String) async throws -> RegionLag {
        try validateName(region)
        try await localCluster.handle.catchUp()
        let lag = try RegionLag(of: region, in: localCluster.store, at: localCluster.clock())
        try requireSuccess(
            try await localCluster.proposeAndWait(.removeRegion(region: region)), "region '\(region)' is not removed")
        return lag
    }

    /// Returns the status of every paired region, probing those that can be dialled.
    package func list() async throws -> [PairedRegionStatus] {
        try await localCluster.handle.catchUp()
        return try await withThrowingTaskGroup { group in
            for record in try localCluster.store.replicas.regions() { group.addTask { try await status(record) } }
            return try await group.reduce(into: []) { $0.append($1) }.sorted {
                $0.record.region.name < $1.record.region.name
            }
        }
    }

    private func status(_ record: RegionRecord) async throws -> PairedRegionStatus {
        var problem: String?
        if !record.region.endpoints.isEmpty {
            do {
                _ = try await RegionDialer(localCluster: localCluster, region: record.region, group: group).connect()
            } catch {
                problem = RegionSessionFailure(error).description
            }
        }
        let lag = try RegionLag(of: record.region.name, in: localCluster.store, at: localCluster.clock())
        return PairedRegionStatus(
            record: record, lag: lag, problem: problem,
            needsRejoin: try localCluster.store.replicas.takenOverCountByRegion()[record.region.name] != nil)
    }

    // MARK: Failover

    /// - Throws: ``CommandFailure`` if this region must rejoin `region` instead.
    package func promotionPlan(from region: String) async throws -> PromotionPlan {
        var plan = try await uncheckedPromotionPlan(from: region)
        try await refusePromotionBeforeRejoin(plan, from: region)
        if plan.mayBeFollowed { plan.differences = await differencesOfFollower(region) }
        return plan
    }

    func uncheckedPromotionPlan(from region: String) async throws -> PromotionPlan {
        try validateName(region)
        try await localCluster.handle.catchUp()
        var plan = try localCluster.store.replicas.promotionPlan(from: region)
        // Replicas remain after a pairing is removed, so an unknown region is an error only if it has no replicas here.
        if !plan.hasResources, try localCluster.store.replicas.region(region) == nil {
            try requireSuccess(.failed(.region(.regionNotFound(region))), "there is nothing to take over")
        }
        let now = localCluster.clock()
        plan.expiredParameters = try plan.parameters.filter {
            try localCluster.store.parameters.expiration(of: $0).map { $0 <= now } ?? false
        }.map { $0.arn(in: localCluster.store.scope) }
        return plan
    }

    /// Takes over the secrets and parameters whose primary is in `region`, and the accounts if it is their home. Safe
    /// to repeat after an interruption.
    ///
    /// - Parameter approvedID: The ID of the plan that the operator approved; nil accepts the current plan.
    /// - Returns: The plan that was executed.
    package func promote(from region: String, plan approvedID: String? = nil) async throws -> PromotionPlan {
        var plan = try await promotionPlan(from: region)
        try checkPlan(plan.digest, is: approvedID)
        if plan.endsSwitchOver {
            let differences = plan.differences
            plan = try await endSwitchOverAndReplan(with: region)
            plan.differences = differences
        }
        let replicas = plan.replicas
        guard plan.hasResources || plan.movesHome else { return plan }
        localCluster.logger.notice(
            "an operator promotes the replicas of a region",
            metadata: [
                "region": "\(region)", "count": "\(replicas.count + plan.parameters.count)",
                "promotion": "\(plan.epoch)",
                "moves_home": "\(plan.movesHome)",
            ])
        if try localCluster.store.replicas.region(region) != nil {
            try requireSuccess(
                try await localCluster.proposeAndWait(.beginPromotion(from: region, number: plan.epoch)),
                "nothing is taken over")
        }
        for start in stride(from: 0, to: replicas.count, by: Self.promotionBatchSize) {
            try await withThrowingTaskGroup { group in
                for (account, secret) in replicas[start..<min(start + Self.promotionBatchSize, replicas.count)] {
                    // Refusals are ignored: they mean that the replica was just deleted or promoted.
                    group.addTask { _ = try await localCluster.propose(.takeOver(secret), in: account) }
                }
                try await group.waitForAll()
            }
        }
        try await takeOver(plan.parameters, from: region)
        return plan
    }

    /// The short plan ID that is shown to operators.
    package static func id(ofPlan digest: Digest) -> String { digest.planID }

    func checkPlan(_ digest: Digest, is approvedID: String?) throws(CommandFailure) {
        guard let approvedID, approvedID != Self.id(ofPlan: digest) else { return }
        throw CommandFailure(
            "the plan is not the one that you agreed to, and nothing was changed; run the command again to read it")
    }

    func validateName(_ region: String) throws(CommandFailure) {
        guard Region.isValidName(region) else {
            throw CommandFailure(
                "invalid region name: use up to 64 lower-case letters, digits and hyphens, like eu-west-1")
        }
    }

    func validateNameToPair(_ region: String) throws(CommandFailure) {
        try validateName(region)
        guard region != localCluster.store.scope.region else {
            throw CommandFailure("'\(region)' is this cluster's own region; give that of the other one")
        }
    }

    /// Throws an error for the operator if the outcome is a failure. The message starts with `consequence`.
    func requireSuccess(_ outcome: Outcome, _ consequence: String) throws(CommandFailure) {
        guard case .failed(let failure) = outcome else { return }
        if case .refusal(let refusal as SwitchOverFailure) = failure {
            throw CommandFailure("\(consequence): \(refusal)")
        }
        let reason: String =
            switch failure.regionFailure {
            case .regionNotFound(localCluster.store.scope.region): ownRegionReason
            case .regionNotFound(let name): "no region '\(name)' is paired; 'conclave region list' shows those that are"
            case .regionTaken(let name):
                "another cluster is paired as '\(name)'; remove that one first: conclave region remove \(name)"
            case .ownRegion: "it is this cluster's own region"
            case .tooManyTokens: "too many tokens are waiting to be used; use them or let them expire"
            case .homeIs(let name):
                "region '\(name)' is home to the accounts; 'conclave region accounts leave' ends that here"
            case .tooManyReplicas: "they are shared with too many regions"
            case nil where failure == .accountNotFound:
                "the home region has sent no such account; 'conclave region accounts show' lists those that it has"
            default: "\(failure)"
            }
        throw CommandFailure("\(consequence): \(reason)")
    }

    var ownRegionReason: String {
        let others = ((try? localCluster.store.replicas.regions()) ?? []).map(\.region.name).joined(separator: " or ")
        return "'\(localCluster.store.scope.region)' is this cluster's own region; "
            + (others.isEmpty ? "no other is paired" : "run this command on a node of \(others)")
    }
}

extension CommandFailure {
    fileprivate static let notCaughtUp = CommandFailure(
        "this node has not caught up with the cluster yet; try again in a moment")
}

extension RegionListener {
    /// Handles operator commands; nil until the node is serving.
    var handler: RegionHandler? { context.map { RegionHandler($0, group: group) } }
}
