/// The timeout for a login and for each statement.
let serverTimeoutSeconds = 10

/// Warnings for the operator from a step that succeeded, one sentence each.
typealias Warnings = [String]

/// A logged-in database session. Conforming types hold the engine-specific logic.
protocol DatabaseSession {
    /// Logs in. If `caFile` names a CA bundle, uses TLS and verifies the server's certificate as the login
    /// requires; otherwise uses plaintext.
    init(_ login: Login, caFile: String?) throws(Failure)

    var isEncrypted: Bool { get }

    /// Whether the password has expired, so that the session can only replace it.
    var isPasswordExpired: Bool { get }

    /// Fails unless the session was authenticated with this user's password.
    func confirmLogin() throws(Failure)

    /// Fails if another account with this user name has the password that the rotation is meant to invalidate.
    func checkNoSameNameAccount(has oldPassword: String) throws(Failure)

    /// Changes the user's own password. Fails without changing anything if the account's definition shows that the old
    /// password would keep working.
    func setOwnPassword(_ password: String) throws(Failure)

    /// Removes anything else that could accept the old password. Called after `setOwnPassword`, possibly in a later
    /// session.
    func retireOldPassword() throws(Failure) -> Warnings

    /// Fails if `setOwnPassword` or `retireOldPassword` would fail. Changes nothing.
    func dryRunSetOwnPassword() throws(Failure) -> Warnings

    /// In an administrator's session, creates the user of `alternateLogin` if needed, sets its new password, and gives
    /// it the same privileges as the user of `sourceSession`. Completes any work that an earlier call left unfinished.
    func ensureAlternateUser(_ alternateLogin: Login, clonedFrom sourceSession: Self) throws(Failure) -> Warnings

    /// Fails if `ensureAlternateUser` would fail. Changes nothing.
    func dryRunEnsureAlternateUser(_ alternateUser: String, clonedFrom sourceSession: Self) throws(Failure) -> Warnings

    /// Logs in as the application's client would.
    static func openAsApplication(_ login: Login, as label: LoginLabel) throws(Failure) -> Self

    /// Looks for evidence that the application's client, with these defaults, ends up with another login.
    func clientMismatch(_ defaults: ClientDefaults, alternates: Bool) throws(Failure) -> ClientMismatch?

    /// Logs in as the administrator of alternating users.
    static func openAsAdministrator(_ login: Login) throws(Failure) -> Self

    /// In an administrator's session that was refused, returns the statements with which a superuser gives it the
    /// rights that `ensureAlternateUser` needs. Changes nothing.
    func statementsForMissingRights(toCreate alternateUser: String, clonedFrom sourceSession: Self) throws(Failure)
        -> [String]
}

extension DatabaseSession {
    static func openAsAdministrator(_ login: Login) throws(Failure) -> Self { try open(login, as: .administrator) }

    static func openAsApplication(_ login: Login, as label: LoginLabel) throws(Failure) -> Self {
        try open(login, as: label)
    }

    /// A login to Redshift always has a database.
    func clientMismatch(_ defaults: ClientDefaults, alternates: Bool) throws(Failure) -> ClientMismatch? { nil }

    /// Redshift's administrator is a superuser.
    func statementsForMissingRights(toCreate alternateUser: String, clonedFrom sourceSession: Self) throws(Failure)
        -> [String]
    { [] }

    /// PostgreSQL and Redshift refuse an expired password.
    var isPasswordExpired: Bool { false }

    /// PostgreSQL and Redshift have only one account per user name.
    func checkNoSameNameAccount(has oldPassword: String) throws(Failure) {}

    /// Logs in with the encryption that the secret specifies. `label` identifies the login in error messages.
    static func open(_ login: Login, as label: LoginLabel) throws(Failure) -> Self {
        do throws(Failure) {
            do throws(Failure) {
                return try Self(login, caFile: login.encryption == .plaintext ? nil : Trust.file)
            } catch  where error.stage == .connection && login.encryption == .verifiedTLSOrPlaintext {
                return try Self(login, caFile: nil)
            }
        } catch {
            let isTLSError =
                error.stage == .connection && (error.reason.contains("SSL") || error.reason.contains("certificate"))
                && !error.reason.hasSuffix(login.turningTLSOff)
            // No trust file helps a server that offers no TLS.
            let advice =
                error.reason.contains("does not support")
                ? "Turn TLS on in the server. Otherwise, \(login.turningTLSOff)" : login.tlsAdvice
            throw Failure(error, of: label, at: login.server, advice: isTLSError ? advice : nil)
        }
    }
}
