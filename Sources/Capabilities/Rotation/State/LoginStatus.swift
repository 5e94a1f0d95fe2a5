internal import AWSClient
internal import LMDB
internal import Secrets
internal import State

/// Records that a secret's current value is not known to log in, as after a restore. It exists from
/// ``RotationCommand/checkLogin`` until a test succeeds or rotation is disabled.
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
    /// Runners send errors only as text, so `conclave-database` writes one of these where the server's error code means
    /// a refusal. Older runners pass on the server's English. `apply` uses this list, so a change needs a feature level.
    private static let wrongPasswordPhrases = [
        "authentication failed", "28P01", "Access denied", "the password is wrong", "does not have the password",
    ]

    /// Names the secret in findings, since a held rotation may have neither an alarm nor an invocation.
    var secret: SecretReference
    var since: Timestamp
    var verdict = Verdict.unknown
    /// Whether a check is waiting or running.
    var isCheckPending = true
    /// When an inconclusive check is repeated. A refused password is not retried, since servers lock accounts after
    /// repeated failed logins.
    var retryAt: Timestamp?

    /// Whether scheduled rotations and retries wait. A login that cannot be checked would hold them forever.
    package var holdsRotation: Bool { verdict != .unsupported }

    mutating func requestCheck() {
        isCheckPending = true
        retryAt = nil
    }

    fileprivate mutating func recordFailure(_ message: String, at now: Timestamp) {
        isCheckPending = false
        guard verdict != .unsupported else { return }
        let isRefused =
            message.contains("Login failed: ") && Self.wrongPasswordPhrases.contains { message.contains($0) }
        if isRefused { verdict = .refused }
        retryAt = isRefused ? nil : now.adding(milliseconds: Self.retryMilliseconds)
    }
}

extension SecretRotation {
    /// Updates ``login`` with the result of a test of the current value.
    mutating func recordLoginResult(_ result: InvocationResult, at now: Timestamp) {
        if result.isError { login?.recordFailure(result.text, at: now) } else { login = nil }
    }

    /// Like ``recordLoginResult(_:at:)``, for `conclave rotation check`. Ignores a test by another function, and one
    /// that may predate the value for which a check is pending.
    mutating func recordManualTest(_ result: InvocationResult, by function: String, at now: Timestamp) {
        guard login?.isCheckPending == false, let settings,
            FunctionKey.name(in: function) == FunctionKey.name(in: settings.function)
        else { return }
        recordLoginResult(result, at: now)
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
