internal import RotationClient
internal import Secrets
internal import State

/// What a rotation's events say about the password that the database has.
extension SecretRotation {
    /// Limits the failed logins of one attempt, which tries the password of each of these rotations.
    private static let abandonedRotationsMax = 2

    /// The events since the current value was last known to log in, newest first.
    private var eventsSinceLastLogin: [RotationEvent] {
        events.reversed().prefix { $0.kind != .succeeded && !$0.isCheck(thatLoggedInWith: .current) }
    }

    /// One event for each recent rotation that was abandoned although the database may have its password. Those that
    /// have passed `setSecret` come first, and then the newest.
    var abandonedRotationEvents: [RotationEvent] {
        let steps = eventsSinceLastLogin.filter { $0.kind == .stepDone && $0.token != run?.token }
        var tokens: Set<VersionID> = []
        let candidates = steps.filter { $0.step == .setSecret } + steps.filter { $0.step == .createSecret }
        return Array(candidates.filter { tokens.insert($0.token).inserted }.prefix(Self.abandonedRotationsMax))
    }

    /// The oldest sign that the database has a password that has not become current. It is a `stepFailed` event if
    /// the only sign is a runner that vanished during the last `setSecret`.
    var unfinishedPasswordEvent: RotationEvent? {
        let events = eventsSinceLastLogin.filter { event in
            currentVersion.map { PendingRevision.isVersion($0.rawValue, of: event.token.rawValue) } != true
        }
        let attempts = events.filter { $0.step == .setSecret && ($0.kind == .stepDone || $0.kind == .stepFailed) }
        return attempts.last { $0.kind == .stepDone } ?? events.last { $0.isCheck(thatLoggedInWith: .pending) }
            ?? attempts.prefix(1).first { $0.report.failedStage == .timeout }
    }

    /// Whether a single user's password was replaced with one that is not current, whichever function the secret has
    /// by now. Only a built-in database function reports a working login.
    var hasReplacedBoundPassword: Bool {
        isBoundToSinglePassword && unfinishedPasswordEvent?.report.workingLogins.isEmpty == false
    }

    var isBoundToSinglePassword: Bool {
        settings?.boundLogin.map { $0.administrator == nil && $0.engine != .valkey } == true
    }
}

extension RotationEvent {
    fileprivate func isCheck(thatLoggedInWith login: StepReport.Login) -> Bool {
        kind == .testSucceeded && report.workingLogins.contains(login)
    }
}
