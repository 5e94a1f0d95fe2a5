/// A user's session in MySQL or MariaDB. Neither has transactions for account changes, so every statement is safe to
/// repeat.
struct MySQLSession: DatabaseSession {
    let connection: MySQLConnection
    let login: Login

    init(_ login: Login, caFile: String?) throws(Failure) {
        self.login = login
        connection = try MySQLConnection(login, caFile: caFile)
    }

    var isEncrypted: Bool { connection.isEncrypted }
    var isPasswordExpired: Bool { connection.isPasswordExpired }

    /// The server does not reveal the account while the password is expired; in that case it is confirmed after the
    /// password is replaced.
    func confirmLogin() throws(Failure) {
        if !connection.isPasswordExpired { _ = try ownAccount() }
    }

    func setOwnPassword(_ password: String) throws(Failure) {
        guard connection.isPasswordExpired else { return try ownAccount().setPassword(password) }
        try SingleUserAccount.replaceExpiredPassword(of: login, by: password, connection)
        try ownAccount().setRemainingPasswords(password)
    }

    func checkNoSameNameAccount(has oldPassword: String) throws(Failure) {
        if !connection.isPasswordExpired { try ownAccount().checkNoSameNameAccount(has: oldPassword) }
    }

    func retireOldPassword() throws(Failure) -> Warnings { try ownAccount().retireOldPassword() }

    func dryRunSetOwnPassword() throws(Failure) -> Warnings {
        guard connection.isPasswordExpired else { return try ownAccount().dryRun() }
        return ["the password has expired, so the account's definition cannot be read; a rotation sets a new password"]
    }

    func ensureAlternateUser(_ alternateLogin: Login, clonedFrom sourceSession: Self) throws(Failure) -> Warnings {
        try pair(of: sourceSession, and: alternateLogin.user).ensureAlternateUser(alternateLogin)
            + sourceSession.definerWarnings()
    }

    func dryRunEnsureAlternateUser(_ alternateUser: String, clonedFrom sourceSession: Self) throws(Failure) -> Warnings
    {
        try pair(of: sourceSession, and: alternateUser).dryRun() + sourceSession.definerWarnings()
    }

    /// Statements about accounts need no database, and a new administrator may not use the application's yet.
    static func openAsAdministrator(_ login: Login) throws(Failure) -> Self {
        do throws(Failure) {
            return try open(login, as: .administrator)
        } catch  where error.stage == .login && !error.isWrongPassword && login.database != nil {
            var loginWithoutDatabase = login
            loginWithoutDatabase.database = nil
            return try open(loginWithoutDatabase, as: .administrator)
        }
    }

    func statementsForMissingRights(toCreate alternateUser: String, clonedFrom sourceSession: Self) throws(Failure)
        -> [String]
    {
        let account = try connection.account(sourceSession.login.user, at: sourceSession.ownAccount().hostPattern)
        var rights = try MySQLMissingRights(
            connection, grantee: connection.account(login.user, at: ownAccount().hostPattern), account: account)
        do throws(Failure) {
            try pair(of: sourceSession, and: alternateUser).addMissingRights(to: &rights)
        } catch  where error.stage == .permissions {
            // The administrator may not read the accounts yet, but the user may read its own grants.
            let grants = try sourceSession.connection.run("SHOW GRANTS FOR \(account)")
            let traits = grants.compactMap { Grant($0) }.flatMap(\.traits)
            try rights.add(for: traits, of: account, hasPartialRevokes: traits.hasPartialRevokes)
        }
        return rights.statements
    }

    private func pair(of sourceSession: Self, and alternateUser: String) throws(Failure) -> MySQLPair {
        try checkNotExpired()
        return try MySQLPair(
            connection, currentUser: sourceSession.login.user, otherUser: alternateUser,
            hostPattern: sourceSession.ownAccount().hostPattern)
    }

    /// The account that the server chose for the login.
    private func ownAccount() throws(Failure) -> SingleUserAccount {
        try checkNotExpired()
        let (user, hostPattern) = try connection.currentUser()
        guard login.hasUser(user) else {
            throw Failure(
                .login,
                "the server takes '\(login.user)' for another account, \(connection.account(user, at: hostPattern))")
        }
        return SingleUserAccount(connection: connection, login: login, hostPattern: hostPattern)
    }

    func checkNotExpired() throws(Failure) {
        guard connection.isPasswordExpired else { return }
        throw Failure(.login, "the password of '\(login.user)' has expired; a single-user function can replace it")
    }
}
