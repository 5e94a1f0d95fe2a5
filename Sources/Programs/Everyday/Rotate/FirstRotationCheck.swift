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
        case passed
        case failed(cause: String, kind: BuiltInFunction)
        /// The function rotates no database login.
        case notNeeded
        case skipped(reason: String)
        /// Another caller's test or rotation has ended this check.
        case displaced
        /// No runner has answered in time.
        case timedOut
    }

    /// Marks the only failed check that does not predict a failed rotation. `conclave-database` writes it.
    private static let repairablePhrase = "a rotation repairs"
    private static let displacedDetail = "Another call has ended the test."

    let secret: SecretMetadata
    let client: APIClient
    /// See ``RotationSetup/functionClient``.
    let functionClient: APIClient

    func run(function: String, until deadline: ContinuousClock.Instant) async throws -> Outcome {
        let handler = try await functionClient.configuration(ofFunction: function)?.json?["Handler"]?.text
        guard let kind = handler.flatMap(BuiltInFunction.init(handler:)),
            kind != .generated, kind != .url
        else { return .notNeeded }
        for action in ["conclave:TestRotation", "conclave:DescribeRotation"]
        where try await client.lacksPermission(action, on: secret.arn) {
            return .skipped(reason: ", since that needs \(action).")
        }
        let test: RotationTest
        do {
            test = try await RotationTest(of: secret.arn, function: function, client: client)
        } catch let refusal as ClientFailure where refusal.code != nil && !refusal.isRetryable {
            // RotateSecret may still succeed: for example, it finishes a version that was staged by hand.
            return .skipped(reason: ": \(refusal)")
        }
        let progress = ProgressLine("Checking the login")
        defer { progress.end() }
        guard let status = try await test.wait(until: deadline) else { return .timedOut }
        let event = test.lastEvent(in: status)
        let detail = event?["Detail"]?.text ?? "the check has no result"
        if detail == Self.displacedDetail { return .displaced }
        return event?["Kind"]?.text == "testSucceeded" || detail.contains(Self.repairablePhrase)
            ? .passed : .failed(cause: detail.asOneLine, kind: kind)
    }
}

extension APIClient {
    /// Returns GetFunctionConfiguration's response; nil if the caller may not make that call.
    func configuration(ofFunction arn: String) async throws -> SecretsAnswer? {
        guard try await !lacksPermission("lambda:GetFunctionConfiguration", on: arn) else { return nil }
        return try await lambda(.GET, "/\(arn.percentEncoded)/configuration")
    }
}
