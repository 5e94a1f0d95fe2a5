internal import AWSClient
internal import CommandLine
internal import Encodings
internal import HTTPClient
internal import JSON
internal import NIOHTTP1
internal import RotationClient
internal import SecretReader

/// Checks a database login before its first rotation, so that a wrong setting leaves no failing rotation behind.
struct FirstRotationCheck {
    enum Outcome: Equatable {
        case passed
        case failed(cause: String, kind: BuiltInFunction)
        /// The check does not apply, or the caller may not run it.
        case skipped
        /// No runner has answered in time.
        case timedOut
    }

    /// Marks the only failed check that does not predict a failed rotation. `conclave-database` writes it.
    private static let repairablePhrase = "a rotation repairs"

    let secret: SecretMetadata
    let client: APIClient

    func run(function: String, until deadline: ContinuousClock.Instant) async throws -> Outcome {
        guard secret.json["RotationLambdaARN"] == nil, let kind = try await databaseKind(of: function) else {
            return .skipped
        }
        for action in ["conclave:TestRotation", "conclave:DescribeRotation"]
        where try await client.lacksPermission(action, on: secret.arn) {
            FileHandles.printToStandardError("Warning: the login is not checked first, since that needs \(action).")
            return .skipped
        }
        let test: RotationTest
        do {
            test = try await RotationTest(of: secret.arn, function: function, client: client)
        } catch let refusal as ClientFailure where refusal.code != nil && !refusal.isRetryable {
            // RotateSecret may still succeed: for example, it finishes a version that was staged by hand.
            FileHandles.printToStandardError("Warning: the login is not checked first: \(refusal)")
            return .skipped
        }
        let progress = ProgressLine("Checking the login")
        defer { progress.end() }
        guard let status = try await test.wait(until: deadline) else { return .timedOut }
        let event = test.lastEvent(in: status)
        let detail = event?["Detail"]?.text ?? "the check has no result"
        return event?["Kind"]?.text == "testSucceeded" || detail.contains(Self.repairablePhrase)
            ? .passed : .failed(cause: detail.asOneLine, kind: kind)
    }

    private func databaseKind(of function: String) async throws -> BuiltInFunction? {
        guard try await !client.lacksPermission("lambda:GetFunctionConfiguration", on: function) else { return nil }
        let handler = try await client.lambda(.GET, "/\(function.percentEncoded)/configuration").json?["Handler"]?.text
        return BuiltInFunction.allCases.first { $0.handler == handler && $0 != .generated && $0 != .url }
    }
}
