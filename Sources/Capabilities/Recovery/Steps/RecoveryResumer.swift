internal import CommandLine
internal import Raft
internal import RegionLinks
internal import State

/// The steps that a resume adds after `conclave cluster recover` or a salvage (regions.md R34, R35).
struct RecoveryResumer {
    private static let checkTimeout = Duration.seconds(15)

    private let handle: StateHandle
    private let record: RecoveryRecord?
    private let returnedMembers: ReturnedMembers?
    private let isGivenUp: Bool

    /// Waits for the first comparison with the backup, which may make the cluster a reverted one.
    init(_ localCluster: LocalClusterContext, check: RecoveryCheck) async throws {
        let store = localCluster.store
        handle = localCluster.handle
        try await handle.catchUp()
        _ = try await localCluster.wait(for: Self.checkTimeout) {
            try check.problem != nil || store.recoveryRecord()?.isBackupUncompared != true
        }
        record = try store.recoveryRecord()
        returnedMembers = try store.returnedMembers()
        isGivenUp = try localCluster.isGivenUp()
    }

    /// - Parameter offersDecisions: False for an unattended job, whose plan nobody reads.
    func extend(_ plan: inout ResumePlan, takesNewer: Bool, offersDecisions: Bool) {
        if record?.isSalvage == true, takesNewer, plan.regions.contains(where: { !$0.lost.isEmpty }) {
            plan.isSalvageBehindRegion = true
        }
        if record?.hasFoundLoss == true { plan.isRecovered = true }
        if record?.isBackupUncompared == true { plan.hasUncomparedBackup = true }
        guard offersDecisions else { return }
        if isGivenUp { plan.overrulesRecovery = true }
        plan.formerMembers = returnedMembers.map { ResumePlan.FormerMembers($0) }
        // While there is other work, the operator may have come for that, and the check goes on.
        if plan.hasUncomparedBackup == true, !plan.hasChanges { plan.givesUpBackup = true }
    }

    func finish(_ plan: ResumePlan) async throws {
        if plan.givesUpBackup == true { try await handle.proposeAndWait(.recovery(.giveUpBackup)).throwIfRefused() }
        guard plan.formerMembers != nil, let returnedMembers else { return }
        let outcome = try await handle.proposeAndWait(Command(ReturnedMembersCommand.acknowledge(returnedMembers)))
        guard outcome != .failed(.expired) else {
            throw CommandFailure(
                "the former members' return is not confirmed, because they have reported more since the plan; "
                    + "run 'conclave operator resume' for a new plan")
        }
        try outcome.throwIfRefused()
    }
}

extension ResumePlan {
    /// The nodes that a recovery gave up, and that have returned.
    struct FormerMembers: Codable, Sendable {
        let nodes: [UInt64]
        let isMajority: Bool
        /// What has happened, and the steps that precede the resume.
        let rescue: String

        fileprivate init(_ members: ReturnedMembers) {
            nodes = members.nodes.map(\.raw)
            isMajority = members.isMajority
            rescue = members.text + " " + members.rescueText
        }
    }
}
