internal import CommandLine
internal import LMDB
internal import Operator
internal import Secrets
internal import State

/// Reports logins whose database does not accept the secret's current value.
struct LockoutFindings: Sendable {
    private typealias Advice = @Sendable (SecretARN) -> String

    private struct Lockout {
        let secretNumber: UInt64
        /// Nil if the rotation's row does not lead to the secret's name.
        let arn: SecretARN?
        let since: Timestamp
        let text: String
        let advice: Advice
    }

    let store: StateStore
    /// Only a rotation that is paused, or abandoned without a schedule, needs a scan.
    let names: SecretNameScanner

    func findings(in scope: FindingScope, at now: Timestamp) throws -> [Finding] {
        var findings: [Finding] = []
        for (account, lockouts) in try lockouts(in: scope, at: now) {
            let arns = try names.arns(of: lockouts.filter { $0.arn == nil }.map(\.secretNumber), in: account)
            let all = try lockouts.compactMap { try finding(for: $0, arn: $0.arn ?? arns[$0.secretNumber]) }
            findings += scope.listing(all) { $0 }
        }
        return findings
    }

    private func lockouts(in scope: FindingScope, at now: Timestamp) throws -> [AccountID: [Lockout]] {
        try store.withIndex(RotationGroup.self) { index, txn in
            var lockouts: [AccountID: [Lockout]] = [:]
            for (group, entries) in index.entries
            where [.passwordNotCurrent, .lockedOut].contains(group.kind) && scope.includes(group.account) {
                let cause: LockoutCause = group.kind == .lockedOut ? .refused : .unfinished
                for entry in entries {
                    guard let number = StateKeys.number(decoding: entry.key.span.bytes),
                        let rotation = try store.rotations.rotation(of: number, in: txn),
                        try store.rotations.lockoutCause(of: rotation, at: now, in: txn) == cause
                    else { continue }
                    let arn = try store.rotations.rotationWithARN(row: entry.key, of: group.account, in: txn)?.arn
                    let (text, advice) =
                        cause == .refused
                        ? try describeRefusal(of: rotation, in: txn) : try describeUnfinished(rotation, in: txn)
                    lockouts[group.account, default: []].append(
                        Lockout(secretNumber: number, arn: arn, since: entry.time, text: text, advice: advice))
                }
            }
            return lockouts.mapValues { $0.sorted { ($0.since, $0.secretNumber) < ($1.since, $1.secretNumber) } }
        }
    }

    private func describeRefusal(of rotation: SecretRotation, in txn: borrowing ReadTransaction) throws -> (
        String, Advice
    ) {
        let text = "The database refuses the secret's current login, so applications cannot log in."
        guard rotation.functionSource?.region == store.scope.region,
            try store.rotations.rotatesSharedLogin(rotation, in: txn)
        else {
            return (
                text + " No function here can check it. Correct the login, and set the rotation up again.",
                { "conclave secret rotate \($0)" }
            )
        }
        let wait =
            if rotation.login?.postponedCheckAt != nil {
                " The last write is checked within 5 minutes, or at once by 'conclave rotation check'."
            } else if rotation.login?.isCheckPending == true {
                " A new check is waiting for a runner, or running."
            } else {
                ""
            }
        guard let version = rotation.rollbackVersion?.rawValue.printable.asShellWord else {
            let advice = "As the database's administrator, set that user's password to the one in its secret."
            return (
                text + " If the secret is wrong, correct it instead of the database." + wait,
                { "\(advice) Then run: conclave rotation check \($0)" }
            )
        }
        let choice =
            " Undo the write that caused it, or set the secret's password in the database and run 'conclave rotation check'."
        return (text + choice + wait, { "conclave secret rollback \($0) --to=\(version)" })
    }

    private func describeUnfinished(_ rotation: SecretRotation, in txn: borrowing ReadTransaction) throws
        -> (String, Advice)
    {
        let text = "The database has a new password that is not current, so applications cannot log in."
        return ("\(text) \(try whyUnfinished(rotation, in: txn))", { "conclave secret rotate \($0)" })
    }

    private func whyUnfinished(_ rotation: SecretRotation, in txn: borrowing ReadTransaction) throws -> String {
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
        let (text, advice) = try describeTakeover(of: arn) ?? (lockout.text, lockout.advice(arn))
        return Finding(
            RotationFindingCode.rotationLockout, subject: "\(arn)", owner: .secret(arn.account, arn: "\(arn)"),
            text: text, advice: advice, since: lockout.since)
    }

    /// Does not name the other secret, which a reader of this finding may have no right to see.
    private func describeTakeover(of arn: SecretARN) throws -> (String, String)? {
        guard let record = try store.secrets.record(at: SecretAddress(key: arn.secretKey, suffix: arn.suffix)),
            try store.rotations.successor(of: record, names: names) != nil
        else { return nil }
        return (
            "The database refuses the secret's current login, which another secret's rotation has taken over. Leave the "
                + "database's password as it is, since that secret's applications use it.",
            "Give this secret its own database user, or delete it and let its application read the other one. "
                + "This names it: conclave secret rotate \(arn) --dry-run"
        )
    }
}

/// Why applications cannot log in. The raw values are sent in API responses.
enum LockoutCause: String {
    /// A rotation has replaced the database's only password, and has not made the new one current in time.
    case unfinished
    /// The secret's function has seen the database refuse the current login.
    case refused
}

extension RotationQueries {
    /// How long a rotation that has not failed may take from `setSecret` to its end.
    private static let lockoutGraceMilliseconds: Int64 = 15_000

    /// An unfinished rotation comes first, since it explains a refusal, and finishing it repairs both.
    func lockoutCause(of rotation: SecretRotation, at now: Timestamp, in txn: borrowing ReadTransaction) throws
        -> LockoutCause?
    {
        if try hasUnfinishedPassword(rotation, at: now, in: txn) { return .unfinished }
        return rotation.login?.lockedOutSince == nil ? nil : .refused
    }

    private func hasUnfinishedPassword(_ rotation: SecretRotation, at now: Timestamp, in txn: borrowing ReadTransaction)
        throws -> Bool
    {
        guard let since = rotation.unfinishedPasswordEvent?.at else { return false }
        let isProgressing = rotation.run.map { run in
            !run.isTest && run.isAttemptInProgress && run.startedAt <= since
                && !rotation.events.contains { $0.kind == .stepFailed && $0.at >= since }
        }
        if isProgressing == true, now < since.adding(milliseconds: Self.lockoutGraceMilliseconds) { return false }
        guard let source = rotation.functionSource, let function = try function(of: source, in: txn) else {
            return rotation.isBoundToSinglePassword
        }
        return DatabaseFunctionKind(handler: function.content.handler) == .replacesPassword
            || rotation.hasReplacedBoundPassword
    }
}
