/// What a successful step has done.
struct StepResult {
    /// For people. The runner decides on the other properties.
    let summary: String
    /// The login that the step has used; for `setSecret`, before it set the password.
    let workingLogin: LoginLabel
    let notes: [String]
    /// For a personal login: why sessions may outlast the rotation, and the remedy.
    var remainingSessionsReason: String?
    /// Whether the step has looked for sessions after the new password was set, and has proven that none is left.
    var provesNoSessions = false

    init(_ summary: String, loggedInWith workingLogin: LoginLabel, warnings: Warnings = []) {
        self.summary = summary
        self.workingLogin = workingLogin
        notes = warnings.map(Failure.oneLine)
    }
}

/// What the program writes to standard output.
struct Response: Encodable {
    /// Has the members of the runner's `StepReport`, whose module this program does not link.
    struct Report: Encodable {
        enum CodingKeys: String, CodingKey {
            case failedStage = "FailedStage"
            case refusal = "Refusal"
            case workingLogins = "WorkingLogins"
            case notes = "Notes"
        }

        var failedStage: String?
        var refusal: String?
        var workingLogins: [String]?
        var notes: [String]?
    }

    let message: String
    let report: Report
    /// `WrongPassword` if another password might work, or `NoSessionsLeft`.
    let code: String?
    var remainingSessions: String?

    init(_ result: StepResult) {
        message = result.summary + result.notes.map { " Note: \($0)." }.joined()
        report = Report(workingLogins: [result.workingLogin.reportName], notes: result.notes)
        code = result.provesNoSessions ? "NoSessionsLeft" : nil
        remainingSessions = result.remainingSessionsReason
    }

    init(_ failure: Failure) {
        message = failure.description
        report = Report(failedStage: failure.stage.reportName, refusal: failure.refusal?.reportName)
        code = failure.isWrongPassword ? "WrongPassword" : nil
    }
}
