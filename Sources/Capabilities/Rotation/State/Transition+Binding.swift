internal import LMDB
internal import RotationClient
internal import Secrets
internal import State

/// Records that the current value holds another login than its rotation is bound to. It begins and ends with the
/// report of a step or check by the secret's own function, and also ends with a new binding or function.
struct LoginDifference: Equatable, Sendable {
    /// Names the secret in findings, since its rotation may have neither an alarm nor an invocation.
    var secret: SecretReference
    var since: Timestamp
    /// Never empty.
    var parts: [BoundLogin.Part]
    /// The version that was current before the writes that have changed the login, if writes have.
    var versionBeforeWrite: VersionID?
}

extension SecretRotation {
    /// The login that a step or check may use; nil if it may use any.
    func allowedLogin(in key: InvocationKey) -> BoundLogin? {
        isPlanTest(key) ? plannedLogin : settings?.boundLogin
    }

    private func isPlanTest(_ key: InvocationKey) -> Bool {
        guard plannedLogin != nil else { return false }
        if let run, run.isTest { return run.phase == .invoked && invocation == key }
        return check?.invocation == key
    }

    mutating func dropPlannedLoginAfterTest() {
        if run?.isTest != true, check?.isLoginCheck != false { plannedLogin = nil }
    }

    /// The version whose rollback puts the bound login back; nil if none is known.
    var versionWithBoundLogin: VersionID? {
        loginDifference?.versionBeforeWrite.flatMap { $0 == currentVersion ? nil : $0 }
    }

    /// Takes what a step or check has seen of the current value's login.
    ///
    /// - Parameter old: The rotation before the result.
    fileprivate mutating func compareLogin(
        in report: StepReport, of key: InvocationKey, _ old: SecretRotation, secret: SecretReference, at now: Timestamp
    ) {
        guard old.triesCurrentLogin(in: key) else { return }
        guard let bound = settings?.boundLogin else {
            if !old.isPlanTest(key), !report.workingLogins.isDisjoint(with: [.current, .pending]) {
                settings?.boundLogin = report.login
            }
            return
        }
        // A plan's test has compared the value with another login, so its parts say nothing about the binding.
        let reportedParts = report.failedStage == .binding && !old.isPlanTest(key) ? report.differingParts : nil
        guard let parts = report.login.map(bound.differences) ?? reportedParts else { return }
        loginDifference =
            parts.isEmpty
            ? nil
            : LoginDifference(
                secret: secret, since: loginDifference?.since ?? now, parts: parts,
                versionBeforeWrite: loginDifference?.versionBeforeWrite ?? old.login?.versionBeforeWrite)
    }
}

extension Transition {
    /// Applies ``RotationCommand/bindLogin(_:function:)``.
    mutating func bind(
        _ rotation: inout SecretRotation, of record: SecretRecord, to login: BoundLogin, by function: String
    ) {
        // Rotations of another user would leave the old login working.
        if let user = rotation.settings?.boundLogin?.user, user != login.user { rotation.giveUpEnding() }
        var settings = rotation.settings ?? RotationSettings(function: function, isEnabled: false)
        // A dormant rotation names its former primary's function until RotateSecret or an operator resumes it.
        if rotation.dormancy == nil { settings.function = function }
        if settings.boundLogin != nil, settings.boundLogin != login {
            // An earlier version may hold the former login, so no finding may advise a rollback to it.
            rotation.login?.versionBeforeWrite = nil
            // A runner may have the former binding, so its result is dropped, and the step is repeated.
            if rotation.run?.isTest == false, rotation.run?.phase == .invoked { rotation.run?.phase = .ready }
        }
        settings.boundLogin = login
        if settings != rotation.settings {
            rotation.login?.requestCheck()
            rotation.loginDifference = nil
        }
        rotation.settings = settings
        auditBinding(login, of: record)
    }

    /// Binds an unbound rotation to its first working login, and keeps ``SecretRotation/loginDifference`` up to date.
    mutating func updateBinding(
        of rotation: inout SecretRotation, with result: InvocationResult, of key: InvocationKey, _ old: SecretRotation,
        _ record: SecretRecord
    ) {
        guard mutation.level >= .v0_14, let report = result.sentReport else { return }
        rotation.compareLogin(in: report, of: key, old, secret: record.reference, at: mutation.at)
        if old.settings?.boundLogin == nil, let login = rotation.settings?.boundLogin {
            auditBinding(login, of: record)
        }
    }

    /// Omits the server and the user, which are parts of the secret's value.
    private mutating func auditBinding(_ login: BoundLogin, of record: SecretRecord) {
        let version = record.version(labelled: .current)?.id.rawValue
        auditSecretEvent(
            RotationAuditAction.rotationLoginBound, on: arn(record),
            ["VersionId": version, "AdminSecretId": login.administrator])
    }
}
