internal import LMDB
internal import Secrets
internal import State

/// What survives CancelRotateSecret and DeleteSecret, and how a restore turns a rotation on again.
extension SecretRotation {
    /// Disables rotation at a caller's request. That repairs no login, so a lockout stays.
    mutating func turnOff(byDeletion isDeletion: Bool, at now: Timestamp, _ level: FeatureLevel) {
        guard level >= .v0_14 else { return disable(at: now) }
        let wasOn = isEnabledOrDormant || settings?.isOffByDeletion == true
        // A function cannot read a deleted secret.
        let awaitsCheck = login?.awaitsCheck == true && !isDeletion
        disable(at: now, keepsLockout: true)
        if awaitsCheck { login?.requestCheck() }
        settings?.isOffByDeletion = isDeletion && wasOn
    }
}

extension Transition {
    /// Undoes what the deletion did to the rotation of a secret that has just been restored, and checks its login.
    func resumeAfterRestore(
        _ rotation: inout SecretRotation, of record: SecretRecord, in txn: borrowing WriteTransaction
    )
        throws
    {
        guard rotation.settings?.isOffByDeletion == true else { return }
        rotation.settings?.isOffByDeletion = false
        // Only an operator may resume the function of another region.
        guard rotation.functionSource?.region == store.scope.region else {
            rotation.dormancy = Dormancy(of: record, role: .primary, since: mutation.at)
            return
        }
        rotation.settings?.isEnabled = true
        // An edit does not postpone the end of a personal login.
        let isPersonal = try databaseFunctionKind(for: rotation, in: txn) == .endsPersonalLogin
        rotation.continueSchedule(
            valueWrittenAt: isPersonal ? nil : record.version(labelled: .current)?.createdAt, at: mutation.at)
        rotation.resume()
        if try store.rotations.watchesLogin(of: rotation, at: mutation.level, in: txn) {
            rotation.recordWrite(to: record.reference, replacing: nil, at: mutation.at)
        }
    }
}
