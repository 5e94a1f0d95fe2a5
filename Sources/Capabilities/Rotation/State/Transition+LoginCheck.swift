internal import LMDB
internal import Secrets
internal import State

/// Runs the ``RotationCheck`` that a ``LoginStatus`` or a ``LoginEvidence`` asks for.
extension Transition {
    /// Applies ``RotationCommand/checkLogin``. Does nothing unless this cluster rotates the secret.
    func requestLoginCheck(
        _ rotation: inout SecretRotation, of record: SecretRecord, in txn: borrowing WriteTransaction
    ) throws {
        guard rotation.settings?.isEnabled == true, rotation.currentVersion != nil,
            try store.secrets.primaryRegion(of: record, in: txn) == nil
        else { return }
        if rotation.login?.isAfterRecovery != true {
            rotation.login = LoginStatus(
                secret: record.reference, since: mutation.at, lockedOutSince: rotation.login?.lockedOutSince)
        }
        rotation.login?.requestCheck()
    }

    /// Frees ``SecretRotation/check`` for a check that a caller asks for. If a runner is checking a write, the caller's
    /// check waits for that invocation as it would for a step, and the result is dropped.
    mutating func makeWayForManualCheck(_ rotation: inout SecretRotation, in txn: inout WriteTransaction) throws {
        try cancelLoginCheck(&rotation, in: &txn)
        guard let check = rotation.check, check.isLoginCheck, rotation.login?.isAfterRecovery == false else { return }
        rotation.invocation = check.invocation
        rotation.check = nil
    }

    /// Removes a login check that no runner has claimed. It is queued again if it is still pending.
    private mutating func cancelLoginCheck(_ rotation: inout SecretRotation, in txn: inout WriteTransaction) throws {
        guard let check = rotation.check, check.isLoginCheck, let key = check.invocation,
            try cancelIfUnclaimed(key, in: &txn)
        else { return }
        rotation.check = nil
    }

    /// Queues a pending login check once the secret has no other invocation. The invocation has no deadline, so any
    /// number of checks can wait, and the runners' concurrency limits the load on the databases.
    mutating func advanceLoginCheck(
        _ rotation: inout SecretRotation, of record: SecretRecord, in txn: inout WriteTransaction
    ) throws {
        let login = rotation.login.flatMap { $0.isCheckPending ? $0 : nil }
        let isDaily = login == nil && rotation.evidence?.isCheckPending == true && rotation.run == nil
        guard login != nil || isDaily, rotation.run?.isAttemptInProgress != true,
            let function = rotation.settings?.function, let version = rotation.currentVersion
        else { return try cancelLoginCheck(&rotation, in: &txn) }
        let waitsTooLong = !isDaily && rotation.check?.invocation?.isDailyCheck == true
        if rotation.check?.version != version || rotation.check?.function != function || waitsTooLong {
            try cancelLoginCheck(&rotation, in: &txn)
        }
        guard rotation.check == nil, rotation.invocation == nil else { return }
        let support = try store.rotations.loginCheckSupport(of: function, in: record.account, txn)
        let isAfterRecovery = login?.isAfterRecovery == true
        if support != .supported { rotation.evidence?.isCheckPending = false }
        switch support {
        case .noLogin where mutation.level < .v0_14: rotation.login = nil
        case .noLogin: rotation.endLoginDoubtUnlessLockedOut()
        case .unsupported where !isAfterRecovery: rotation.endLoginDoubtUnlessLockedOut()
        case .unsupported:
            rotation.login?.isCheckPending = false
            if login?.verdict == .unknown { rotation.login?.verdict = .unsupported }
        case .supported:
            if login?.verdict == .unsupported { rotation.login?.verdict = .unknown }
            let key = InvocationKey(
                account: record.account, function: FunctionKey.name(in: function),
                number: isDaily ? dailyCheckNumber : index)
            let purpose = Invocation.Purpose.rotationStep(.testSecret, of: record.reference, version, isTest: true)
            try add(Invocation(key: key, purpose: purpose), in: &txn)
            // A token of its own keeps the check's events apart from those of the rotation that wrote the version.
            // The check of a write takes that of a stalled rotation, so that clients keep showing the rotation's error.
            let token = (isAfterRecovery ? nil : rotation.stalledRun?.token) ?? VersionID("login-check-\(index)")
            rotation.check = RotationCheck(
                function: function, token: token, version: version, invocation: key, isLoginCheck: true)
            // Writes that no runner checks would otherwise push the rotations out of the history.
            if isAfterRecovery { rotation.appendEvent(.testStarted, of: token, .testSecret, at: mutation.at) }
        }
    }
}
