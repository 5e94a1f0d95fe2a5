/// Personal users in PostgreSQL. The mark is the role's comment, which takes CREATEROLE to change.
struct PostgreSQLPersonalUsers: PersonalUsers {
    struct User: PersonalUser {
        let name: String
    }

    /// The predefined roles that reach the server's files or programs, or can end the administrator's session.
    private static let unsafeRoles = [
        "pg_execute_server_program", "pg_read_server_files", "pg_write_server_files", "pg_signal_backend",
    ]

    private let session: PostgreSQLSession
    private let mark: String
    /// Replaces the mark while a rotation has disabled the login, to tell that from a NOLOGIN set by hand.
    private var lockedMark: String { mark + " (locked by a rotation)" }
    private var connection: PostgreSQLConnection { session.connection }

    init(_ administrator: PostgreSQLSession, owner: String) {
        session = administrator
        mark = "Conclave personal login \(owner)"
    }

    func markedUsers() throws(Failure) -> [User] {
        try transaction { () throws(Failure) in try roles(markedWith: [mark, lockedMark]).map(User.init) }
    }

    func checkDirectConnection() throws(Failure) {
        guard try session.isBehindPooler() else { return }
        throw Failure(
            .secret,
            "the administrator's secret names a pooler, whose connections no rotation can end. Give it the database's "
                + "own host and port, and let people connect there")
    }

    func checkName(_ name: String) throws(Failure) {
        try PostgreSQLSession.checkLength(of: name)
        try transaction { () throws(Failure) in
            guard try connection.role(name) != nil else { return }
            guard try roles(markedWith: [mark, lockedMark]).contains(name) else { throw .foreignUser(name) }
        }
    }

    /// Checks every role that a member could switch to. In the role of a user who can log in, the member could change
    /// that user's password.
    func checkRole(_ role: String) throws(Failure) {
        try PostgreSQLSession.checkLength(of: role)
        try transaction { () throws(Failure) in
            guard try connection.role(role) != nil else { throw .missingRole(role) }
            let rows = try connection.run(
                """
                SELECT rolname = \(role.asLiteral), rolname, CASE
                    WHEN rolsuper THEN 'is a superuser' WHEN rolcreaterole THEN 'can create roles'
                    WHEN rolcanlogin THEN 'can log in' WHEN rolreplication THEN 'can replicate'
                    WHEN rolname IN (\(Self.unsafeRoles.map(\.asLiteral).joined(separator: ", "))) THEN 'controls the server'
                    WHEN EXISTS (SELECT FROM pg_auth_members WHERE member = r.oid AND admin_option) THEN 'can grant roles' END
                FROM pg_roles r WHERE pg_has_role(\(role.asLiteral), oid, 'MEMBER') ORDER BY 1 DESC, 2
                """)
            guard let row = rows.first(where: { !$0[2].isEmpty }) else { return }
            throw .unsafeRole(role, row[0] == "t" ? row[2] : "is a member of '\(row[1])', which \(row[2])")
        }
    }

    func dryRun(_ login: Login, memberOf role: String) throws(Failure) {
        try transaction(endingWith: "ROLLBACK") { () throws(Failure) in
            if try connection.role(login.user) == nil { try create(login.user) }
            try grant(role, to: login.user)
            try session.setPassword(PostgreSQLSession.dryRunPassword, for: login.user, asMD5: login.wantsMD5)
            try actAs(login.user)
        }
    }

    func createUser(_ name: String) throws(Failure) -> User {
        try transaction { () throws(Failure) in try create(name) }
        return User(name: name)
    }

    func lock(_ user: User) throws(Failure) {
        try transaction { () throws(Failure) in
            guard try connection.role(user.name)?.canLogIn == true else { return }
            try connection.run("SET LOCAL lock_timeout = '1s'; ALTER ROLE \(user.name.asIdentifier) NOLOGIN")
            try setMark(lockedMark, on: user.name)
        }
    }

    func terminateSessions(of user: User) throws(Failure) -> Int {
        try transaction { () throws(Failure) in
            try actAs(user.name)
            return try connection.run(
                "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = \(user.name.asLiteral)"
            ).count
        }
    }

    func activate(_ user: User, with login: Login, memberOf role: String) throws(Failure) -> Warnings {
        try transaction { () throws(Failure) in
            func otherRoles() throws(Failure) -> [String] {
                try connection.role(user.name)?.memberships.map(\.role).filter { $0 != role } ?? []
            }
            let formerRoles = try otherRoles()
            for other in formerRoles {
                try connection.run("REVOKE \(other.asIdentifier) FROM \(user.name.asIdentifier)")
            }
            // Since PostgreSQL 16, REVOKE skips the memberships that somebody else has granted.
            let extras = try otherRoles() + (connection.role(user.name)?.attributes ?? [])
            guard extras.isEmpty else {
                throw Failure(.permissions, "'\(user.name)' has more than its role: \(extras.summary). Revoke that")
            }
            try grant(role, to: user.name)
            try session.setPassword(login.password, for: user.name, asMD5: login.wantsMD5)
            let warnings = try session.passwordWarnings(for: login) + .removedRoles(formerRoles, of: user.name)
            guard try !roles(markedWith: [lockedMark]).isEmpty else { return warnings + .lockedByHand(user.name) }
            try connection.run("ALTER ROLE \(user.name.asIdentifier) LOGIN")
            try setMark(mark, on: user.name)
            return warnings
        }
    }

    func hasReplicas() throws(Failure) -> Bool {
        try !connection.run("SELECT 1 FROM pg_catalog.pg_stat_replication").isEmpty
    }

    // MARK: Statements within a transaction

    private func transaction<Result>(endingWith end: String = "COMMIT", _ body: () throws(Failure) -> Result)
        throws(Failure) -> Result
    {
        try session.begin()
        do throws(Failure) {
            let result = try body()
            try connection.run(end)
            return result
        } catch {
            if error.stage == .permissions { try connection.run("ROLLBACK") }
            throw error
        }
    }

    private func roles(markedWith marks: [String]) throws(Failure) -> [String] {
        try connection.run(
            """
            SELECT rolname FROM pg_roles r JOIN pg_shdescription ON objoid = r.oid AND classoid = 'pg_authid'::regclass
            WHERE description IN (\(marks.map(\.asLiteral).joined(separator: ", ")))
            """
        ).map { $0[0] }
    }

    private func create(_ name: String) throws(Failure) {
        try connection.run("CREATE ROLE \(name.asIdentifier) NOLOGIN")
        try setMark(lockedMark, on: name)
    }

    private func setMark(_ mark: String, on name: String) throws(Failure) {
        try connection.run("COMMENT ON ROLE \(name.asIdentifier) IS \(mark.asLiteral)")
    }

    private func grant(_ role: String, to name: String) throws(Failure) {
        // The server's own error does not say what to do.
        if try connection.lacksAdminOption(on: role) {
            let administrator = try connection.run("SELECT quote_ident(current_user)").joined().joined()
            throw Failure(.permissions, "the administrator may not grant '\(role)'")
                .advising(["GRANT \(role.asIdentifier) TO \(administrator) WITH ADMIN OPTION"])
        }
        try connection.run("GRANT \(role.asIdentifier) TO \(name.asIdentifier)")
    }

    /// Switches to the user's role, which may end the user's sessions. That needs neither a superuser nor INHERIT.
    private func actAs(_ name: String) throws(Failure) {
        let privilege = "CASE WHEN current_setting('server_version_num')::int < 160000 THEN 'MEMBER' ELSE 'SET' END"
        if try connection.run("SELECT pg_has_role(\(name.asLiteral), \(privilege))") != [["t"]] {
            try connection.run("GRANT \(name.asIdentifier) TO SESSION_USER")
        }
        try connection.run("SET LOCAL ROLE \(name.asIdentifier)")
    }
}
