internal import AWSClient
internal import CommandLine
internal import Encodings
internal import HTTPClient
internal import JSON
internal import NIOHTTP1
internal import RotationClient
internal import SecretReader

/// Checks a database login before a function first rotates it, so that a wrong setting leaves no failing rotation behind.
struct FirstRotationCheck {
    enum Outcome: Equatable {
        case passed(notes: [String])
        case failed(cause: String, isUnreachable: Bool)
        /// The function rotates no database login, or a personal one that the caller cannot check.
        case notNeeded
        case impossible(reason: String)
        /// Another caller's test or rotation has ended this check.
        case displaced
        /// No runner has answered in time.
        case timedOut
    }

    let secret: SecretMetadata
    let client: APIClient
    /// See ``RotationSetup/functionClient``.
    let functionClient: APIClient

    /// - Parameter plan: Nil unless the function rotates an application's login, whose check is never left out.
    func run(function: String, plan: PlanView?, until deadline: ContinuousClock.Instant) async throws -> Outcome {
        if plan == nil {
            let handler = try await functionClient.configuration(ofFunction: function)?.json?["Handler"]?.text
            guard handler.flatMap(BuiltInFunction.init(handler:))?.isPersonal == true else { return .notNeeded }
        }
        for action in ["conclave:TestRotation", "conclave:DescribeRotation"]
        where try await client.lacksPermission(action, on: secret.arn) {
            return plan == nil ? .notNeeded : .impossible(reason: " without the right \(action).")
        }
        let test: RotationTest
        do {
            test = try await RotationTest(of: secret.arn, function: function, login: plan?.binding, client: client)
        } catch let refusal as ClientFailure where refusal.code != nil && !refusal.isRetryable {
            return plan == nil ? .notNeeded : .impossible(reason: ": \(refusal)")
        }
        let progress = ProgressLine("Checking the login")
        defer { progress.end() }
        guard let status = try await test.wait(until: deadline) else { return .timedOut }
        guard let event = test.lastEvent(in: status) else {
            return .failed(cause: "the check has no result", isUnreachable: false)
        }
        let report = StepReport(event: event)
        if report.failedStage == .displaced { return .displaced }
        return event["Kind"]?.text == "testSucceeded" || report.refusal == .repairable
            ? .passed(notes: report.notes.others.map(\.asOneLine))
            : .failed(cause: event["Detail"]?.text?.asOneLine ?? "", isUnreachable: report.failedStage == .network)
    }
}

extension APIClient {
    /// Returns GetFunctionConfiguration's response; nil if the caller may not make that call.
    func configuration(ofFunction arn: String) async throws -> SecretsAnswer? {
        guard try await !lacksPermission("lambda:GetFunctionConfiguration", on: arn) else { return nil }
        return try await lambda(.GET, "/\(arn.percentEncoded)/configuration")
    }
}
