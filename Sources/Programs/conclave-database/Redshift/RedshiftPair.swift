/// Alternating users in Redshift, managed inside a transaction of the administrator. A Redshift user cannot be a member
/// of another user, so every trait is copied.
///
/// Redshift lacks most of PostgreSQL's functions, so the queries are simple and arrays are parsed on the client.
struct RedshiftPair: UserPair {
    private let connection: PostgreSQLConnection
    private let names: UserNames
    /// Needed because Redshift accepts VALID UNTIL only together with a password.
    private let passwordClause: String
    /// Whether the administrator can see the users in Redshift's system views, which show all rows only to a superuser.
    private let canReadSystemViews: Bool

    init(_ connection: PostgreSQLConnection, current: String, other: String, passwordClause: String) throws(Failure) {
        self.connection = connection
        self.passwordClause = passwordClause
        names = UserNames(current: current, other: other, otherIsOriginal: other.utf8.count < current.utf8.count)
        let views = try connection.run("SELECT 1 FROM pg_class WHERE relname IN ('svv_user_info', 'svv_user_grants')")
        let rows =
            views.count < 2
            ? [] : try connection.run("SELECT 1 FROM svv_user_info WHERE user_name = \(current.asLiteral)")
        canReadSystemViews = !rows.isEmpty
    }

    /// Returns warnings about what is neither compared nor copied.
    func limitationWarnings() -> Warnings {
        [
            "privileges in other databases, on columns and on datashares, scoped permissions and attached policies are not copied"
        ]
            + (canReadSystemViews
                ? [] : ["the administrator cannot read svv_user_info, so roles and limits are not copied"])
    }

    func compare() throws(Failure) -> UserComparison {
        let objects = try objects()
        return UserComparison(
            names, current: try traits(of: names.current, objects), other: try traits(of: names.other, objects))
    }

    func apply(_ change: AccountTrait.Change) throws(Failure) {
        try connection.run(change.statement(for: names.other.asIdentifier))
    }

    private func traits(of user: String, _ objects: [RedshiftObject]) throws(Failure) -> [AccountTrait] {
        let rows = try connection.run(
            "SELECT usesysid, usecreatedb, usesuper, valuntil, useconfig FROM pg_user WHERE usename = \(user.asLiteral)"
        )
        guard let row = rows.first else { throw Failure(.permissions, "the server has no user '\(user)'") }
        var traits = row[4].arrayElements.map { RoleSetting($0).trait }
        if row[1] == "t" { traits.append(.option("CREATEDB", "CREATEDB", default: "NOCREATEDB")) }
        if row[2] == "t" { traits.append(.option("CREATEUSER", "CREATEUSER", default: "NOCREATEUSER")) }
        if !["", "infinity"].contains(row[3]) {
            let prefix = "\(passwordClause) VALID UNTIL"
            traits.append(.option("VALID UNTIL", "\(prefix) \(row[3].asLiteral)", default: "\(prefix) 'infinity'"))
        }
        for group in try connection.run("SELECT groname, grolist FROM pg_group")
        where group[1].arrayElements.contains(row[0]) {
            let prefix = "ALTER GROUP \(group[0].asIdentifier)"
            traits.append(
                AccountTrait(
                    "the group '\(group[0])'", addStatement: AccountTrait.Change("\(prefix) ADD USER"),
                    removeStatement: AccountTrait.Change("\(prefix) DROP USER")))
        }
        if canReadSystemViews { traits += try limits(of: user) + roles(of: user) }
        return traits + objects.flatMap { $0.traits(of: user) }
    }

    private func limits(of user: String) throws(Failure) -> [AccountTrait] {
        var traits: [AccountTrait] = []
        let query =
            "SELECT connection_limit, session_timeout, syslog_access FROM svv_user_info WHERE user_name = \(user.asLiteral)"
        for row in try connection.run(query).map({ $0.map { $0.filter { $0 != " " } } }) {
            if let limit = Int(row[0]), limit >= 0 {
                traits.append(
                    .option("CONNECTION LIMIT", "CONNECTION LIMIT \(limit)", default: "CONNECTION LIMIT UNLIMITED"))
            }
            if let seconds = Int(row[1]), seconds > 0 {
                traits.append(
                    .option("SESSION TIMEOUT", "SESSION TIMEOUT \(seconds)", default: "RESET SESSION TIMEOUT"))
            }
            if row[2] == "UNRESTRICTED" {
                traits.append(
                    .option("SYSLOG ACCESS", "SYSLOG ACCESS UNRESTRICTED", default: "SYSLOG ACCESS RESTRICTED"))
            }
        }
        return traits
    }

    private func roles(of user: String) throws(Failure) -> [AccountTrait] {
        try connection.run("SELECT role_name, admin_option FROM svv_user_grants WHERE user_name = \(user.asLiteral)")
            .flatMap { row -> [AccountTrait] in
                let grant = "GRANT ROLE \(row[0].asIdentifier) TO"
                let role = "ROLE \(row[0].asIdentifier) FROM"
                let baseTrait = AccountTrait(
                    "the role '\(row[0])'", addStatement: AccountTrait.Change(grant),
                    removeStatement: AccountTrait.Change("REVOKE \(role)"))
                guard row[1] == "t" else { return [baseTrait] }
                let remove = AccountTrait.Change("REVOKE ADMIN OPTION FOR \(role)")
                return [
                    AccountTrait(
                        "ADMIN OPTION for \(baseTrait.name)",
                        addStatement: AccountTrait.Change(grant, "WITH ADMIN OPTION"),
                        removeStatement: remove), baseTrait,
                ]
            }
    }

    /// Returns all databases and the objects in the administrator's database, except those in system and temporary
    /// schemas.
    private func objects() throws(Failure) -> [RedshiftObject] {
        let userSchemaFilter = "substring(nspname, 1, 3) <> 'pg_' AND nspname <> 'information_schema'"
        var objects: [RedshiftObject] = []
        func add(_ query: String, named name: ([String]) -> String) throws(Failure) {
            objects += try connection.run(query).map {
                RedshiftObject(name: name(Array($0[2...])), owner: $0[0], accessList: $0[1])
            }
        }
        try add("SELECT pg_get_userbyid(datdba), datacl, datname FROM pg_database") { "DATABASE \($0[0].asIdentifier)" }
        try add("SELECT pg_get_userbyid(nspowner), nspacl, nspname FROM pg_namespace WHERE \(userSchemaFilter)") {
            "SCHEMA \($0[0].asIdentifier)"
        }
        try add(
            """
            SELECT pg_get_userbyid(relowner), relacl, nspname, relname FROM pg_class JOIN pg_namespace n ON n.oid = relnamespace
            WHERE relkind IN ('r', 'v', 'm') AND \(userSchemaFilter)
            """
        ) { "TABLE \($0[0].asIdentifier).\($0[1].asIdentifier)" }
        // Redshift has prokind only in pg_proc_info, and PostgreSQL only in pg_proc.
        let procInfoQuery =
            "SELECT 1 FROM pg_class JOIN pg_namespace n ON n.oid = relnamespace WHERE relname = 'pg_proc_info' AND nspname = 'pg_catalog'"
        let routineTable = try connection.run(procInfoQuery).isEmpty ? "pg_proc" : "pg_proc_info"
        try add(
            """
            SELECT pg_get_userbyid(proowner), proacl, nspname, proname, oidvectortypes(proargtypes), prokind
            FROM \(routineTable) JOIN pg_namespace n ON n.oid = pronamespace WHERE \(userSchemaFilter)
            """
        ) { "\($0[3] == "p" ? "PROCEDURE" : "FUNCTION") \($0[0].asIdentifier).\($0[1].asIdentifier)(\($0[2]))" }
        return try objects + defaultPrivileges()
    }

    private func defaultPrivileges() throws(Failure) -> [RedshiftObject] {
        let kinds = ["r": "TABLES", "f": "FUNCTIONS", "p": "PROCEDURES"]
        // The columns are creator, schema, kind and access list. The name of the first differs between Redshift and
        // PostgreSQL.
        let rows = try connection.run(
            "SELECT d.*, nspname FROM pg_default_acl d LEFT JOIN pg_namespace n ON n.oid = defaclnamespace")
        let users = Dictionary(try connection.run("SELECT usesysid, usename FROM pg_user").map { ($0[0], $0[1]) }) {
            first, _ in first
        }
        return rows.map { Array($0.suffix(5)) }.compactMap { row in
            // Skip rules for objects that the two users create: owning an object already counts as a difference.
            guard let creator = users[row[0]], ![names.current, names.other].contains(creator), let kind = kinds[row[2]]
            else { return nil }
            let scope = row[4].isEmpty ? "" : " IN SCHEMA \(row[4].asIdentifier)"
            let prefix = "ALTER DEFAULT PRIVILEGES FOR USER \(creator.asIdentifier)\(scope) "
            return RedshiftObject(name: kind, owner: creator, accessList: row[3], prefix: prefix)
        }
    }
}
