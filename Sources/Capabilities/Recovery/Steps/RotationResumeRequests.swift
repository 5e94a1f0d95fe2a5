internal import API
internal import AuditRecords
internal import CommandLine
internal import Encodings
internal import Node
internal import Operator
internal import Processes
internal import Rotation
internal import State

/// Resumes the rotations that a restore or a promotion has paused.
struct ResumeRotationsRequest: AdminRequest {
    /// In both options, nil stands for false.
    let withoutStandby: Bool?
    let useOwnFunctions: Bool?

    struct Report: Codable, Sendable {
        var done = true
        let overdue: [OverdueDeletion]
        /// When the overdue resources will be deleted; nil if nothing is overdue.
        let deletedAt: String?
        /// How many login checks were requested.
        let loginCheckCount: Int
        /// How many dormant rotations were started. This and the next two are nil if there was none to start.
        let takenOverCount: Int?
        let functions: [DormancyReport.Function]?
        let dormant: [DormancyReport.Problem]?
        /// The standby regions that had not confirmed that they have not taken over; nil if there were none.
        let unconfirmedRegions: [String]?
        /// The regions that cannot confirm that before they are resumed themselves. Release 0.13.0 omits it.
        let pausedRegions: [String]?
    }

    static let path = ["resumeRotations"]
    static let impact = AdminImpact.needsConsent
    var auditFields: AuditFields? {
        AuditFields(
            .write, RotationAuditAction.resumeRotations,
            ["withoutStandby": withoutStandby?.description, "useOwnFunctions": useOwnFunctions?.description])
    }

    func answer(on node: NodeContext) async throws -> Report {
        let store = node.store
        let member = node.member
        let gate = try node.services().state.rotationGate
        try await member.catchUp()
        if try !store.permissions().rotate.isAllowed {
            let regions = try RegionResumer(on: node)
            try regions.requireAcceptedRevert()
            try await regions.declareSuccession()
        }
        let unconfirmedRegions = try await gate?.waitForConfirmations() ?? []
        if withoutStandby == true { try await gate?.open() }
        // Requests the checks before the pause ends, so that no rotation starts ahead of its check.
        var loginCheckCount = try await requestLoginChecks(on: node)
        let report = try await member.stateHandle.resumeDormantRotations(prefersOwnFunctions: useOwnFunctions == true)
        loginCheckCount += report?.resumedCount ?? 0
        let outcome = try await member.proposeAndWait(Command(FunctionCommand.resumeAllRotations))
        guard outcome == .done else { throw CommandFailure("rotations cannot be resumed: \(outcome)") }
        try await member.catchUp()
        let hold = try store.deletionHold(at: member.stateHandle.now)
        let overdue = try await runBlocking { try hold.map { try store.deletions(heldBy: $0) } ?? [] }
        let deletionTime =
            overdue.isEmpty
            ? nil : hold?.endsAt.map { UTCTime(millisecondsSince1970: $0.millisecondsSince1970).text.prefix(19) + "Z" }
        return Report(
            overdue: overdue, deletedAt: deletionTime.map { String($0) }, loginCheckCount: loginCheckCount,
            takenOverCount: report?.resumedCount, functions: report?.functions, dormant: report?.problems,
            unconfirmedRegions: unconfirmedRegions.isEmpty ? nil : unconfirmedRegions,
            pausedRegions: try store.pairedClusters().filter(\.isPaused).map(\.name))
    }

    /// Requests a check of every login while the cluster is paused, and afterwards of those that are still in doubt.
    ///
    /// - Returns: The number of checks.
    private func requestLoginChecks(on node: NodeContext) async throws -> Int {
        let store = node.store
        let secrets = try await runBlocking {
            try !store.permissions().rotate.isAllowed
                ? store.rotations.secretsWithRotatedLogins() : store.rotations.unverifiedLogins().map(\.arn)
        }
        guard await LoginChecks.request(for: secrets, with: node.member.stateHandle) else {
            throw CommandFailure(
                "the cluster did not accept every login check; see 'conclave status', and run this command again")
        }
        return secrets.count
    }
}

struct LoginCheckProgressRequest: AdminRequest {
    static let path = ["loginCheckProgress"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? { nil }

    func answer(on node: NodeContext) async throws -> LoginChecks.Progress {
        try await runBlocking { try node.store.rotations.loginCheckProgress() }
    }
}

struct ListLoginProblemsRequest: AdminRequest {
    static let path = ["loginProblems"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? { nil }

    func answer(on node: NodeContext) async throws -> [LoginChecks.Problem] {
        try await runBlocking { try node.store.rotations.unverifiedLogins().map(\.problem) }
    }
}
