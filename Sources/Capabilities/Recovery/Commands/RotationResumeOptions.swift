internal import ArgumentParser
internal import CommandLine
internal import Operator
internal import Rotation
internal import State

/// The options with which `conclave rotation resume` and `conclave operator resume` resume rotations.
struct RotationResumeOptions: ParsableArguments {
    /// How long to wait for login checks while no runner works on them.
    private static let idleTimeout = Swift.Duration.seconds(20)

    @Flag(
        help:
            "Do not wait for the login checks, nor fail for a standby that does not answer. 'conclave status' shows the results."
    )
    var noWait = false
    @Flag(help: "Stop waiting for a standby region that does not answer. Make sure that it has not taken over.")
    var withoutStandby = false
    @Flag(help: "Resume with this region's functions, even if they differ from the former primary's.")
    var useOwnFunctions = false

    /// Resumes rotations, and waits for the login checks. In text, it prints before the wait what is known by then.
    func resume(on node: LocalNodeOptions) async throws -> RotationResumeReport {
        let resumed = try node.send(
            ResumeRotationsRequest(
                withoutStandby: withoutStandby ? true : nil, useOwnFunctions: useOwnFunctions ? true : nil))
        var output = RotationResumeReport()
        if resumed.deletedAt != nil {
            output.overdue = resumed.overdue
            output.deletedAt = resumed.deletedAt
        }
        output.takenOverCount = resumed.takenOverCount
        output.dormant = resumed.dormant
        output.functions = resumed.functions
        output.pausedRegions = resumed.pausedRegions ?? []
        if withoutStandby {
            output.skippedRegions = resumed.unconfirmedRegions
        } else {
            output.awaitedRegions = resumed.unconfirmedRegions
        }
        if node.format == .text {
            FileHandles.print(Self.resumedText(output) + Self.dormancyText(output))
            for region in output.skippedRegions ?? [] {
                FileHandles.print("Rotations no longer wait for the standby region \(region).\n")
            }
        }
        output.loginCheckCount = resumed.loginCheckCount
        if resumed.loginCheckCount > 0 {
            if !noWait { try await waitForChecks(total: resumed.loginCheckCount, on: node) }
            output.loginProblems = try node.send(ListLoginProblemsRequest())
        }
        return output
    }

    /// Returns when no check is pending, or when no runner has worked on one for ``idleTimeout``.
    private func waitForChecks(total: Int, on node: LocalNodeOptions) async throws {
        let line = ProgressLine("Checking logins")
        defer { line.end() }
        var fewestPending = Int.max
        var lastActivity = ContinuousClock.now
        while .now - lastActivity < Self.idleTimeout {
            let progress = try node.send(LoginCheckProgressRequest())
            guard progress.pendingCount > 0 else { return }
            if progress.isRunning || progress.pendingCount < fewestPending { lastActivity = .now }
            fewestPending = min(fewestPending, progress.pendingCount)
            line.update("Checking logins", done: max(0, total - progress.pendingCount), of: total)
            try await Task.sleep(for: .milliseconds(250))
        }
    }

    private static func resumedText(_ output: RotationResumeReport) -> String {
        guard let overdue = output.overdue, let deletionTime = output.deletedAt else {
            return "Rotations are resumed.\n"
        }
        return """
            Rotations are resumed. These are overdue for deletion, and will be deleted at \(deletionTime):
            \(TextTable.text(["KIND", "ARN"], overdue.map { [$0.kind.rawValue, $0.arn] }))\
            To keep one, use RestoreSecret for a secret, CancelKeyDeletion for a key, or PutParameter with other policies for a parameter.

            """
    }

    private static func dormancyText(_ output: RotationResumeReport) -> String {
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
}

/// The output of `conclave rotation resume --format json`.
struct RotationResumeReport: Encodable {
    private enum CodingKeys: CodingKey {
        case done, overdue, deletedAt, loginProblems, takenOverCount, functions, dormant, awaitedRegions, skippedRegions
    }

    let done = true
    var overdue: [OverdueDeletion]?
    var deletedAt: String?
    var loginCheckCount = 0
    var loginProblems: [LoginChecks.Problem]?
    var takenOverCount: Int?
    var functions: [DormancyReport.Function]?
    var dormant: [DormancyReport.Problem]?
    var awaitedRegions: [String]?
    var skippedRegions: [String]?
    var pausedRegions: [String] = []

    var loginText: String {
        guard let problems = loginProblems else { return "" }
        let refusedCount = problems.count { $0.status == .refused }
        let summary =
            "Logins to check: \(loginCheckCount). Refused: \(refusedCount). Unchecked: \(problems.count - refusedCount).\n"
        guard !problems.isEmpty else { return summary }
        return summary
            + TextTable.text(
                ["LOGIN", "SECRET", "CAUSE"], problems.map { [$0.status.rawValue, $0.arn, $0.detail] })
    }

    /// Says which rotations do not run yet. That is a failure, unless the operator has chosen not to wait for them, or
    /// they wait only for the resume of a paused region.
    func remainder(noWait: Bool) -> ResumeRemainder {
        var remainder = ResumeRemainder()
        if let regions = awaitedRegions {
            remainder.add(
                "secrets with a standby in \(regions.joined(separator: ", ")) are not rotated until it confirms that it has not taken over; "
                    + "restore the link, or pass --without-standby if you know that it has not",
                isFailure: !noWait && !regions.allSatisfy(pausedRegions.contains))
        }
        if dormant?.isEmpty == false {
            remainder.add(
                "some rotations are still dormant; fix each cause, and run 'conclave rotation resume' again",
                isFailure: true)
        } else if let loginProblems, !loginProblems.isEmpty {
            remainder.add(
                "not every login is known to work; 'conclave status' shows the fix for each", isFailure: !noWait)
        }
        return remainder
    }
}
