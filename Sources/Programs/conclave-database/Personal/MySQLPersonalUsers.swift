/// Personal users in MySQL and MariaDB, neither of which has transactions for accounts.
///
/// The mark is a privilege on a table that does not exist, and that is named after the secret. A comment cannot serve:
/// MariaDB has none, and MySQL lets users change theirs together with their password. A role would need ROLE_ADMIN.
struct MySQLPersonalUsers: PersonalUsers {
    struct User: PersonalUser {
        let name: String
        let hostPattern: String
    }

    /// Begins the names of the roles and accounts that a rotation creates for itself.
    private static let reservedPrefix = "conclave-"
    private static let markDatabase = "conclave-logins"
    /// MySQL's limit for a name.
    private static let nameLengthMax = 32
    /// The privileges that a role may have on the whole server, or on the database of accounts.
    private static let readOnlyPrivileges = [
        "SELECT", "SHOW VIEW", "SHOW DATABASES", "SHOW_ROUTINE", "PROCESS", "REPLICATION CLIENT", "BINLOG MONITOR",
        "SLAVE MONITOR",
    ]

    private let connection: MySQLConnection
    private let markTable: String
    /// A role that exists while a rotation has locked the user, to tell that from a lock set by hand.
    private let lockRole: String
    /// The name under which a user is created. It gets its own name once it has the mark.
    private let newUser: String

    init(_ administrator: MySQLSession, owner: String) throws(Failure) {
        try administrator.checkNotExpired()
        connection = administrator.connection
        try connection.checkWritable()
        // A statement that the person blocks must fail before the connection times out, so that it can be retried.
        try connection.run("SET SESSION lock_wait_timeout = 1")
        // Without an active role, MySQL's KILL waits for the cache of privileges while it holds its target. That
        // deadlocks the server if the target is changing a password.
        if !connection.isMariaDB { try connection.run("SET ROLE ALL") }
        let hash = try connection.run("SELECT SHA2(\(connection.literal(owner)), 256)").joined()
        guard hash.utf8.count == 64, hash.allSatisfy(\.isHexDigit) else {
            throw Failure(.permissions, "the server has no function SHA2")
        }
        func name(_ purpose: String) -> String {
            String((Self.reservedPrefix + purpose + hash).prefix(Self.nameLengthMax))
        }
        (markTable, lockRole, newUser) = (hash, name("lock-"), name("new-"))
    }

    func markedUsers() throws(Failure) -> [User] {
        let query =
            "SELECT user, host FROM mysql.tables_priv WHERE db = '\(Self.markDatabase)' AND table_name = '\(markTable)'"
        return try connection.rows(query).filter { $0[0] != newUser }.map { User(name: $0[0], hostPattern: $0[1]) }
    }

    /// MySQL's protocol does not reveal a proxy.
    func checkDirectConnection() {}

    /// Sessions are found by the user's name, so no other account and none of the server's own threads may have it.
    func checkName(_ name: String) throws(Failure) {
        guard !name.utf8.starts(with: Self.reservedPrefix.utf8), name != "event_scheduler",
            name.unicodeScalars.allSatisfy({ !$0.properties.isWhitespace && $0.value <= 0xFFFF })
        else { throw Failure(.secret, "the name '\(name)' is reserved, or has a space or an emoji. Choose another") }
        let hosts = try connection.run("SELECT host FROM mysql.user WHERE user = \(connection.literal(name))")
        guard try Set(hosts).isSubset(of: markedUsers().map(\.hostPattern)) else { throw .foreignUser(name) }
    }

    func checkRole(_ role: String) throws(Failure) {
        guard try exists(role: role) else { throw .missingRole(role) }
        // A role of MySQL is a locked account.
        if !connection.isMariaDB, try !isLocked(quoted(role: role)) { throw .unsafeRole(role, "can log in") }
        var accounts = [quoted(role: role)]
        // MariaDB lists the grants of nested roles by itself.
        var unvisited = connection.isMariaDB ? [] : [User(name: role, hostPattern: "%")]
        while let next = unvisited.popLast() {
            for nested in try roles(of: next) where !accounts.contains(quoted(nested)) {
                accounts.append(quoted(nested))
                unvisited.append(nested)
            }
        }
        for account in accounts {
            let privileges = try privileges(inOutputOf: "SHOW GRANTS FOR \(account)")
            if let unsafe = privileges.first(where: Self.isUnsafe) { throw .unsafeRole(role, "has \(unsafe)") }
        }
    }

    func dryRun(_ login: Login, memberOf role: String) throws(Failure) {
        if let privilege = try missingPrivileges().first { throw Self.failure(lacking: privilege) }
        guard try mayGrant(role) else { throw Failure(.permissions, "the administrator may not grant '\(role)'") }
    }

    func statementsForMissingRights(toGrant role: String) throws(Failure) -> [String] {
        let grantee = try connection.currentAccount()
        let statements = try missingPrivileges().map { "GRANT \($0) TO \(grantee)" }
        // Without SELECT on `mysql`, the role is assumed to exist.
        guard try !mayGrant(role), (try? exists(role: role)) != false else { return statements }
        return statements + ["GRANT \(quoted(role: role)) TO \(grantee) WITH ADMIN OPTION"]
    }

    func createUser(_ name: String) throws(Failure) -> User {
        let account = connection.account(newUser, at: "%")
        try connection.run("DROP USER IF EXISTS \(account)")
        try connection.run("CREATE ROLE IF NOT EXISTS \(quoted(role: lockRole))")
        // MySQL's password history would refuse a repeated step.
        let options = "PASSWORD HISTORY 0 PASSWORD REUSE INTERVAL 0 DAY"
        try connection.runWithPassword(
            "CREATE USER \(account)", by: Self.throwawayPassword, methods: [try passwordMethod()],
            "ACCOUNT LOCK \(connection.isMariaDB ? "" : options)")
        // Only CREATE can be granted on a table that does not exist. It is useless without the database.
        try connection.run("GRANT CREATE ON `\(Self.markDatabase)`.`\(markTable)` TO \(account)")
        try connection.run("RENAME USER \(account) TO \(connection.account(name, at: "%"))")
        return User(name: name, hostPattern: "%")
    }

    func lock(_ user: User) throws(Failure) {
        guard try !isLocked(quoted(user)) else { return }
        // MariaDB ignores lock_wait_timeout for its tables of accounts.
        let timeout = connection.isMariaDB ? "SET STATEMENT max_statement_time = 1 FOR " : ""
        try connection.run("\(timeout)CREATE ROLE IF NOT EXISTS \(quoted(role: lockRole))")
        try connection.run("\(timeout)ALTER USER \(quoted(user)) ACCOUNT LOCK")
    }

    /// It would add nothing: it takes the same right as a lock, and a login reads the lock together with the password.
    func discardPassword(of user: User) -> Bool { false }

    func terminateSessions(of user: User) throws(Failure) -> SessionSurvey {
        let survey = try MySQLSessionList(connection).terminateSessions(of: user.name, at: user.hostPattern)
        // Without this privilege, the process list silently lacks the sessions of other users.
        guard try hasPrivilege(among: ["PROCESS ON *.*"]) else { throw Self.failure(lacking: "PROCESS ON *.*") }
        return survey
    }

    func hiddenSessionsReason() throws(Failure) -> String? { try MySQLSessionList(connection).hiddenLoginsReason() }

    func activate(_ user: User, with login: Login, memberOf role: String) throws(Failure) -> Warnings {
        let account = quoted(user)
        let formerRoles = try roles(of: user).filter { $0.name != role }
        for former in formerRoles {
            try connection.run(
                "REVOKE \(connection.isMariaDB ? quoted(role: former.name) : quoted(former)) FROM \(account)")
        }
        try connection.run("GRANT \(quoted(role: role)) TO \(account)")
        try connection.run("SET DEFAULT ROLE \(quoted(role: role)) \(connection.isMariaDB ? "FOR" : "TO") \(account)")
        // Without this option, an event or a routine that runs as the user could set a password that the person knows.
        try connection.runWithPassword(
            "ALTER USER \(account)", by: login.password, methods: [try passwordMethod()],
            connection.isMariaDB ? "" : "PASSWORD REQUIRE CURRENT")
        if !connection.isMariaDB { try connection.run("ALTER USER \(account) DISCARD OLD PASSWORD") }
        let warnings = Warnings.removedRoles(formerRoles.map(\.name), of: user.name)
        guard try exists(role: lockRole) else { return warnings + .lockedByHand(user.name) }
        try connection.run("ALTER USER \(account) ACCOUNT UNLOCK")
        try connection.run("DROP ROLE \(quoted(role: lockRole))")
        return warnings
    }

    /// The members of a Galera cluster or of a replication group read no binary log from each other.
    func hasReplicas() throws(Failure) -> Bool {
        let readers = try connection.run(
            "SELECT id FROM information_schema.processlist WHERE command LIKE 'Binlog Dump%'")
        let clusterSettings = try connection.rows(
            "SHOW GLOBAL VARIABLES WHERE variable_name IN ('wsrep_on', 'group_replication_group_name')")
        return !readers.isEmpty || clusterSettings.contains { !["", "OFF"].contains($0[1]) }
    }

    // MARK: Accounts and roles

    /// Meets the usual rules for passwords, which also apply to a locked account.
    private static var throwawayPassword: String { String(UInt128.random(in: .min ... .max), radix: 36) + "-aaAA11-" }

    private func quoted(_ user: User) -> String { connection.account(user.name, at: user.hostPattern) }

    private func quoted(role: String) -> String {
        connection.isMariaDB ? connection.literal(role) : connection.account(role, at: "%")
    }

    private func exists(role: String) throws(Failure) -> Bool {
        let condition = connection.isMariaDB ? "is_role = 'Y'" : "host = '%'"
        return try !connection.run("SELECT 1 FROM mysql.user WHERE user = \(connection.literal(role)) AND \(condition)")
            .isEmpty
    }

    private func isLocked(_ account: String) throws(Failure) -> Bool {
        try connection.definition(of: account).traits.contains { $0.name == "ACCOUNT LOCK" }
    }

    /// A role of MariaDB has an empty host pattern.
    private func roles(of user: User) throws(Failure) -> [User] {
        let (name, host) = (connection.literal(user.name), connection.literal(user.hostPattern))
        let query =
            connection.isMariaDB
            ? "SELECT role, '' FROM mysql.roles_mapping WHERE user = \(name) AND host = \(host)"
            : "SELECT from_user, from_host FROM mysql.role_edges WHERE to_user = \(name) AND to_host = \(host)"
        return try connection.rows(query).map { User(name: $0[0], hostPattern: $0[1]) }
    }

    /// A personal user has the administrator's password plugin, and no other way to log in.
    private func passwordMethod() throws(Failure) -> AccountDefinition.AuthenticationMethod {
        guard let method = try connection.definition(of: "CURRENT_USER()").methods.first(where: \.storesPassword) else {
            throw Failure(.permissions, "the administrator must log in with a password that the server stores")
        }
        return method
    }

    // MARK: Privileges

    /// Returns the names of ``Grant/traits``, such as `SELECT ON *.*`.
    private func privileges(inOutputOf statement: String) throws(Failure) -> [String] {
        try connection.run(statement).compactMap { Grant($0, includingRoles: true) }.flatMap(\.traits).map(\.name)
    }

    private func hasPrivilege(among alternatives: [String]) throws(Failure) -> Bool {
        try privileges(inOutputOf: "SHOW GRANTS").contains(where: (alternatives + ["ALL PRIVILEGES ON *.*"]).contains)
    }

    /// Returns what a rotation needs and the administrator lacks, such as `PROCESS ON *.*`.
    private func missingPrivileges() throws(Failure) -> [String] {
        // Each privilege is followed by those that can stand in for it.
        var required = [
            ["CREATE USER ON *.*"], ["PROCESS ON *.*"],
            ["\(connection.isMariaDB ? "CONNECTION ADMIN" : "CONNECTION_ADMIN") ON *.*", "SUPER ON *.*"],
        ]
        required += ["CREATE", "GRANT OPTION"].map { ["\($0) ON `\(Self.markDatabase)`.*", "\($0) ON *.*"] }
        if connection.isMariaDB {
            required.append(["UPDATE ON `mysql`.*", "UPDATE ON *.*", "ALL PRIVILEGES ON `mysql`.*"])
        }
        var missing: [String] = []
        for choices in required where try !hasPrivilege(among: choices) { missing.append(choices[0]) }
        // The server decides here, since privileges on single tables can be enough.
        for table in ["mysql.user", "mysql.tables_priv"] where try !connection.mayRead(table) {
            return missing + ["SELECT ON `mysql`.*"]
        }
        return missing
    }

    private func mayGrant(_ role: String) throws(Failure) -> Bool {
        let grantable = try connection.run(
            "SELECT role_name FROM information_schema.applicable_roles WHERE is_grantable = 'YES'")
        let mayGrantAll = try hasPrivilege(among: ["ROLE_ADMIN ON *.*"])
        return grantable.contains(role) || mayGrantAll && !connection.isMariaDB
    }

    private static func failure(lacking privilege: String) -> Failure {
        Failure(.permissions, "the administrator lacks a privilege. Grant it \(privilege)")
    }

    private static func isUnsafe(_ privilege: String) -> Bool {
        if ["GRANT OPTION", "ADMIN OPTION", "PROXY"].contains(where: privilege.hasPrefix) { return true }
        let words = StatementTokenizer.split(privilege)
        guard words.first != "REVOKE", let onIndex = words.firstIndex(of: "ON"), let object = words.last,
            ["*.*", "`mysql`.", "`%`."].contains(where: object.hasPrefix)
        else { return false }
        return !readOnlyPrivileges.contains(words[..<onIndex].filter { !$0.hasPrefix("(") }.joined(separator: " "))
    }
}
