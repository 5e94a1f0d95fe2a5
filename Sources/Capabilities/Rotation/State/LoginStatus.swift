internal import AWSClient
internal import LMDB
internal import RotationClient
internal import Secrets
internal import State

/// Records that a secret's current value is not known to log in. It begins with ``RotationCommand/checkLogin``, a write
/// by hand or a refused login, and ends when a test or a rotation succeeds, or rotation is disabled.
package struct LoginStatus: Equatable, Sendable {
    package enum Verdict: UInt8, Sendable {
        /// No check has ended yet, or the last one failed for a reason other than the password.
        case unknown
        /// The database has refused the password.
        case refused
        /// The function is missing or not built in, so the cluster cannot check the login by itself.
        case unsupported
    }

    static let retryMilliseconds: Int64 = 300_000
    /// After this many checks that the database has refused, the check of a further write waits for
    /// ``retryMilliseconds``, since servers lock accounts after repeated failed logins.
    static let failedLoginsMax: UInt8 = 3

    /// Names the secret in findings, since a held rotation may have neither an alarm nor an invocation.
    var secret: SecretReference
    var since: Timestamp
    var verdict = Verdict.unknown
    /// Whether a check is waiting or running.
    var isCheckPending = true
    /// When an inconclusive check is repeated, or a postponed one is queued. A refused value is never checked again
    /// unasked.
    var retryAt: Timestamp?

    // The following properties differ from their defaults only since level `.v0_13`.

    /// Whether a restore or a promotion has put the login in doubt. Only such a status has a ``verdict``, holds the
    /// rotation, and is reported before the login is refused.
    var isAfterRecovery = true
    /// When the database first refused the current login itself, as opposed to the administrator's or the pending one.
    var lockedOutSince: Timestamp?
    /// The version that was current before the writes that have put the login in doubt.
    var versionBeforeWrite: VersionID?
    /// How many checks of writes the database has refused, up to ``failedLoginsMax``.
    var failedLoginCount: UInt8 = 0

    /// Whether scheduled rotations and retries wait. A login that cannot be checked would hold them forever.
    package var holdsRotation: Bool { isAfterRecovery && verdict != .unsupported }

    /// Whether a check has yet to see the current value, so that the result of an earlier test says nothing about it.
    var awaitsCheck: Bool { isCheckPending || postponedCheckAt != nil }

    /// When the check of a write is queued, if ``failedLoginsMax`` has postponed it.
    var postponedCheckAt: Timestamp? { isAfterRecovery ? nil : retryAt }

    mutating func requestCheck() {
        isCheckPending = true
        retryAt = nil
    }

    fileprivate mutating func recordFailure(_ result: InvocationResult, at now: Timestamp) {
        isCheckPending = false
        guard holdsRotation else { return }
        if result.report.hasFailedLogin { verdict = .refused }
        retryAt = result.report.hasFailedLogin ? nil : now.adding(milliseconds: Self.retryMilliseconds)
    }
}

extension SecretRotation {
    /// Updates ``login`` with the result of a test of the current value.
    mutating func recordLoginResult(_ result: InvocationResult, at now: Timestamp) {
        if result.isError {
            login?.recordFailure(result, at: now)
        } else if result.report.workingLogins.contains(.pending) {
            endLoginDoubtUnlessLockedOut()
        } else {
            login = nil
        }
    }

    /// Lets the rotation go on, since its pending value logs in. A lockout lasts until that value is current.
    mutating func endLoginDoubtUnlessLockedOut() {
        login = login.flatMap { old in
            old.lockedOutSince.map {
                LoginStatus(
                    secret: old.secret, since: old.since, isCheckPending: false, isAfterRecovery: false,
                    lockedOutSince: $0, versionBeforeWrite: old.versionBeforeWrite,
                    failedLoginCount: old.failedLoginCount)
            }
        }
    }

    /// Like ``recordLoginResult(_:at:)``, for `conclave rotation check`. Ignores a test by another function, and one
    /// that may predate the value for which a check is pending.
    mutating func recordManualTest(_ result: InvocationResult, by function: String, at now: Timestamp) {
        if login?.awaitsCheck == false, isRotated(by: function) { recordLoginResult(result, at: now) }
    }

    func isRotated(by function: String) -> Bool {
        settings.map { FunctionKey.name(in: $0.function) } == FunctionKey.name(in: function)
    }
}

/// How a function's login can be checked.
enum LoginCheckSupport {
    /// A built-in database function, whose dry run logs in with the current value.
    case supported
    /// The function needs no current login: it only generates values, or rotates personal logins as an administrator.
    /// Holding such a rotation would keep a person's access open.
    case noLogin
    /// A function written for AWS succeeds on the current version without testing anything.
    case unsupported
}

extension RotationQueries {
    /// Part of `apply`, so the result must not depend on which built-in functions this release has.
    func loginCheckSupport(
        of function: String, in account: AccountID, _ txn: borrowing some Transaction & ~Copyable
    ) throws -> LoginCheckSupport {
        let key = FunctionKey(account: account, name: FunctionKey.name(in: function))
        guard let stored = try store.get(StoredFunction.key(key), in: txn) else { return .unsupported }
        let handler = try LambdaFunction(stored, of: account, in: store.scope).content.handler
        if handler == BuiltInFunction.generated.handler { return .noLogin }
        if DatabaseFunctionKind(handler: handler) == .endsPersonalLogin, try store.level(in: txn) >= .v0_12 {
            return .noLogin
        }
        return handler.hasPrefix(BuiltInFunction.prefix) && handler != BuiltInFunction.url.handler
            ? .supported : .unsupported
    }
}
