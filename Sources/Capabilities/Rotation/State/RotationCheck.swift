internal import RotationClient
package import Secrets
internal import State

/// A test of a function while a rotation is failing or paused, or of a login that is not known to work. It writes no
/// version, and runs between two attempts, never during one.
package struct RotationCheck: Equatable, Sendable {
    /// How long a check waits for a runner. Short, because the check delays the rotation's next attempt.
    static let waitMilliseconds: Int64 = 20_000

    /// The function's ARN.
    package var function: String
    /// The token that the check's events carry: a stalled rotation's, or one of a login check's own.
    package var token: VersionID
    /// The version passed to `testSecret`: the one whose password the database should have.
    package var version: VersionID
    /// Nil while the check waits for an attempt in progress to end.
    package var invocation: InvocationKey?
    /// Whether the cluster started the check for a ``LoginStatus``. No caller waits for such a check.
    package var isLoginCheck = false
}

extension SecretRotation {
    /// The current run, if it has failed or is paused. Only a ``RotationCheck`` can test the function then.
    package var stalledRun: RotationRun? {
        run.flatMap { !$0.isTest && ($0.failureCount > 0 || $0.phase == .paused) ? $0 : nil }
    }

    /// Whether `setSecret` has succeeded for the current run. Its event is still there, because
    /// ``retainEssentialEvents(of:_:)`` keeps it from being evicted.
    package var hasSetPassword: Bool {
        events.contains { $0.token == run?.token && $0.kind == .stepDone && $0.step == .setSecret }
    }

    /// The events since the last successful rotation or test, newest first. A successful check during a rotation does
    /// not count, since it says nothing about how that rotation ends.
    var eventsSinceLastSuccess: [RotationEvent] {
        let rotationTokens = Set(events.filter { $0.kind == .stepDone || $0.kind == .stepFailed }.map(\.token))
        return events.reversed().prefix {
            $0.kind != .succeeded && ($0.kind != .testSucceeded || rotationTokens.contains($0.token))
        }
    }

    /// Keeps two events of the current run that retries and checks would otherwise evict: the successful `setSecret`
    /// and the last error. Also keeps ``abandonedRotationEvents``, and ``lastRotationEvents`` if they have notes. The
    /// oldest other events are dropped instead.
    mutating func retainEssentialEvents(of old: SecretRotation, _ level: FeatureLevel) {
        guard events.count == StateLimits.rotationEventsMax else { return }
        let keepsAbandoned = level >= .v0_12
        let token = run?.token
        guard token != nil || keepsAbandoned else { return }
        let allEvents = old.events.filter { !events.contains($0) } + events
        let runIndices = allEvents.indices.filter { allEvents[$0].token == token }
        var essentialIndices = [
            runIndices.last { allEvents[$0].kind == .stepDone && allEvents[$0].step == .setSecret },
            runIndices.last { allEvents[$0].kind == .stepFailed },
        ]
        if keepsAbandoned {
            var untrimmed = self
            untrimmed.events = allEvents
            essentialIndices += untrimmed.abandonedRotationEvents.map(allEvents.firstIndex)
            if level >= .v0_13, case let noted = untrimmed.lastRotationEvents, noted.count > 1 {
                essentialIndices += noted.map(allEvents.lastIndex)
            }
        }
        let droppedIndices = allEvents.indices.filter { !essentialIndices.contains($0) }.prefix(
            allEvents.count - events.count)
        events = allEvents.indices.filter { !droppedIndices.contains($0) }.map { allEvents[$0] }
    }

    /// Starts a check. If one is already pending for the same function and login, the caller shares it.
    mutating func beginCheck(of version: VersionID, by function: String, with login: BoundLogin?, at now: Timestamp)
        throws(StoreFailure)
    {
        guard let run = stalledRun,
            check == nil || (check?.function == function && check?.isLoginCheck == false && plannedLogin == login)
        else {
            throw .rotation(.unfinished)
        }
        guard check == nil else { return }
        check = RotationCheck(function: function, token: run.token, version: version)
        plannedLogin = login
        appendEvent(.testStarted, of: run.token, .testSecret, at: now)
    }

    mutating func endCheck(with result: InvocationResult, at now: Timestamp) {
        guard let token = check?.token else { return }
        appendEvent(
            result.isError ? .testFailed : .testSucceeded, result.text, report: result.sentReport, of: token,
            .testSecret, at: now)
        check = nil
    }
}
