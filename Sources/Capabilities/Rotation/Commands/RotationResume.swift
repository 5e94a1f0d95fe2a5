internal import API
internal import ArgumentParser
internal import AuditRecords
internal import CommandLine
internal import Encodings
internal import Node
internal import Operator
internal import Processes
internal import State

extension RotationCommands {
    /// Resumes rotations for all accounts at once, which is why it is an operator command and not an API call.
    struct Resume: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "resume",
            abstract: "Rotate secrets again after a restore or a promotion.",
            discussion: """
                A restored cluster begins with its rotations paused, because they would change the passwords that the original cluster serves. Run \
                this on the machine of any node, when the restored cluster has taken the place of the original for good. Secrets, \
                parameters and KMS keys that are overdue for deletion are listed, and get seven more days.

                After 'conclave region promote', this activates the copies of the lost region's functions and starts its rotations here.

                Runners then check the login of each rotated database secret, and its rotation waits until the login works. The checks continue \
                if you interrupt the command. Run it again to repeat those that have not succeeded.

                Example:
                  conclave rotation resume --data-dir /var/lib/conclave
                """)
        /// How long to wait for login checks while no runner works on them.
        private static let idleTimeout = Swift.Duration.seconds(20)

        @Flag(help: "Exit with status 1 if a login is refused or not checked.")
        var strict = false
        @Flag(help: "Do not wait for the login checks. 'conclave status' shows their results.")
        var noWait = false
        @Flag(help: "Stop waiting for a standby region that does not answer. Make sure that it has not taken over.")
        var withoutStandby = false
        @Flag(help: "Resume with this region's functions, even if they differ from the former primary's.")
        var useOwnFunctions = false
        @OptionGroup var node: LocalNodeOptions

        /// The output of `--format json`.
        private struct Output: Encodable {
            let done = true
            var overdue: [OverdueDeletion]?
            var deletedAt: String?
            var loginProblems: [LoginChecks.Problem]?
            var takenOverCount: Int?
            var functions: [DormancyReport.Function]?
            var dormant: [DormancyReport.Problem]?
            var awaitedRegions: [String]?
            var skippedRegions: [String]?
        }

        func run() async throws {
            // A node of release 0.9.0 answers without a body.
            let json = try node.sendRequest(
                RotationRequest.resumeRotations(
                    withoutStandby: withoutStandby ? true : nil, useOwnFunctions: useOwnFunctions ? true : nil))
            let resumed = try? JSONText.value(RotationRequest.ResumeResponse.self, from: json)
            var output = Output()
            if let resumed, resumed.deletedAt != nil {
                output.overdue = resumed.overdue
                output.deletedAt = resumed.deletedAt
            }
            output.takenOverCount = resumed?.takenOverCount
            output.dormant = resumed?.dormant
            output.functions = resumed?.functions
            if withoutStandby {
                output.skippedRegions = resumed?.unconfirmedRegions
            } else {
                output.awaitedRegions = resumed?.unconfirmedRegions
            }
            if node.format == .text {
                FileHandles.print(Self.resumedText(output) + Self.dormancyText(output))
                for region in output.skippedRegions ?? [] {
                    FileHandles.print("Rotations no longer wait for the standby region \(region).\n")
                }
            }
            if let count = resumed?.loginCheckCount, count > 0 {
                if !noWait { try await waitForChecks(total: count) }
                let problems = try query([LoginChecks.Problem].self, .loginProblems)
                output.loginProblems = problems
                if node.format == .text { FileHandles.print(Self.loginText(problems, total: count)) }
            }
            if node.format == .json { FileHandles.print(JSONText.line(output)) }
            if let regions = output.awaitedRegions?.joined(separator: ", ") {
                try warn(
                    "secrets with a standby in \(regions) are not rotated until it confirms that it has not taken over; restore the link, or pass --without-standby if you know that it has not"
                )
            }
            if resumed?.loginCheckCount == nil {
                try warn(
                    "no login was checked, because the cluster's upgrade is not finished; run 'conclave rotation check SECRET' for each rotated secret"
                )
            } else if output.dormant?.isEmpty == false {
                try warn("some rotations are still dormant; fix each cause, and run this command again")
            } else if output.loginProblems?.isEmpty == false {
                try warn("not every login is known to work; 'conclave status' shows the fix for each")
            }
        }

        private func warn(_ message: String) throws {
            FileHandles.printToStandardError("Warning: \(message).")
            if strict { throw ExitCode.failure }
        }

        private func query<Value: Decodable>(_ type: Value.Type, _ request: RotationRequest) throws -> Value {
            try JSONText.value(type, from: try node.sendRequest(request))
        }

        /// Returns when no check is pending, or when no runner has worked on one for ``idleTimeout``.
        private func waitForChecks(total: Int) async throws {
            let line = ProgressLine("Checking logins")
            defer { line.end() }
            var fewestPending = Int.max
            var lastActivity = ContinuousClock.now
            while .now - lastActivity < Self.idleTimeout {
                let progress = try query(LoginChecks.Progress.self, .loginCheckProgress)
                guard progress.pendingCount > 0 else { return }
                if progress.isRunning || progress.pendingCount < fewestPending { lastActivity = .now }
                fewestPending = min(fewestPending, progress.pendingCount)
                line.update("Checking logins", done: max(0, total - progress.pendingCount), of: total)
                try await Task.sleep(for: .milliseconds(250))
            }
        }

        private static func resumedText(_ output: Output) -> String {
            guard let overdue = output.overdue, let deletionTime = output.deletedAt else {
                return "Rotations are resumed.\n"
            }
            return """
                Rotations are resumed. These are overdue for deletion, and will be deleted at \(deletionTime):
                \(TextTable.text(["KIND", "ARN"], overdue.map { [$0.kind.rawValue, $0.arn] }))\
                To keep one, use RestoreSecret for a secret, CancelKeyDeletion for a key, or PutParameter with other policies for a parameter.

                """
        }

        private static func dormancyText(_ output: Output) -> String {
            guard let count = output.takenOverCount, let dormant = output.dormant else { return "" }
            var summary = "Rotations taken over from another region: \(count). Still dormant: \(dormant.count).\n"
            if let functions = output.functions, !functions.isEmpty {
                summary += TextTable.text(
                    ["FUNCTION", "ROLE", "HANDLER", "CODE SHA-256"],
                    functions.map { [FunctionKey.name(in: $0.arn), $0.role, $0.handler, $0.codeSha256] })
            }
            guard !dormant.isEmpty else { return summary }
            return summary + TextTable.text(["SECRET", "CAUSE"], dormant.map { [$0.arn, $0.detail] })
        }

        private static func loginText(_ problems: [LoginChecks.Problem], total: Int) -> String {
            let refusedCount = problems.count { $0.status == .refused }
            let summary =
                "Logins to check: \(total). Refused: \(refusedCount). Unchecked: \(problems.count - refusedCount).\n"
            guard !problems.isEmpty else { return summary }
            return summary
                + TextTable.text(
                    ["LOGIN", "SECRET", "CAUSE"], problems.map { [$0.status.rawValue, $0.arn, $0.detail] })
        }
    }
}

/// The requests that `conclave rotation resume` sends to a running node.
enum RotationRequest: AdminRequest {
    /// Nil stands for false, so that a request without options is that of release 0.9.0.
    case resumeRotations(withoutStandby: Bool? = nil, useOwnFunctions: Bool? = nil)
    case loginCheckProgress
    case loginProblems

    struct ResumeResponse: Codable {
        var done = true
        let overdue: [OverdueDeletion]
        /// When the overdue resources will be deleted; nil if nothing is overdue.
        let deletedAt: String?
        /// How many login checks were requested; nil if the cluster's level does not allow them.
        let loginCheckCount: Int?
        /// How many dormant rotations were started. This and the next two are nil if there was none to start.
        let takenOverCount: Int?
        let functions: [DormancyReport.Function]?
        let dormant: [DormancyReport.Problem]?
        /// The standby regions that had not confirmed that they have not taken over; nil if there were none.
        let unconfirmedRegions: [String]?
    }

    static var jsonWrapperKey: String? { nil }
    var timeoutSeconds: Int { 60 }
    var auditFields: AuditFields? {
        guard case .resumeRotations(let withoutStandby, let useOwnFunctions) = self else { return nil }
        return AuditFields(
            .write, RotationAuditAction.resumeRotations,
            ["withoutStandby": withoutStandby?.description, "useOwnFunctions": useOwnFunctions?.description])
    }

    func answer(on node: NodeContext, gate: (any RotationGate)?) async throws -> AdminHandler.Response {
        let store = node.store
        switch self {
        case .resumeRotations(let withoutStandby, let useOwnFunctions):
            return try await resume(
                on: node, gate: gate, withoutStandby: withoutStandby == true, useOwnFunctions: useOwnFunctions == true)
        case .loginCheckProgress:
            return AdminHandler.Response(json: try await runBlocking { try store.loginCheckProgress() })
        case .loginProblems:
            return AdminHandler.Response(json: try await runBlocking { try store.unverifiedLogins().map(\.problem) })
        }
    }

    /// Requests a check of every login while the cluster is paused, and afterwards of those that are still in doubt.
    ///
    /// - Returns: The number of checks; nil if the cluster's level does not allow them.
    private func requestLoginChecks(on node: NodeContext) async throws -> Int? {
        let store = node.store
        guard try store.level() >= .v0_10 else { return nil }
        let secrets = try await runBlocking {
            try store.areRotationsPaused() ? store.secretsWithRotatedLogins() : store.unverifiedLogins().map(\.arn)
        }
        guard await LoginChecks.request(for: secrets, with: node.member.stateHandle) else {
            throw OperatorError(
                "the cluster did not accept every login check; see 'conclave status', and run this command again")
        }
        return secrets.count
    }

    private func resume(on node: NodeContext, gate: (any RotationGate)?, withoutStandby: Bool, useOwnFunctions: Bool)
        async throws -> AdminHandler.Response
    {
        let store = node.store
        let member = node.member
        try await member.catchUp()
        if try store.level() < .v0_10, let hold = try store.postRestoreDeletionHold(at: member.stateHandle.now),
            try !store.deletions(heldBy: hold, limit: 1).isEmpty
        {
            throw OperatorError(
                "what is overdue would be deleted at once, because the upgrade is not finished; finish it first")
        }
        let unconfirmedRegions = try await gate?.unconfirmedRegions() ?? []
        if withoutStandby { try await gate?.open() }
        // Requests the checks before the pause ends, so that no rotation starts ahead of its check.
        var loginCheckCount = try await requestLoginChecks(on: node)
        let report = try await member.stateHandle.resumeDormantRotations(prefersOwnFunctions: useOwnFunctions)
        loginCheckCount? += report?.resumedCount ?? 0
        let outcome = try await member.proposeAndWait(.function(.resumeAllRotations))
        guard outcome == .done else { return AdminHandler.Response(error: "rotations cannot be resumed: \(outcome)") }
        try await member.catchUp()
        let hold = try store.postRestoreDeletionHold(at: member.stateHandle.now)
        let overdue = try await runBlocking { try hold.map { try store.deletions(heldBy: $0) } ?? [] }
        let deletionTime =
            overdue.isEmpty
            ? nil : hold?.endsAt.map { UTCTime(millisecondsSince1970: $0.millisecondsSince1970).text.prefix(19) + "Z" }
        return AdminHandler.Response(
            json: ResumeResponse(
                overdue: overdue, deletedAt: deletionTime.map { String($0) }, loginCheckCount: loginCheckCount,
                takenOverCount: report?.resumedCount, functions: report?.functions, dormant: report?.problems,
                unconfirmedRegions: unconfirmedRegions.isEmpty ? nil : unconfirmedRegions))
    }
}
