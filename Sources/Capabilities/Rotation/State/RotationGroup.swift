internal import ByteCodec
internal import LMDB
internal import Secrets
package import State

/// Indexes rotations by account and by the kind of problem that they may have.
struct RotationGroup: RowGroup {
    enum Kind {
        /// An attempt has failed, or the rotation was abandoned after the database got the new password. Ordered by
        /// `failingSince`.
        case failing
        /// The rotation has started, and no attempt has failed. Ordered by the time of its last event.
        case inProgress
        /// The rotation has a schedule. Ordered by the end of its next window.
        case scheduled
        /// The rotation has no schedule. Not ordered.
        case unscheduled
        /// The database has refused a login after a recovery. This and the next two concern only recoveries, and are
        /// ordered by ``LoginStatus/since``.
        case loginRefused
        /// The login is not known to work or to be refused.
        case loginUnchecked
        /// A login check is waiting or running.
        case loginCheckPending
        /// A takeover has disabled the rotation. This and the next are ordered by ``Dormancy/since``.
        case dormant
        /// The secret is a replica, and its primary's rotation is dormant.
        case dormantAtPrimary
        /// The database has a password that is not current, whether or not rotation is still enabled. Ordered by
        /// ``SecretRotation/unfinishedPasswordEvent``.
        case passwordNotCurrent
        /// The database has refused the current login, whether or not rotation is still enabled. Ordered by
        /// ``LoginStatus/lockedOutSince``.
        case lockedOut
        /// The current value holds another login than the bound one. Ordered by ``LoginDifference/since``.
        case loginDiffers
    }

    let kind: Kind
    let account: AccountID

    static var table: TableDescription { .rotations }

    static func groups(ofRow key: [UInt8], value: RawSpan, in store: StateStore, _ txn: borrowing ReadTransaction)
        throws -> [Self: Timestamp]
    {
        let rotation = try store.decode(SecretRotation.self, stored: value, at: key.span.bytes)
        if let dormancy = rotation.dormancy {
            guard rotation.isDormant else { return [:] }
            let kind: Kind = dormancy.role == .replica ? .dormantAtPrimary : .dormant
            return [Self(kind: kind, account: dormancy.account): dormancy.since]
        }
        var groups: [Self: Timestamp] = [:]
        // A lockout may have come from another region, whose function the rotation still names.
        if let since = rotation.login?.lockedOutSince, let account = rotation.functionSource?.key.account {
            groups[Self(kind: .lockedOut, account: account)] = since
        }
        // Skips replica secrets, whose function ARN names another region.
        guard let settings = rotation.settings,
            let account = FunctionARN(settings.function, in: store.scope)?.key.account
        else { return groups }
        groups[Self(kind: .passwordNotCurrent, account: account)] = rotation.unfinishedPasswordEvent?.at
        guard settings.isEnabled else { return groups }
        groups[Self(kind: .scheduled, account: account)] = rotation.window?.upperBound
        if rotation.window == nil {
            groups[Self(kind: .unscheduled, account: account)] = Timestamp(millisecondsSince1970: 0)
        }
        groups[Self(kind: .loginDiffers, account: account)] = rotation.loginDifference?.since
        if let login = rotation.login, login.isAfterRecovery {
            groups[Self(kind: login.verdict == .refused ? .loginRefused : .loginUnchecked, account: account)] =
                login.since
            if login.isCheckPending { groups[Self(kind: .loginCheckPending, account: account)] = login.since }
        }
        if let since = rotation.failingSince {
            groups[Self(kind: .failing, account: account)] = since
        } else if rotation.run?.isTest == false {
            groups[Self(kind: .inProgress, account: account)] = rotation.events.last?.at
        }
        return groups
    }
}

extension SecretRotation {
    /// The start of the current rotation, if one of its attempts has failed. Without a current rotation, the time at
    /// which an abandoned one set the database's password. Otherwise nil.
    package var failingSince: Timestamp? {
        if let run, !run.isTest { return run.failureCount > 0 ? run.startedAt : nil }
        return eventsSinceLastSuccess.last { $0.kind == .stepDone && $0.step == .setSecret }?.at
    }
}

extension RotationQueries {
    /// Returns the rotation for a row of a ``RotationGroup``, with its secret's ARN. The row has only the secret's
    /// number, so the name comes from the rotation's login status, dormancy, alarm or invocation.
    ///
    /// - Returns: Nil if the rotation has none, which means that it is not in progress and has no schedule.
    func rotationWithARN(
        row key: [UInt8], of account: AccountID, in txn: borrowing ReadTransaction
    ) throws -> (rotation: SecretRotation, arn: SecretARN)? {
        guard let secretNumber = StateKeys.number(decoding: key.span.bytes),
            let rotation = try rotation(of: secretNumber, in: txn)
        else { return nil }
        var secret = rotation.login?.secret ?? rotation.loginDifference?.secret ?? rotation.dormancy?.secret
        if secret == nil, let dueTime = rotation.dueAt(secret: secretNumber) {
            secret = try secretOfAlarm(secretNumber, at: dueTime, in: txn)
        }
        if secret == nil, let key = rotation.invocation ?? rotation.check?.invocation {
            secret = try store.functions.invocation(key, in: txn)?.secret
        }
        return secret.map { (rotation, store.scope.arn(account: account, $0)) }
    }
}
