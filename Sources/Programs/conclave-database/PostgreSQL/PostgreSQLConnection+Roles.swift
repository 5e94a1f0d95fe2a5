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

    /// Returns the line numbers of pg_hba.conf rules that name one of the two users and have no equivalent for the
    /// other. Empty if this session may not read the rules.
    func asymmetricHBALines(_ first: String, _ second: String) throws(Failure) -> [String] {
        let privilegeCheck =
            "has_table_privilege('pg_hba_file_rules', 'SELECT') AND has_function_privilege('pg_hba_file_rules()', 'EXECUTE')"
        guard try run("SELECT \(privilegeCheck)") == [["t"]] else { return [] }
        return try run(
            """
            SELECT min(line_number) FROM pg_hba_file_rules, unnest(user_name) name WHERE name IN (\(first.asLiteral), \(second.asLiteral))
            GROUP BY type, database, address, netmask, auth_method, options HAVING count(DISTINCT name) = 1 ORDER BY 1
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
