internal import LMDB
internal import Secrets
internal import State

/// Runs the ``RotationCheck`` that a ``LoginStatus`` asks for.
extension Transition {
    /// Applies ``RotationCommand/checkLogin``. Does nothing unless this cluster rotates the secret.
    func requestLoginCheck(
        _ rotation: inout SecretRotation, of record: SecretRecord, in txn: borrowing WriteTransaction
    ) throws {
        guard rotation.settings?.isEnabled == true, rotation.currentVersion != nil,
            try store.secrets.primaryRegion(of: record, in: txn) == nil
        else { return }
        if rotation.login == nil { rotation.login = LoginStatus(secret: record.reference, since: mutation.at) }
        rotation.login?.requestCheck()
    }

    /// Removes a login check that no runner has claimed. It is queued again if it is still pending.
    mutating func cancelLoginCheck(_ rotation: inout SecretRotation, in txn: inout WriteTransaction) throws {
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
        guard let login = rotation.login, login.isCheckPending, rotation.run?.isAttemptInProgress != true,
            let function = rotation.settings?.function, let version = rotation.currentVersion
        else { return try cancelLoginCheck(&rotation, in: &txn) }
        if rotation.check?.version != version || rotation.check?.function != function {
            try cancelLoginCheck(&rotation, in: &txn)
        }
        guard rotation.check == nil, rotation.invocation == nil else { return }
        switch try store.rotations.loginCheckSupport(of: function, in: record.account, txn) {
        case .noLogin: rotation.login = nil
        case .unsupported:
            rotation.login?.isCheckPending = false
            if login.verdict == .unknown { rotation.login?.verdict = .unsupported }
        case .supported:
            if login.verdict == .unsupported { rotation.login?.verdict = .unknown }
            let key = InvocationKey(account: record.account, function: FunctionKey.name(in: function), number: index)
            let purpose = Invocation.Purpose.rotationStep(.testSecret, of: record.reference, version, isTest: true)
            try add(Invocation(key: key, purpose: purpose), in: &txn)
            // A token of its own keeps the check's events apart from those of the rotation that wrote the version.
            let token = VersionID("login-check-\(index)")
            rotation.check = RotationCheck(
                function: function, token: token, version: version, invocation: key, isLoginCheck: true)
            rotation.appendEvent(.testStarted, of: token, .testSecret, at: mutation.at)
        }
    }
}
