/// What PostgreSQL, its clients and its poolers derive from the user's name.
extension PostgreSQLSession {
    static func openAsApplication(_ login: Login, as label: LoginLabel) throws(Failure) -> Self {
        do throws(Failure) {
            return try login.database == nil ? openDefaultDatabase(login, as: label) : open(login, as: label)
        } catch  where label == .pending && error.reason.contains("pg_hba.conf") && error.refusal == nil {
            // Only a superuser can read those rules, so a check rarely finds this beforehand.
            throw Failure(error.stage, "\(error.reason). \(hbaAdvice)")
        }
    }

    /// Logs in to the database that libpq would choose. An application that names its database elsewhere may have no
    /// such one, so `postgres` is tried too; first for a JSON login, whose default it is in AWS.
    private static func openDefaultDatabase(_ login: Login, as label: LoginLabel) throws(Failure) -> Self {
        var (first, second) = (login, login)
        (first.database, second.database) = login.format.hasMembers ? (nil, login.user) : (login.user, nil)
        do throws(Failure) {
            return try open(first, as: label)
        } catch  where error.stage == .login && !error.isWrongPassword {
            return try open(second, as: label)
        }
    }

    /// A client can have relied on the default only if a database has the name of the original user.
    func clientMismatch(_ defaults: ClientDefaults, alternates: Bool) throws(Failure) -> ClientMismatch? {
        guard alternates, defaults.omitsDatabase else { return nil }
        let isClone = login.alternateUser.utf8.count < login.user.utf8.count
        let (original, clone) = isClone ? (login.alternateUser, login.user) : (login.user, login.alternateUser)
        try begin()
        let hasDatabase = try !connection.run("SELECT 1 FROM pg_database WHERE datname = \(original.asLiteral)").isEmpty
        let hasClone = try connection.role(clone) != nil
        // This program's own sessions are in `postgres`, or in the database of their user's name.
        let isAtDefault = try connection.run(
            "SELECT DISTINCT datname = usename FROM pg_stat_activity WHERE datname <> 'postgres' "
                + "AND usename IN (\(original.asLiteral), \(clone.asLiteral)) AND pid <> pg_backend_pid() "
                + (isClone ? "AND usename = \(clone.asLiteral)" : ""))
        try connection.run("ROLLBACK")
        let namesDatabaseElsewhere = defaults.isEstablished && Array(isAtDefault.joined()) == ["f"]
        // A pooler has database names of its own.
        guard hasDatabase || login.database == original else { return nil }
        let effect: ClientMismatch.Effect =
            if namesDatabaseElsewhere {
                .tolerated
            } else if defaults.urlOmitsDatabase {
                isClone ? .lockedOut : .harmful
            } else if defaults.isEstablished, hasClone {
                .tolerated
            } else {
                isClone ? .doubtfulNow : .harmful
            }
        let advice =
            defaults.urlOmitsDatabase
            ? "Add the database to each URL, as in postgres://HOST/\(original)"
            : login.format.hasMembers
                ? #"Add "dbname" to the secret"#
                : "Add a member for the database, such as DB_NAME. If the application names it elsewhere, rotate with "
                    + "--host \(login.server)/DATABASE"
        return ClientMismatch(
            effect: effect,
            reason:
                "the login names no database, so a client of '\(clone)' asks for the database '\(clone)' instead of "
                + "'\(original)'. \(advice)")
    }

    /// The role of this session. A pooler may have removed a suffix from the user's name, as in `app.PROJECT`. Any other
    /// role is one that the pooler logs in as by itself, whose password is not the application's.
    func ownRole() throws(Failure) -> String {
        guard login.user.contains(where: ".@|".contains) else { return login.user }
        let role = try connection.run("SELECT session_user").joined().joined()
        return [".", "@", "|"].contains { login.user.hasPrefix(role + $0) } ? role : login.user
    }

    /// Fails unless the users of a pair can be named after this session's user.
    func checkHasNoPoolerSuffix() throws(Failure) {
        let role = try ownRole()
        guard !login.hasUser(role) else { return }
        throw Failure(
            .secret,
            "a pooler takes '\(login.user)' for the role '\(role)', and users alternate only with the role's own name. "
                + "Rotate the URL of the database itself, and give the pooler's address as --same-database")
    }

    /// In the administrator's transaction, compares what pg_hba.conf lets the two users do, if it may be read. A pair
    /// that exists only gets a warning, since its application may not need the line.
    func checkHBARules(of current: Login, other: String, isNew: Bool) throws(Failure) -> Warnings {
        let lines = try connection.hbaLines(admitting: current.user, butNot: other, to: current.database)
        guard !lines.isEmpty else { return [] }
        let reason =
            "pg_hba.conf admits '\(current.user)' but not '\(other)' in line \(lines.summary). \(Self.hbaAdvice)"
        guard !isNew else { throw Failure(.userComparison, reason) }
        return [reason]
    }

    private static let hbaAdvice =
        "With alternating users, write +app in place of a user app there, and samerole in place of sameuser"
}
