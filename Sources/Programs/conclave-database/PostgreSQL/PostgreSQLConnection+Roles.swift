/// Catalog queries. By default every user may read the catalog, except for the pg_hba.conf rules.
extension PostgreSQLConnection {
    /// Returns nil if no such role exists.
    func role(_ name: String) throws(Failure) -> PostgreSQLRole? {
        let rows = try run(
            """
            SELECT oid, rolsuper, rolcreatedb, rolcreaterole, rolbypassrls, rolcanlogin, rolreplication, nullif(rolconnlimit, -1),
                nullif(rolvaliduntil, 'infinity'), rolvaliduntil < now()
            FROM pg_roles WHERE rolname = \(name.asLiteral)
            """)
        guard let row = rows.first else { return nil }
        let settings = try run(
            """
            SELECT unnest(setconfig), datname FROM pg_db_role_setting LEFT JOIN pg_database d ON d.oid = setdatabase
            WHERE setrole = \(row[0].asLiteral)
            """)
        return PostgreSQLRole(
            name: name,
            attributes: zip(["SUPERUSER", "CREATEDB", "CREATEROLE", "BYPASSRLS"], row[1...4]).filter { $1 == "t" }.map(
                \.0),
            canLogIn: row[5] == "t", canReplicate: row[6] == "t", connectionLimit: Int(row[7]),
            validUntil: row[8].isEmpty ? nil : row[8],
            isExpired: row[9] == "t", settings: settings.map { RoleSetting($0[0], in: $0[1]) },
            memberships: try memberships(of: row[0]))
    }

    /// Since PostgreSQL 16, a membership has two more options, and one row per grantor.
    private func memberships(of oid: String) throws(Failure) -> [PostgreSQLRole.Membership] {
        try run(
            """
            SELECT rolname, bool_or(admin_option), bool_or((to_jsonb(m) ->> 'inherit_option')::bool), bool_or((to_jsonb(m) ->> 'set_option')::bool)
            FROM pg_auth_members m JOIN pg_roles r ON r.oid = roleid WHERE member = \(oid.asLiteral) GROUP BY 1 ORDER BY 1
            """
        ).map { row in
            let newerOptions = zip(["INHERIT", "SET"], row[2...]).filter { !$1.isEmpty }.map { "\($0) \($1 == "t")" }
            let options = (row[1] == "t" ? ["ADMIN OPTION"] : []) + newerOptions
            return PostgreSQLRole.Membership(
                role: row[0], options: options.joined(separator: ", "), allowsSetRole: row[3] != "f")
        }
    }

    /// Returns the numbers of the pg_hba.conf lines that take a password from `user`, where no line admits `other` from
    /// all the same addresses. Empty if this session may not read the rules.
    ///
    /// - Parameter database: Nil for any.
    func hbaLines(admitting user: String, butNot other: String, to database: String?) throws(Failure) -> [String] {
        let privilegeCheck =
            "has_table_privilege('pg_hba_file_rules', 'SELECT') AND has_function_privilege('pg_hba_file_rules()', 'EXECUTE')"
        guard try run("SELECT \(privilegeCheck)") == [["t"]] else { return [] }
        let database = database?.asLiteral ?? "NULL::text"
        return try run(
            """
            WITH RECURSIVE member(who, role) AS (
                SELECT rolname::text, oid FROM pg_roles WHERE rolname IN (\(user.asLiteral), \(other.asLiteral))
                UNION SELECT who, roleid FROM member JOIN pg_auth_members m ON m.member = role
            ), name AS (SELECT who, rolname::text AS role FROM member JOIN pg_roles ON oid = role
            ), rule AS (
                SELECT DISTINCT who, line_number, type, address, auth_method, netmask::inet AS mask,
                    CASE WHEN netmask IS NOT NULL THEN address::inet END AS network
                FROM pg_hba_file_rules, name n, unnest(user_name) u, unnest(database) d
                WHERE auth_method <> 'reject'
                    AND CASE WHEN u LIKE '/%' THEN who ~ substr(u, 2) ELSE u IN ('all', who, '+' || role) END
                    AND CASE WHEN d = 'sameuser' THEN who = coalesce(\(database), \(user.asLiteral))
                        WHEN \(database) IS NULL OR d = 'all' THEN true
                        WHEN d IN ('samerole', 'samegroup') THEN (who, \(database)) IN (SELECT * FROM name)
                        WHEN d LIKE '/%' THEN \(database) ~ substr(d, 2) ELSE d = \(database) END
            )
            SELECT DISTINCT line_number FROM rule a
            WHERE who = \(user.asLiteral) AND auth_method IN ('scram-sha-256', 'md5', 'password') AND NOT EXISTS (
                SELECT FROM rule b WHERE b.who = \(other.asLiteral) AND (b.type = 'local') = (a.type = 'local')
                    AND CASE WHEN family(a.network) = family(b.network)
                        THEN b.mask <= a.mask AND a.network & b.mask = b.network & b.mask
                        ELSE b.address = 'all' OR b.address IS NOT DISTINCT FROM a.address END)
            ORDER BY 1
            """
        ).map { $0[0] }
    }

    /// Returns the objects, in all databases, that `clone` owns. With `includingGrants`, also returns those whose
    /// privileges or policies name `clone` but not `original`.
    func objects(of clone: String, beyond original: String, includingGrants: Bool) throws(Failure) -> [String] {
        func oid(_ role: String) -> String { "(SELECT oid FROM pg_roles WHERE rolname = \(role.asLiteral))" }
        return try run(
            """
            SELECT DISTINCT CASE WHEN datname <> current_database() THEN format('an object in the database %L', datname)
                ELSE pg_describe_object(classid, objid, objsubid) END
            FROM pg_shdepend s LEFT JOIN pg_database d ON d.oid = dbid
            WHERE refclassid = 'pg_authid'::regclass AND refobjid = \(oid(clone))
                AND classid NOT IN ('pg_default_acl'::regclass, 'pg_user_mapping'::regclass, 'pg_auth_members'::regclass)
                AND (deptype = 'o' OR \(includingGrants) AND (dbid, classid, objid, objsubid) NOT IN (
                    SELECT dbid, classid, objid, objsubid FROM pg_shdepend WHERE refobjid = \(oid(original))))
            ORDER BY 1
            """
        ).map { $0[0] }
    }
}
