internal import CommandLine
internal import Logging
internal import RegionLinks
package import Replicas
internal import Requests
internal import State

/// Runs `conclave region rejoin`.
extension RegionHandler {
    private static let rejoinAttemptsMax = 5
    /// How long a rejoin waits for each announcement of a takeover. Longer than the longest delay between a region's
    /// attempts to reconnect.
    private static let deliveryTimeout = Duration.seconds(8)
    static let copyReason =
        "this cluster is a restored copy or was reverted, and can rejoin only after 'conclave operator resume'"

    /// Lists what `region` took over while this cluster was lost, and what a rejoin would lose.
    package func rejoinPlan(_ region: String, keepingHistory: Bool = true) async throws -> RejoinPlan {
        try validateName(region)
        guard region != localCluster.store.scope.region else {
            throw CommandFailure("there is nothing to rejoin: \(ownRegionReason)")
        }
        try await localCluster.handle.catchUp()
        try await waitForClaims(from: region)
        let store = localCluster.store
        var differences: [Difference]?
        if try store.replicas.takenOverCountByRegion()[region] != nil, try store.replicas.region(region) != nil {
            try await waitForHomeAnnouncement(from: region)
            differences = try await localCluster.compare(with: region, for: .rejoin)
        }
        var plan = try store.replicas.rejoinPlan(region, keepingHistory: keepingHistory)
        if let differences { plan.addComparison(differences) }
        return plan
    }

    /// A returning region fails `/health` when its standby says that it has taken over, seconds before the claims to the
    /// items arrive. A plan made in between would omit them. After the timeout, a finding asks for a second rejoin.
    private func waitForClaims(from region: String) async throws {
        let store = localCluster.store
        guard try store.replicas.deliveryPermission(to: region).isAllowed else { return }
        let deadline = localCluster.runtime.now + Self.deliveryTimeout
        while localCluster.runtime.now < deadline, try store.standby.hasUndeliveredTakeover(by: region) {
            try await localCluster.runtime.sleep(for: .milliseconds(100))
            await localCluster.handle.waitUntilVisibleOrStalled()
        }
    }

    /// A returning region learns of its items' takeover from its own deliveries, but of the accounts' takeover only when
    /// the other region reconnects. A plan made in between would omit the accounts. After the timeout, a finding asks for
    /// a second rejoin if the announcement still arrives.
    private func waitForHomeAnnouncement(from region: String) async throws {
        let deadline = localCluster.runtime.now + Self.deliveryTimeout
        while localCluster.runtime.now < deadline, let home = try localCluster.store.sharedAccounts.home(),
            home.region == localCluster.store.scope.region, home.sharedWithRegions.contains(region)
        {
            try await localCluster.runtime.sleep(for: .milliseconds(100))
            await localCluster.handle.waitUntilVisibleOrStalled()
        }
    }

    /// Makes the secrets and accounts that `region` took over follow that region. Safe to repeat after an interruption.
    ///
    /// - Parameter approvedID: The ID of the plan that the operator approved; nil accepts the current plan.
    /// - Returns: The plan that was executed.
    @discardableResult
    package func rejoin(_ region: String, keepingHistory: Bool = true, plan approvedID: String? = nil) async throws
        -> RejoinPlan
    {
        for _ in 0..<Self.rejoinAttemptsMax {
            let plan = try await rejoinPlan(region, keepingHistory: keepingHistory)
            let store = localCluster.store
            if try store.timeline().role == .copy, try store.replicas.takenOverCountByRegion()[region] == nil {
                throw CommandFailure("nothing was changed: \(Self.copyReason)")
            }
            try checkPlan(plan.digest, is: approvedID)
            let outcome = try await localCluster.proposeAndWait(
                .rejoinEndingSessions(region: region, plan: plan.stateDigest, keepsHistory: plan.keepsHistory))
            if outcome == .failed(.accessChanged) { continue }
            try requireSuccess(outcome, "nothing follows region '\(region)'")
            try await Self.rejoinRemainingResources(plan.resourceNumbers) { numbers in
                let command = StandbyCommand.rejoin(
                    region: region, keepsHistory: plan.keepsHistory, resourceNumbers: numbers)
                try requireSuccess(
                    try await localCluster.handle.proposeAndWait(.standby(command)), "a batch was refused")
            }
            localCluster.logger.notice(
                "an operator set secrets to follow the region that took them over", metadata: ["region": "\(region)"])
            return plan
        }
        throw CommandFailure(
            "region '\(region)' is still taking secrets over, and nothing was changed; try again in a moment")
    }

    /// Gives a rejoined standby a few seconds to send its changes, so that this region usually serves when the command
    /// returns. A finding reports a longer wait.
    func waitForChanges(of region: String) async throws {
        let store = localCluster.store
        guard try store.replicas.deliveryPermission(to: region).isAllowed else { return }
        _ = try await localCluster.wait(for: .seconds(10)) { try !store.permissions().takenOverBy.contains(region) }
    }

    /// Rejoins the resources after the first batch, which the ``RegionCommand`` has handled.
    ///
    /// - Throws: ``CommandFailure`` that says how many have rejoined.
    static func rejoinRemainingResources(_ numbers: [UInt64], rejoinBatch: ([UInt64]) async throws -> Void) async throws
    {
        let batchSize = StateLimits.deliveriesPerBatchMax
        for start in stride(from: batchSize, to: numbers.count, by: batchSize) {
            do {
                try await rejoinBatch(Array(numbers[start...].prefix(batchSize)))
            } catch {
                let count = error as? ProposalFailure == .outcomeUnknown ? "at least \(start)" : "\(start)"
                throw CommandFailure(
                    "\(count) of \(numbers.count) secrets and parameters have rejoined; "
                        + "run the command again for a new plan (\(error))")
            }
        }
    }
}
