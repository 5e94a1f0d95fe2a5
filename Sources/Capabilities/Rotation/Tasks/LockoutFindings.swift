internal import LMDB
internal import Operator
internal import Secrets
internal import State

/// Reports logins whose database has a rotation's new password, while the secret has the old one.
struct LockoutFindings: Sendable {
    private struct Lockout {
        let secretNumber: UInt64
        /// Nil if the rotation's row does not lead to the secret's name.
        let arn: SecretARN?
        let since: Timestamp
        let cause: String
    }

    let store: StateStore
    /// Only a rotation that is paused, or abandoned without a schedule, needs a scan.
    let names: SecretNameScanner

    func findings(in scope: FindingScope, at now: Timestamp) throws -> [Finding] {
        var findings: [Finding] = []
        for (account, lockouts) in try lockouts(in: scope, at: now) {
            let arns = try names.arns(of: lockouts.filter { $0.arn == nil }.map(\.secretNumber), in: account)
            let all = try lockouts.compactMap { try finding(for: $0, arn: $0.arn ?? arns[$0.secretNumber]) }
            let listed = all.prefix(scope.listedMax)
            findings += listed
            if all.count > listed.count, let last = listed.last {
                findings.append(last.overflow(all.count - listed.count))
            }
        }
        return findings
    }

    private func lockouts(in scope: FindingScope, at now: Timestamp) throws -> [AccountID: [Lockout]] {
        try store.withIndex(RotationGroup.self) { index, txn in
            var lockouts: [AccountID: [Lockout]] = [:]
            for (group, entries) in index.entries
            where group.kind == .passwordNotCurrent && scope.includes(group.account) {
                for entry in entries {
                    guard let number = StateKeys.number(decoding: entry.key.span.bytes),
                        let rotation = try store.rotations.rotation(of: number, in: txn),
                        try store.rotations.isLockedOut(rotation, at: now, in: txn)
                    else { continue }
                    let arn = try store.rotations.rotationWithARN(row: entry.key, of: group.account, in: txn)?.arn
                    lockouts[group.account, default: []].append(
                        Lockout(
                            secretNumber: number, arn: arn, since: entry.time, cause: try cause(of: rotation, in: txn)))
                }
            }
            return lockouts
        }
    }

    private func cause(of rotation: SecretRotation, in txn: borrowing ReadTransaction) throws -> String {
        let check = "If applications do log in, 'conclave rotation check' ends this finding."
        guard rotation.unfinishedPasswordEvent?.kind != .stepFailed else {
            return "That is not certain, since the runner stopped during setSecret. Make sure that one is running."
        }
        guard let run = rotation.run, !run.isTest else { return "The rotation was abandoned. \(check)" }
        guard run.phase != .paused else {
            return "Rotation was turned off midway, and the repair turns it on again. \(check)"
        }
        guard let failure = rotation.events.last(where: { $0.kind == .stepFailed && $0.token == run.token }) else {
            return "No runner has completed \(run.step), so make sure that one is running."
        }
        let error = try store.rotations.loggableError(of: failure, by: run.function, in: txn)
        return "The last attempt failed at \(failure.step): \(error) Fix that cause, if it remains."
    }

    /// Returns nil for a secret that is deleted, or that another region has taken over.
    private func finding(for lockout: Lockout, arn: SecretARN?) throws -> Finding? {
        guard let arn, try names.isLivePrimary(arn) else { return nil }
        return Finding(
            RotationFindingCode.rotationLockout, subject: "\(arn)", owner: .secret(arn.account, arn: "\(arn)"),
            text:
                "The database has a new password that is not current, so applications cannot log in. \(lockout.cause)",
            advice: "conclave secret rotate \(arn)", since: lockout.since)
    }
}

extension RotationQueries {
    /// How long a rotation that has not failed may take from `setSecret` to its end.
    private static let lockoutGraceMilliseconds: Int64 = 15_000

    /// Whether a rotation has replaced the database's only password, and has not made the new one current in time.
    func isLockedOut(_ rotation: SecretRotation, at now: Timestamp, in txn: borrowing ReadTransaction) throws -> Bool {
        guard let since = rotation.unfinishedPasswordEvent?.at else { return false }
        let isProgressing = rotation.run.map { run in
            !run.isTest && run.isAttemptInProgress && run.startedAt <= since
                && !rotation.events.contains { $0.kind == .stepFailed && $0.at >= since }
        }
        if isProgressing == true, now < since.adding(milliseconds: Self.lockoutGraceMilliseconds) { return false }
        return try databaseFunctionKind(of: rotation, in: txn) == .replacesPassword
    }
}
