internal import API
internal import CommandLine
internal import Crypto
internal import Logging
package import NIOCore
internal import Operator
package import RegionLinks
internal import Replicas
internal import Standby
internal import State

/// Makes a restored cluster the successor, and resumes its regions. Every step is safe to repeat after an interruption.
package struct RegionResumer: Sendable {
    /// How long a command waits for a region from which nothing arrives. The leader keeps trying.
    private static let resumeStallTimeout = Duration.seconds(20)
    private static let takeoverCheckTimeout = Duration.seconds(5)

    let localCluster: LocalClusterContext
    private let group: any EventLoopGroup

    package init(_ localCluster: LocalClusterContext, group: any EventLoopGroup) {
        self.localCluster = localCluster
        self.group = group
    }

    init(on node: NodeContext) throws {
        let listener = try node.services().state.component(RegionListener.self)
        guard let localCluster = listener.context else { throw CommandFailure.notServingYet }
        self.init(localCluster, group: listener.group)
    }

    package func resumePlan(takingNewer: Bool = true) async throws -> ResumePlan {
        var plan = try await resumePlan(for: try await heldRegions(), takingNewer ? .takeNewer : .keepRestored)
        plan.clockJump = try ClockJumpPlan(of: localCluster.store, at: localCluster.clock())
        return plan
    }

    /// - Parameter approvedID: The ID of the plan that the operator approved; nil accepts the current plan.
    /// - Returns: The plan that was executed.
    @discardableResult
    package func resume(takingNewer: Bool = true, plan approvedID: String? = nil) async throws -> ResumePlan {
        try await resume(resumePlan(takingNewer: takingNewer), takingNewer: takingNewer, approvedID: approvedID)
    }

    func resume(_ plan: ResumePlan, takingNewer: Bool, approvedID: String?) async throws -> ResumePlan {
        guard approvedID == nil || approvedID == plan.id else {
            throw CommandFailure(
                "the plan has changed meanwhile, and nothing was done; run the command again to read it")
        }
        return try await execute(plan, takingNewer ? .takeNewer : .keepRestored)
    }

    /// Resumes one region that a restore has paused, without a question, and only if that loses nothing.
    ///
    /// - Returns: The plan that was executed; nil if no restore has paused the region.
    @discardableResult
    package func resume(region: String) async throws -> ResumePlan? {
        guard try await heldRegions().contains(region) else { return nil }
        try requireAcceptedRevert()
        let plan = try await resumePlan(for: [region], .leaveOrphans)
        if let lost = plan.regions.first?.lost, let example = lost.first {
            throw CommandFailure(
                "nothing was changed, because region \(region) would lose changes that this restored "
                    + "cluster lacks (\(lost.count), such as \(example.text)); if the original is gone for good, "
                    + "'conclave operator resume' lists them, and offers to take them")
        }
        return try await execute(plan, .leaveOrphans)
    }

    /// Withdraws an approval under which the leader would resume a paused region.
    ///
    /// - Returns: Whether there was one.
    package func withdrawApproval(of region: String) async throws -> Bool {
        guard try localCluster.store.recovery.resumeHold(of: region)?.isApproved == true else { return false }
        try await propose(.hold(region: region, .awaitingOperator(problem: nil)))
        return true
    }

    /// Keeps the commands that show no plan from resuming a reverted cluster.
    func requireAcceptedRevert() throws {
        guard try localCluster.store.revert()?.isAccepted == false else { return }
        throw CommandFailure(
            "nothing was changed, because this cluster has started from older disks or a lagging node; run "
                + "'conclave operator resume', which lists what it lacks")
    }

    /// Records the operator's word that the original is gone. Resumes nothing.
    ///
    /// - Throws: ``CommandFailure`` if a region refuses the succession.
    func declareSuccession(overrulesRecovery: Bool = false) async throws {
        let store = localCluster.store
        let regions = try await heldRegions()
        let isActive = try store.timeline().isActive
        guard try !isActive || !regions.isEmpty || !store.permissions().rotate.isAllowed else { return }
        // Stores the holds first, since only a cluster that is not the successor yet implies them.
        if !isActive {
            for region in regions { try await propose(.hold(region: region, .awaitingOperator(problem: nil))) }
        }
        try await localCluster.declareSuccession(on: group, overrulesRecovery: overrulesRecovery)
    }

    private func heldRegions() async throws -> [String] {
        let store = localCluster.store
        try await localCluster.handle.catchUp()
        return try store.replicas.regions().map(\.region.name).filter { try store.recovery.resumeHold(of: $0) != nil }
    }

    private func resumePlan(for regions: [String], _ policy: ResumeHold.Policy) async throws -> ResumePlan {
        let store = localCluster.store
        var plan = ResumePlan(
            isCopy: try !store.timeline().isActive, regions: [],
            resumesRotations: try !store.permissions().rotate.isAllowed)
        plan.rejectedBy = try store.timeline().rejectedBy
        for region in regions {
            guard let differences = try await localCluster.compare(with: region, for: .resume) else {
                plan.regions.append(.init(region: region, state: .unreachable))
                continue
            }
            let changes = try await localCluster.runtime.runBlocking {
                try ResumeChanges(differences, with: region, policy, in: store)
            }
            plan.regions.append(
                .init(region: region, state: .compared, taken: changes.taken, lost: changes.lost, notes: changes.notes))
        }
        for index in plan.regions.indices { try await addChangesLostByPrimary(to: &plan.regions[index]) }
        return plan
    }

    /// If this cluster follows the region, lists what that has lost in a restore of its own, and will overwrite here.
    private func addChangesLostByPrimary(to region: inout ResumePlan.PausedRegion) async throws {
        let (store, name) = (localCluster.store, region.region)
        guard try await localCluster.runtime.runBlocking({ try store.replicas.follows(name) }) else { return }
        guard region.state == .compared, let timeline = try await localCluster.currentTimeline(of: name, on: group)
        else {
            region.isPrimaryUnchecked = true
            return
        }
        let arns = try await localCluster.runtime.runBlocking {
            try store.replicas.changesReceived(from: name, outside: timeline)
        }
        if !arns.isEmpty { region.newerHere = arns }
    }

    private func execute(_ plan: ResumePlan, _ policy: ResumeHold.Policy) async throws -> ResumePlan {
        let store = localCluster.store
        try await declareSuccession(overrulesRecovery: plan.overrulesRecovery == true)
        var result = plan
        result.heldRegions = []
        // Resumes one region at a time, so that each comparison sees what was taken from the previous regions.
        for (index, region) in plan.regions.enumerated() {
            try await approve(region, policy)
            if region.state == .compared { try await waitUntilResumed(region.region) }
            guard let hold = try store.recovery.resumeHold(of: region.region) else { continue }
            result.heldRegions?.append(region.region)
            guard case .awaitingOperator(let problem) = hold else { continue }
            result.regions[index].problem = problem ?? "It was paused again, or has refused the succession."
        }
        return result
    }

    private func approve(_ region: ResumePlan.PausedRegion, _ policy: ResumeHold.Policy) async throws {
        // Nothing is taken from a region whose changes the operator has not seen.
        let isUnseen = region.state == .unreachable && policy == .takeNewer
        let hold = ResumeHold.approved(isUnseen ? .keepRestored : policy, losses: region.lost.digest)
        try await propose(.hold(region: region.region, hold))
        // Logs the losses, since nobody reads the plan of an unattended resume, such as the Helm chart's.
        for loss in region.lost {
            localCluster.logger.notice(
                "a resume does not take a region's change",
                metadata: ["region": "\(region.region)", "change": "\(loss.text)"])
        }
        for arn in region.newerHere ?? [] {
            localCluster.logger.notice(
                "a resume lets a restored region overwrite changes that it may lack",
                metadata: ["region": "\(region.region)", "arn": "\(arn)"])
        }
    }

    /// Returns when the leader has carried out the region's approval, or makes no progress.
    private func waitUntilResumed(_ region: String) async throws {
        let store = localCluster.store
        let runtime = localCluster.runtime
        var recoveredCount = 0
        while try await !localCluster.wait(
            for: Self.resumeStallTimeout, until: { try store.recovery.resumeHold(of: region)?.isApproved != true })
        {
            let count = try await runtime.runBlocking { try store.recovery.recoveredItemCount() }
            guard count > recoveredCount else { return }
            recoveredCount = count
        }
    }

    /// Gives resumed standbys the time to confirm that they have not taken over, for which rotations wait.
    func waitForTakeoverChecks(after plan: ResumePlan) async throws {
        let regions = plan.regions.map(\.region).filter { plan.heldRegions?.contains($0) != true }
        _ = try await localCluster.wait(for: Self.takeoverCheckTimeout) {
            try regions.map { try localCluster.store.standby.takeoverCheck(with: $0) }.allSatisfy {
                $0.confirmedIndex >= $0.requestedIndex
            }
        }
    }

    private func propose(_ command: ResumeCommand) async throws {
        guard case .failed(let failure) = try await localCluster.handle.proposeAndWait(Command(command)) else { return }
        throw CommandFailure("the region stays paused: \(failure)")
    }
}
