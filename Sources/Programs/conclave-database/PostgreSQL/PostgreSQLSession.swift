/// Manages passwords and roles in PostgreSQL. Each change is one transaction; a dry run is the same transaction, rolled
/// back.
struct PostgreSQLSession: DatabaseSession {
    let connection: PostgreSQLConnection
    let login: Login

    init(_ login: Login, caFile: String?) throws(Failure) {
        try Self.checkLength(of: login.user)
        self.login = login
        connection = try PostgreSQLConnection(login, caFile: caFile)
    }

    var isEncrypted: Bool { connection.isEncrypted }

    func confirmLogin() throws(Failure) { try connection.confirmPassword(of: login.user) }

    func setOwnPassword(_ password: String) throws(Failure) {
        try commitOwnPassword(password, asMD5: login.wantsMD5)
        let hasSuffix = try !login.hasUser(ownRole())
        let hasPooler = try isBehindPooler() || hasSuffix
        guard hasPooler || login.wantsMD5 else { return }
        // A pooler with its own password list would reject the new password, and so would a server that requires SCRAM
        // if the hash is MD5. Test a login while this session can still revert the change.
        var newLogin = login
        newLogin.password = password
        do throws(Failure) {
            _ = try Self.open(newLogin, as: .newPassword)
        } catch {
            guard error.isWrongPassword else { throw error }
            try commitOwnPassword(login.password, asMD5: login.wantsMD5 && hasPooler)
            guard hasPooler else {
                throw Failure(
                    .login,
                    #"the server refuses MD5 passwords, so the old password is set again. Remove "password_encryption" from the secret"#
                )
            }
            throw Failure(
                .login, "a pooler refuses the new password, so the old one is set again. \(Self.poolerAdvice)")
        }
    }

    /// A role has only one password, so this only collects warnings.
    func retireOldPassword() throws(Failure) -> Warnings {
        try begin()
        let warnings: Warnings
        do throws(Failure) {
            var ownLogin = login
            ownLogin.user = try ownRole()
            warnings = try passwordWarnings(for: ownLogin)
        } catch {
            guard error.stage == .permissions else { throw error }
            try connection.run("ROLLBACK")
            return [
                "the role's definition cannot be read, so it is unknown whether its passwords expire: \(error.reason)"
            ]
        }
        try connection.run("ROLLBACK")
        return warnings
    }

    func dryRunSetOwnPassword() throws(Failure) -> Warnings {
        try begin()
        try setPassword(Self.dryRunPassword, for: ownRole(), asMD5: login.wantsMD5)
        try connection.run("ROLLBACK")
        return try retireOldPassword() + poolerWarnings()
    }

    func ensureAlternateUser(_ alternateLogin: Login, clonedFrom sourceSession: Self) throws(Failure) -> Warnings {
        try Self.checkLength(of: alternateLogin.user)
        try sourceSession.checkHasNoPoolerSuffix()
        try begin()
        let isNew = try connection.role(alternateLogin.user) == nil
        let pairWarnings = try PostgreSQLPair(connection, current: sourceSession.login.user, other: alternateLogin.user)
            .ensureUsersMatch(
                isDryRun: false)
        try setPassword(alternateLogin.password, for: alternateLogin.user, asMD5: alternateLogin.wantsMD5)
        let loginWarnings =
            try passwordWarnings(for: alternateLogin)
            + checkHBARules(of: sourceSession.login, other: alternateLogin.user, isNew: isNew)
        try connection.run("COMMIT")
        return pairWarnings + loginWarnings
    }

    func dryRunEnsureAlternateUser(_ alternateUser: String, clonedFrom sourceSession: Self) throws(Failure) -> Warnings
    {
        try Self.checkLength(of: alternateUser)
        try sourceSession.checkHasNoPoolerSuffix()
        try begin()
        let isNew = try connection.role(alternateUser) == nil
        let pairWarnings = try PostgreSQLPair(connection, current: sourceSession.login.user, other: alternateUser)
            .ensureUsersMatch(isDryRun: true)
        // Also test the current user, whose password the following rotation must set.
        for user in [alternateUser, sourceSession.login.user] {
            try setPassword(Self.dryRunPassword, for: user, asMD5: sourceSession.login.wantsMD5)
        }
        let loginWarnings =
            try passwordWarnings(for: sourceSession.login)
            + checkHBARules(of: sourceSession.login, other: alternateUser, isNew: isNew)
        try connection.run("ROLLBACK")
        return try pairWarnings + loginWarnings + poolerWarnings()
    }

    static func openAsAdministrator(_ login: Login) throws(Failure) -> Self {
        do throws(Failure) {
            return try open(login, as: .administrator)
        } catch  where error.stage == .login && error.reason.contains("42501") {
            // SQLSTATE 42501 means a missing privilege.
            let database = (login.database ?? "postgres").asIdentifier
            throw error.advising(["GRANT CONNECT ON DATABASE \(database) TO \(login.user.asIdentifier)"])
        }
    }

    func statementsForMissingRights(toCreate alternateUser: String, clonedFrom sourceSession: Self) throws(Failure)
        -> [String]
    {
        try connection.run("ROLLBACK")
        try begin()
        let statements = try connection.statementsForMissingRights(toAlter: [sourceSession.login.user, alternateUser])
        try connection.run("ROLLBACK")
        return statements
    }

    /// A random throwaway password for dry runs.
    static var dryRunPassword: String { String(UInt128.random(in: .min ... .max), radix: 36) }

    /// The server would silently truncate a longer name, possibly to another user's name.
    static func checkLength(of user: String) throws(Failure) {
        guard user.utf8.count <= 63 else {
            throw Failure(.secret, "the name '\(user)' is longer than the 63 bytes that PostgreSQL keeps")
        }
    }

    /// Begins a transaction that overrides defaults set by the user or the database owner. This ensures that none of
    /// their functions run, a commit survives a crash, a dropped connection holds no lock against a retry, and
    /// timestamps round-trip unchanged.
    func begin() throws(Failure) {
        try connection.run(
            """
            BEGIN READ WRITE; SET LOCAL ROLE NONE; SET LOCAL search_path = pg_catalog, pg_temp; SET LOCAL DateStyle = ISO; SET LOCAL TimeZone = UTC;
            SET LOCAL statement_timeout = '\(serverTimeoutSeconds)s'; SET LOCAL idle_in_transaction_session_timeout = '\(serverTimeoutSeconds)s';
            SELECT set_config('synchronous_commit', 'on', true) WHERE current_setting('synchronous_commit') = 'off'
            """)
    }

    // MARK: Passwords

    private func commitOwnPassword(_ password: String, asMD5: Bool) throws(Failure) {
        try begin()
        try setPassword(password, for: ownRole(), asMD5: asMD5)
        try connection.run("COMMIT")
    }

    /// Uses SCRAM unless the secret asks for MD5, regardless of the server's `password_encryption`: every password
    /// method in pg_hba.conf supports SCRAM, but not all support MD5.
    func setPassword(_ password: String, for user: String, asMD5: Bool) throws(Failure) {
        try connection.run(
            "ALTER ROLE \(user.asIdentifier) PASSWORD \(connection.verifier(of: password, for: user, asMD5: asMD5).asLiteral)"
        )
    }

    func passwordWarnings(for login: Login) throws(Failure) -> Warnings {
        var warnings: Warnings = []
        if let validUntil = try connection.role(login.user)?.validUntil {
            warnings.append(
                "no password of '\(login.user)' works after \(validUntil) (VALID UNTIL), and a rotation does not move that date"
            )
        }
        if !login.wantsMD5, try connection.run("SHOW password_encryption") == [["md5"]] {
            let advice =
                login.format.hasMembers
                ? #"for clients without SCRAM, add "password_encryption": "md5" to the secret"#
                : "upgrade any client that lacks SCRAM"
            warnings.append("the server prefers MD5, but gets SCRAM; \(advice)")
        }
        return warnings
    }

    // MARK: Poolers

    private static let poolerAdvice =
        "The pooler must ask the database for passwords (PgBouncer: auth_query, and the user not in auth_file)"

    func isBehindPooler() throws(Failure) -> Bool {
        try connection.run("SELECT pg_catalog.pg_backend_pid()") != [[String(connection.backendPID)]]
    }

    private func poolerWarnings() throws(Failure) -> Warnings {
        try isBehindPooler() ? ["a pooler answers. \(Self.poolerAdvice)"] : []
    }
}
