/// Personal users in PostgreSQL. The mark is the role's comment, which takes CREATEROLE to change.
struct PostgreSQLPersonalUsers: PersonalUsers {
    struct User: PersonalUser {
        let name: String
    }

    /// The predefined roles that reach the server's files or programs, or can end the administrator's session.
    private static let unsafeRoles = [
        "pg_execute_server_program", "pg_read_server_files", "pg_write_server_files", "pg_signal_backend",
    ]
    private static let isBeforeVersion16 = "current_setting('server_version_num')::int < 160000"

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
            try checkMayAlter(login.user)
            try grant(role, to: login.user)
            try session.setPassword(PostgreSQLSession.dryRunPassword, for: login.user, asMD5: login.wantsMD5)
            try actAs(login.user)
        }
    }

    func statementsForMissingRights(toGrant role: String) throws(Failure) -> [String] {
        try transaction { () throws(Failure) in
            let names = try connection.run("SELECT current_user, quote_ident(current_user)").joined().map { $0 }
            guard let attributes = try connection.role(names[0])?.attributes, !attributes.contains("SUPERUSER") else {
                return []
            }
            var statements = attributes.contains("CREATEROLE") ? [] : ["ALTER ROLE \(names[1]) CREATEROLE"]
            for name in try [role] + roles(markedWith: [mark, lockedMark])
            where try connection.lacksAdminOption(on: name) {
                statements.append("GRANT \(name.asIdentifier) TO \(names[1]) WITH ADMIN OPTION")
            }
            return statements
        }
    }

    func createUser(_ name: String) throws(Failure) -> User {
        try transaction { () throws(Failure) in try create(name) }
        return User(name: name)
    }

    func lock(_ user: User) throws(Failure) {
        try transaction { () throws(Failure) in
            guard try connection.role(user.name)?.canLogIn == true else { return }
            try checkMayAlter(user.name)
            try connection.run("SET LOCAL lock_timeout = '1s'; ALTER ROLE \(user.name.asIdentifier) NOLOGIN")
            try setMark(lockedMark, on: user.name)
        }
    }

    /// Every role may change its own password, so a member needs no further right for this.
    func discardPassword(of user: User) throws(Failure) -> Bool {
        try transaction { () throws(Failure) in
            try actAs(user.name)
            try connection.run("SET LOCAL lock_timeout = '1s'; ALTER ROLE \(user.name.asIdentifier) PASSWORD NULL")
        }
        return true
    }

    /// `usename` is the login, whichever role the session has taken since.
    func terminateSessions(of user: User) throws(Failure) -> SessionSurvey {
        try transaction { () throws(Failure) in
            func ids(_ query: String) throws(Failure) -> Set<UInt64> {
                Set(try connection.run(query).compactMap { UInt64($0[0]) })
            }
            // A member of pg_signal_backend may end sessions without any right on the user.
            let lacksAdminOption = try connection.lacksAdminOption(on: user.name)
            if try canActAs(user.name) || !lacksAdminOption { try actAs(user.name) }
            // A login is a transaction, which ends only after pg_stat_activity has the user. So in this order, no login
            // is missed.
            let inTransaction = try ids("SELECT pid FROM pg_locks WHERE locktype = 'virtualxid'")
            let identified = try ids("SELECT pid FROM pg_stat_activity WHERE usesysid IS NOT NULL OR datid IS NOT NULL")
            let own = try ids(
                "SELECT pid, pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = \(user.name.asLiteral)")
            return SessionSurvey(own: own, unidentified: inTransaction.subtracting(identified))
        }
    }

    func hiddenSessionsReason() -> String? { nil }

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

    /// A slot stands for a replica that is disconnected. Logical replication copies no users.
    func hasReplicas() throws(Failure) -> Bool {
        try !connection.run(
            """
            SELECT 1 FROM pg_catalog.pg_stat_replication FULL JOIN pg_catalog.pg_replication_slots ON pid = active_pid
            WHERE slot_type IS DISTINCT FROM 'logical'
            """
        ).isEmpty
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
        try becomeMember(of: name)
    }

    private func setMark(_ mark: String, on name: String) throws(Failure) {
        try connection.run("COMMENT ON ROLE \(name.asIdentifier) IS \(mark.asLiteral)")
    }

    private func grant(_ role: String, to name: String) throws(Failure) {
        guard try !connection.lacksAdminOption(on: role) else {
            throw Failure(.permissions, "the administrator may not grant '\(role)'")
        }
        try connection.run("GRANT \(role.asIdentifier) TO \(name.asIdentifier)")
    }

    private func checkMayAlter(_ name: String) throws(Failure) {
        guard try connection.lacksAdminOption(on: name) else { return }
        throw Failure(.permissions, "the administrator may not alter the user '\(name)'")
    }

    /// Switches to the user's role, which may end the user's sessions. That needs neither a superuser nor INHERIT.
    private func actAs(_ name: String) throws(Failure) {
        try becomeMember(of: name)
        try connection.run("SET LOCAL ROLE \(name.asIdentifier)")
    }

    private func canActAs(_ name: String) throws(Failure) -> Bool {
        let privilege = "CASE WHEN \(Self.isBeforeVersion16) THEN 'MEMBER' ELSE 'SET' END"
        return try connection.run("SELECT pg_has_role(\(name.asLiteral), \(privilege))") == [["t"]]
    }

    /// Since PostgreSQL 16, only ADMIN OPTION lets the administrator alter the user, and an upgrade of the server grants
    /// none. So on older servers, the administrator takes that option while CREATEROLE still allows it.
    private func becomeMember(of name: String) throws(Failure) {
        let takesAdminOption =
            try connection.run(
                """
                SELECT \(Self.isBeforeVersion16) AND rolcreaterole AND NOT pg_has_role(\(name.asLiteral), 'MEMBER WITH ADMIN OPTION')
                FROM pg_roles WHERE rolname = current_user
                """) == [["t"]]
        guard try !canActAs(name) || takesAdminOption else { return }
        try connection.run("GRANT \(name.asIdentifier) TO SESSION_USER\(takesAdminOption ? " WITH ADMIN OPTION" : "")")
    }
}
