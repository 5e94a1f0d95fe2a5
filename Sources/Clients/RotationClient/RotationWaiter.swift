package import AWSClient
internal import CommandLine
internal import HTTPClient
package import JSON

/// Waits for the result of a rotation's current attempt. Create it before starting the attempt, so that it can tell
/// new failures from earlier ones.
package struct RotationWaiter {
    package static let defaultTimeoutSeconds = 300
    /// How long a step may wait for a runner to claim it.
    package static let claimTimeout = Duration.seconds(20)

    private let client: APIClient
    private let secret: String
    /// The DescribeRotation response from before the attempt; nil if the caller may not make that call.
    private let initialStatus: JSONValue?

    /// - Parameter secret: The secret's name or ARN.
    package init(secret: String, client: APIClient) async throws {
        self.client = client
        self.secret = secret
        let answer = try await client.call("DescribeRotation", of: "Conclave") { $0.member("SecretId", secret) }
        initialStatus = answer.code == "AccessDeniedException" ? nil : try answer.successBody()
    }

    /// Returns nil unless DescribeRotation's response reports a lockout.
    package static func lockoutWarning(for secret: String, in status: JSONValue) -> String? {
        guard status["LockedOut"] != nil else { return nil }
        guard status["LockoutCause"]?.text == "refused" else {
            return "The database has a new password that is not current, so applications cannot log in until "
                + "'conclave secret rotate \(secret)\(ConnectionFlags().suffix)' succeeds."
        }
        return "The database refuses the current login, so applications cannot log in. "
            + refusalAdvice(for: secret, rollbackVersion: status["RollbackVersionId"]?.text)
    }

    /// Whether DescribeRotation's response says that no rotation of the secret may run.
    package static func isHeldBack(_ status: JSONValue) -> Bool {
        ["ClusterPaused", "AwaitedStandby", "SwitchingOver"].contains { status[$0] != nil }
    }

    /// Says how to repair a current login that the database refuses.
    package static func refusalAdvice(for secret: String, rollbackVersion: String?) -> String {
        let repair =
            "the secret's password in the database, and run 'conclave rotation check \(secret)\(ConnectionFlags().suffix)'."
        guard let version = rollbackVersion?.asOneLine.asShellWord else {
            return "Correct the secret, or set \(repair)"
        }
        return
            "Undo the write with 'conclave secret rollback \(secret) --to=\(version)\(ConnectionFlags().suffix)', or set \(repair)"
    }

    /// Returns once the rotation to `version` has succeeded, with the notes of its steps, if they left any.
    ///
    /// - Parameter timeoutStart: The start of an earlier wait, if this one shares its timeout.
    /// - Throws: ``CommandFailure`` with the cause, and with what the cluster does next.
    @discardableResult
    package func wait(
        for version: String, timeoutSeconds: Int, since timeoutStart: ContinuousClock.Instant = .now,
        isInterrupted: () -> Bool = { false }
    ) async throws -> String? {
        let progress = ProgressLine("Rotating")
        defer { progress.end() }
        let start = ContinuousClock.now
        var lastChange = (step: String?.none, time: start)
        var lastFailure: ClientFailure?
        // Whatever ends the wait must also report a lockout, which an earlier attempt may have caused.
        var lockoutLine = ""
        while true {
            let now = ContinuousClock.now
            do throws(ClientFailure) {
                if let status = try await fetchStatus() {
                    lockoutLine = Self.lockoutWarning(for: secret, in: status).map { "\n" + $0 } ?? ""
                    if try hasSucceeded(version, in: status) { return notes(of: version, in: status) }
                    let step = status["Step"]?.text
                    if status["State"]?.text != "waiting" || step != lastChange.step {
                        // The first step has waited since the start, however long the first response took.
                        lastChange = (step, lastChange.step == nil && status["State"]?.text == "waiting" ? start : now)
                    }
                    progress.update("Rotating: \(step?.asOneLine ?? "")")
                    guard now - lastChange.time < min(Self.claimTimeout, .seconds(timeoutSeconds)) else {
                        throw ClientFailure(
                            "no runner has fetched the rotation, which stays queued; start 'conclave function runner' "
                                + "with a key of this account")
                    }
                } else if try await isCurrent(version) {
                    return nil
                }
                lastFailure = nil
            } catch {
                // An election does not stop the rotation, so it does not end the wait either.
                guard error.isRetryable else { throw CommandFailure(error.description + lockoutLine) }
                lastFailure = error
            }
            if isInterrupted() { throw unfinished("interrupted", lockoutLine) }
            guard now - timeoutStart < .seconds(timeoutSeconds) else {
                let failure = lastFailure.map { " (\($0))" } ?? ""
                throw unfinished("no result after \(timeoutSeconds) s" + failure, lockoutLine)
            }
            try await Task.sleep(for: min(.milliseconds(100) + (.now - start) / 10, .seconds(1)))
        }
    }

    /// Returns the function of the attempt at `version` that was in progress when this waiter was created.
    package func functionInProgress(for version: String) -> String? {
        initialStatus?["VersionId"]?.text == version ? initialStatus?["AttemptLambdaARN"]?.text : nil
    }

    /// Whether an attempt of the unfinished rotation to `version` has failed since this waiter was created, and has
    /// used another function than `function`. The cluster's own retry may have begun it after that creation.
    package func hasAttemptFailed(_ version: String, withAnotherFunctionThan function: String?) async -> Bool {
        guard let status = try? await fetchStatus(), hasNewFailure(of: version, in: status) else { return false }
        return [functionInProgress(for: version), status["FailedLambdaARN"]?.text].contains {
            $0 != nil && $0 != function
        }
    }

    private func hasNewFailure(of version: String, in status: JSONValue) -> Bool {
        func failureCount(_ status: JSONValue?) -> Int {
            status?["VersionId"]?.text == version ? status?["Failures"]?.integer(in: 0...Int.max) ?? 0 : 0
        }
        return failureCount(status) > failureCount(initialStatus)
    }

    /// Takes the notes from the last attempt, which has repeated every step.
    package func notes(of version: String, in status: JSONValue) -> String? {
        let steps = status.list("Events").filter { $0["VersionId"]?.text == version && $0["Kind"]?.text == "stepDone" }
        let start = steps.lastIndex { $0["Step"]?.text == "createSecret" } ?? 0
        var notes = StepNotes(ofSteps: steps[start...].map { StepReport(event: $0).notes })
        // The node also reports the followers that were left behind, and a rotation that has brought no evidence.
        notes.others += status.list("Notes").compactMap(\.text).filter { !notes.others.contains($0) }
        if let reason = status["RemainingSessions"]?.text { notes.sessions = .mayRemain(reason) }
        if notes.sessions == .noneLeft { notes.sessions = nil }
        let text = notes.text.dropFirst()
        return text.isEmpty ? nil : String(text).asOneLine
    }

    private var showCommand: String { "'conclave rotation show \(secret)\(ConnectionFlags().suffix)'" }

    private func unfinished(_ cause: String, _ lockoutLine: String) -> CommandFailure {
        let right = initialStatus == nil ? " and errors to a caller with conclave:DescribeRotation" : ""
        return CommandFailure(
            "\(cause); the rotation continues in the cluster, and \(showCommand) shows its state\(right)\(lockoutLine)")
    }

    private func fetchStatus() async throws(ClientFailure) -> JSONValue? {
        guard initialStatus != nil else { return nil }
        return try await client.call("DescribeRotation", of: "Conclave") { $0.member("SecretId", secret) }
            .successBody()
    }

    private func isCurrent(_ version: String) async throws(ClientFailure) -> Bool {
        let description = try await client.call("DescribeSecret") { $0.member("SecretId", secret) }.successBody()
        return PendingRevision.currentVersion(of: version, in: description) != nil
    }

    /// - Throws: If the attempt has failed, or cannot go on without an operator.
    private func hasSucceeded(_ version: String, in status: JSONValue) throws(ClientFailure) -> Bool {
        func lastEvent(_ kind: String) -> JSONValue? {
            status.list("Events").last { $0["VersionId"]?.text == version && $0["Kind"]?.text == kind }
        }
        guard status["VersionId"]?.text == version else {
            if lastEvent("succeeded") != nil { return true }
            let reason = lastEvent("abandoned")?["Detail"]?.text ?? "\(showCommand) has its steps."
            throw ClientFailure("the rotation was abandoned: \(reason.asOneLine)")
        }
        if hasNewFailure(of: version, in: status), let event = lastEvent("stepFailed") {
            throw ClientFailure(
                "\(event["Step"]?.text ?? "a step") failed: \((event["Detail"]?.text ?? "").asOneLine)\n"
                    + "The cluster keeps retrying. Fix the cause, and run this command again to retry at once.")
        }
        guard status["State"]?.text != "paused" else {
            throw ClientFailure(
                "the rotation was turned off midway; 'conclave secret rotate \(secret)\(ConnectionFlags().suffix)' finishes it"
            )
        }
        guard !Self.isHeldBack(status) else {
            throw ClientFailure("the cluster is holding the rotation back; \(showCommand) says why")
        }
        return false
    }
}
