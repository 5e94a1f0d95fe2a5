internal import RotationClient
internal import Secrets
internal import State

/// Keeps a ``LoginStatus`` outside of a recovery: from a write by hand until its check passes, and while the database
/// refuses the current login. Such a status never holds a rotation, which may be what repairs the login.
///
/// A status begins only where ``RotationQueries/watchesLogin(of:at:in:)`` says so.
extension SecretRotation {
    /// Whether the rotation's own last step has made `version` current, after the function has logged in with it.
    func isFinishing(with version: VersionID?, at level: FeatureLevel) -> Bool {
        guard let run, !run.isTest else { return false }
        return run.step == .finishSecret && run.isAttemptInProgress && run.owns(version, at: level)
    }

    func isOutdated(_ loginCheck: RotationCheck) -> Bool {
        loginCheck.version != currentVersion || loginCheck.function != settings?.function
    }

    /// Whether the invocation runs the secret's own function, and no write is known to have come after its start.
    func triesCurrentLogin(in key: InvocationKey) -> Bool {
        if let check, check.invocation == key {
            return check.isLoginCheck ? !isOutdated(check) : isRotated(by: check.function) && login?.awaitsCheck != true
        }
        guard let run, run.phase == .invoked, isRotated(by: run.function) else { return false }
        // A step may have started long after the write whose check still waits for the attempt's end.
        return !run.isTest || login?.awaitsCheck != true
    }

    /// Asks for a check of the value that somebody has made current in place of `oldVersion`.
    mutating func recordWrite(to secret: SecretReference, replacing oldVersion: VersionID?, at now: Timestamp) {
        if let login {
            if !login.isAfterRecovery, !login.awaitsCheck { self.login?.requestCheckOfWrite(at: now) }
        } else {
            login = LoginStatus(secret: secret, since: now, isAfterRecovery: false, versionBeforeWrite: oldVersion)
        }
    }

    mutating func recordRefusedLogin(of secret: SecretReference, at now: Timestamp) {
        if login == nil {
            login = LoginStatus(secret: secret, since: now, isCheckPending: false, isAfterRecovery: false)
        }
        if login?.lockedOutSince == nil { login?.lockedOutSince = now }
    }

    /// Lets a test that somebody has just started stand for the check of a write, so that its result counts at once,
    /// and the database sees only one login.
    mutating func replaceCheckOfWrite(withTestBy function: String) {
        guard login?.isAfterRecovery == false, isRotated(by: function) else { return }
        login?.isCheckPending = false
        login?.retryAt = nil
    }

    /// Handles the end of a check that the cluster has queued.
    ///
    /// - Parameter isOutdated: Whether the value or the function has changed since.
    mutating func endLoginCheck(with result: InvocationResult, isOutdated: Bool, at now: Timestamp) {
        if let login, !login.isAfterRecovery {
            if result.report.hasFailedLogin {
                self.login?.failedLoginCount = min(login.failedLoginCount, LoginStatus.failedLoginsMax - 1) + 1
            }
            guard !isOutdated else {
                // An event would read as if it were about the current value.
                check = nil
                if login.isCheckPending { self.login?.requestCheckOfWrite(at: now) }
                return
            }
        }
        if isRoutine(dailyResult: result, isOutdated: isOutdated) {
            check = nil
        } else {
            endCheck(with: result, at: now)
        }
        if !isOutdated { recordLoginResult(result, at: now) }
    }

    /// The version whose rollback undoes the writes before a lockout. Nil if there were none, or they are undone.
    var rollbackVersion: VersionID? {
        guard let login, login.lockedOutSince != nil, login.versionBeforeWrite != currentVersion else { return nil }
        return login.versionBeforeWrite
    }
}

extension LoginStatus {
    fileprivate mutating func requestCheckOfWrite(at now: Timestamp) {
        isCheckPending = failedLoginCount < Self.failedLoginsMax
        retryAt = isCheckPending ? nil : now.adding(milliseconds: Self.retryMilliseconds)
    }
}
