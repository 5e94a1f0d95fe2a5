internal import RotationClient
package import Secrets
internal import State

/// The state transitions of a rotation. None of them moves AWSCURRENT: only the rotation function does.
///
/// They run in `apply`, because a rotation and its secret's labels must change in the same log entry. No rotation
/// depends on a node's memory.
extension SecretRotation {
    private static let backoffMillisecondsMin: Int64 = 2_000
    static let backoffMillisecondsMax: Int64 = 3_600_000
    /// The longest backoff while the database refuses the current password, or a person's access waits for its end.
    private static let urgentBackoffMillisecondsMax: Int64 = 30_000

    /// Sets the next window, counted from `time`.
    mutating func scheduleNextWindow(after time: Timestamp) {
        window = settings?.isEnabled == true ? settings?.schedule?.window(after: time) : nil
        endingDueAt = settings?.isEnabled == true && owedEnding != nil ? endingDueAt ?? time : nil
    }

    /// Sets the window that an interrupted schedule would have, so that repeated interruptions postpone no rotation.
    mutating func continueSchedule(valueWrittenAt: Timestamp?, at now: Timestamp) {
        var start = lastRotatedAt ?? now
        if settings?.schedule?.isRateInDays == true, let valueWrittenAt { start = max(start, valueWrittenAt) }
        scheduleNextWindow(after: start)
    }

    /// Starts a rotation. If a version was left with AWSPENDING, it may already be in use, so the rotation finishes
    /// that version instead of creating another.
    mutating func beginRotation(
        _ token: VersionID, by function: String, of record: inout SecretRecord, at now: Timestamp
    ) {
        let unfinishedVersionID = record.unfinishedVersion
        if unfinishedVersionID == nil { record.detach(.pending) }
        run = RotationRun(
            token: unfinishedVersionID ?? token, function: function, isTest: false, startedAt: now, step: .createSecret,
            hasValue: unfinishedVersionID != nil)
        appendEvent(.started, at: now)
    }

    mutating func beginTest(_ token: VersionID, by function: String, at now: Timestamp) {
        run = RotationRun(
            token: token, function: function, isTest: true, startedAt: now, step: .testSecret, hasValue: true)
        appendEvent(.testStarted, at: now)
    }

    /// Starts the next attempt of a run that is backing off or paused. It restarts from the first step with the same
    /// token, as rotation functions expect.
    mutating func resume() {
        guard var resumedRun = run, !resumedRun.isAttemptInProgress else { return }
        resumedRun.function = settings?.function ?? resumedRun.function
        resumedRun.step = .createSecret
        resumedRun.phase = .ready
        run = resumedRun
    }

    /// Disables rotation. Labels and versions are kept, so that the run can resume later (behaviour 3.14).
    mutating func disable(at now: Timestamp, keepsLockout: Bool = false) {
        settings?.isEnabled = false
        (window, endingDueAt) = (nil, nil)
        if keepsLockout { endLoginDoubtUnlessLockedOut() } else { login = nil }
        dormancy = nil
        evidence?.unprovenSince = nil
        evidence?.isCheckPending = false
        guard let run, !run.isTest, run.phase != .paused else { return }
        self.run?.phase = .paused
        appendEvent(.paused, at: now)
    }

    mutating func abandon(_ reason: String, report: StepReport? = nil, at now: Timestamp) {
        guard let isTest = run?.isTest else { return }
        endRun(isTest ? .testFailed : .abandoned, reason, report: report, at: now)
        // The test may have stood for the check of a write.
        if isTest, login?.isAfterRecovery == false { login?.requestCheck() }
        // Moves the window, since the next rotation would otherwise start immediately.
        if !isTest, let window, window.lowerBound <= now { scheduleNextWindow(after: now) }
        if !isTest, endingDueAt != nil { endingDueAt = now.adding(milliseconds: Self.backoffMillisecondsMax) }
    }

    /// See ``RotationRun/yieldsToDependants``.
    mutating func setYieldsToDependants(_ yields: Bool) {
        if run?.hasValue == false { run?.yieldsToDependants = yields }
    }

    /// Unlike ``abandon(_:report:at:)``, this postpones nothing. The caller has removed the invocation.
    mutating func withdraw(at now: Timestamp) {
        invocation = nil
        endRun(
            .abandoned,
            "Nothing was changed, since programs or copies may have taken the login while the rotation waited. "
                + "'conclave secret rotate SECRET --dry-run' names them.", at: now)
    }

    /// Advances the run according to the result of its invocation.
    mutating func handleResult(
        _ result: InvocationResult, functionKind: DatabaseFunctionKind?, at now: Timestamp, _ level: FeatureLevel
    ) {
        invocation = nil
        guard let run, run.phase == .invoked else { return }
        if run.isTest {
            recordManualTest(result, by: run.function, at: now)
            return endRun(
                result.isError ? .testFailed : .testSucceeded, result.text, report: result.sentReport, at: now)
        }
        if result.isError {
            let isLockedOut = functionKind == .replacesPassword && unfinishedPasswordEvent != nil
            return recordFailure(
                result.text, report: result.sentReport, isUrgent: isLockedOut || functionKind == .endsPersonalLogin,
                at: now)
        }
        // The function has logged in with the value that is about to become current.
        if run.step == .testSecret, login?.isAfterRecovery == true { endLoginDoubtUnlessLockedOut() }
        guard let nextStep = RotationStep(rawValue: run.step.rawValue + 1) else {
            return run.owns(currentVersion, at: level)
                ? recordSuccess(functionKind: functionKind, at: now)
                : recordFailure("The function has not moved AWSCURRENT to the new version.", at: now)
        }
        appendEvent(.stepDone, result.text, report: result.sentReport, at: now)
        self.run?.step = nextStep
        self.run?.phase = .ready
    }

    /// Updates the rotation after any change to the secret, whether or not the rotation function made it.
    mutating func handleSecretChange(
        _ record: SecretRecord, functionKind: DatabaseFunctionKind?, at now: Timestamp, _ level: FeatureLevel
    ) {
        if record.deletion != nil { turnOff(byDeletion: true, at: now, level) }
        let previousVersionID = currentVersion
        currentVersion = record.version(labelled: .current)?.id
        if currentVersion != previousVersionID {
            restartEndingAfterWrite()
            if login?.isAfterRecovery == true {
                login?.requestCheck()
            } else if isFinishing(with: currentVersion, at: level) {
                login = nil
            }
        }
        if let run, !run.isTest {
            let pendingVersionID = record.version(labelled: .pending)?.id
            if run.owns(currentVersion, at: level) || run.owns(pendingVersionID, at: level) {
                self.run?.hasValue = true
                // Only its steps end a personal login's password and sessions, so no label can stand for them.
                if level >= .v0_13, functionKind == .endsPersonalLogin, run.owns(currentVersion, at: level),
                    previousVersionID != currentVersion, run.step != .finishSecret
                {
                    return abandon("Somebody has moved AWSCURRENT before the new password was set and tested.", at: now)
                }
                // Succeeds in the same mutation that moves AWSCURRENT, so that no crash can separate the two.
                if run.owns(currentVersion, at: level), previousVersionID != currentVersion,
                    run.step == .finishSecret || !run.isAttemptInProgress
                {
                    recordSuccess(functionKind: functionKind, at: now)
                }
                return
            }
            // A database function has yet to create its version, and does so from the edited value.
            if functionKind != nil, !run.hasValue, pendingVersionID == nil { return }
            if run.hasValue || pendingVersionID != nil || currentVersion != previousVersionID {
                abandon("Somebody has written another value, or moved AWSPENDING.", at: now)
            }
        }
        // An edit does not end a personal login, so it must not postpone the rotation that does.
        if currentVersion != previousVersionID, settings?.schedule?.isRateInDays == true,
            functionKind != .endsPersonalLogin
        {
            scheduleNextWindow(after: now)
        }
    }

    /// Schedules a retry with exponential backoff. Retries never stop by themselves, since the database may already
    /// have the new password.
    private mutating func recordFailure(
        _ reason: String, report: StepReport? = nil, isUrgent: Bool = false, at now: Timestamp
    ) {
        guard let count = run?.failureCount else { return }
        appendEvent(.stepFailed, reason, report: report, at: now)
        run?.failureCount = count &+ 1
        let limit = isUrgent ? Self.urgentBackoffMillisecondsMax : Self.backoffMillisecondsMax
        run?.phase = .backingOff(
            until: now.adding(milliseconds: min(Self.backoffMillisecondsMin << min(count, 20), limit)))
    }

    private mutating func recordSuccess(functionKind: DatabaseFunctionKind?, at now: Timestamp) {
        guard let run else { return }
        endRun(.succeeded, "", at: now)
        lastRotatedAt = now
        advanceEnding(after: run, functionKind: functionKind)
        // Counts from the run's start at the earliest, so that a clock that has moved backwards does not schedule the
        // same window again.
        scheduleNextWindow(after: max(now, run.startedAt))
    }

    private mutating func endRun(
        _ kind: RotationEvent.Kind, _ detail: String, report: StepReport? = nil, at now: Timestamp
    ) {
        appendEvent(kind, detail, report: report, at: now)
        run = nil
    }

    private mutating func appendEvent(
        _ kind: RotationEvent.Kind, _ detail: String = "", report: StepReport? = nil, at now: Timestamp
    ) {
        if let run { appendEvent(kind, detail, report: report, of: run.token, run.step, at: now) }
    }

    mutating func appendEvent(
        _ kind: RotationEvent.Kind, _ detail: String = "", report: StepReport? = nil, of token: VersionID,
        _ step: RotationStep, at now: Timestamp
    ) {
        let detail = String(detail.unicodeScalars.prefix(StateLimits.rotationDetailCharactersMax))
        var report = report
        // Events are shown to callers who may not read the value, which the login comes from.
        report?.login = nil
        events =
            events.suffix(StateLimits.rotationEventsMax - 1) + [
                RotationEvent(at: now, kind: kind, token: token, step: step, detail: detail, storedReport: report)
            ]
    }
}

extension RotationRun {
    var isAttemptInProgress: Bool { phase == .ready || phase == .invoked }
}

extension SecretRecord {
    /// The version labelled AWSPENDING, unless it is also AWSCURRENT or AWSPREVIOUS: a password that was rolled back
    /// must not be reinstated.
    package var unfinishedVersion: VersionID? {
        version(labelled: .pending).flatMap {
            $0.labels.contains(.current) || $0.labels.contains(.previous) ? nil : $0.id
        }
    }
}
