/// Finds what an administrator lacks to rotate alternating users. Call it in the administrator's transaction.
extension PostgreSQLConnection {
    /// Returns the statements with which a superuser gives this session's user the missing rights.
    func statementsForMissingRights(toAlter users: [String]) throws(Failure) -> [String] {
        guard let names = try run("SELECT current_user, quote_ident(current_user)").first,
            let administrator = try role(names[0]), !administrator.attributes.contains("SUPERUSER")
        else { return [] }
        let grantee = names[1]
        let version = Int(try run("SHOW server_version_num").joined().joined()) ?? 0
        var roles: [PostgreSQLRole] = []
        for user in users { if let role = try role(user) { roles.append(role) } }
        let canReplicate = roles.contains { $0.canReplicate }
        // Only a superuser may alter a superuser, or before PostgreSQL 16 a role with REPLICATION.
        if roles.contains(where: { $0.attributes.contains("SUPERUSER") }) || canReplicate && version < 160_000 {
            return ["ALTER ROLE \(grantee) SUPERUSER"]
        }
        var statements: [String] = []
        if !administrator.attributes.contains("CREATEROLE") { statements.append("ALTER ROLE \(grantee) CREATEROLE") }
        if canReplicate, !administrator.canReplicate { statements.append("ALTER ROLE \(grantee) REPLICATION") }
        for role in roles where try lacksAdminOption(on: role.name) {
            statements.append("GRANT \(role.name.asIdentifier) TO \(grantee) WITH ADMIN OPTION")
        }
        // PostgreSQL 15 has introduced privileges on settings.
        let settings = version < 150_000 ? [] : Set(roles.flatMap(\.settings).map(\.name)).subtracting(["role"])
        for setting in settings.sorted() where try !maySet(setting) {
            let parameter = setting.split(separator: ".").map { String($0).asIdentifier }.joined(separator: ".")
            statements.append("GRANT SET ON PARAMETER \(parameter) TO \(grantee)")
        }
        return statements
    }

    /// Before PostgreSQL 16, CREATEROLE is enough to alter and grant any role.
    func lacksAdminOption(on role: String) throws(Failure) -> Bool {
        try !run(
            """
            SELECT 1 FROM pg_roles WHERE rolname = \(role.asLiteral)
                AND current_setting('server_version_num')::int >= 160000 AND NOT pg_has_role(oid, 'MEMBER WITH ADMIN OPTION')
            """
        ).isEmpty
    }

    /// Whether this user may store the setting for a role. One that the server does not know needs a privilege.
    private func maySet(_ setting: String) throws(Failure) -> Bool {
        try run(
            """
            SELECT has_parameter_privilege(\(setting.asLiteral), 'SET')
                OR EXISTS (SELECT FROM pg_settings WHERE lower(name) = \(setting.asLiteral) AND context = 'user')
            """) == [["t"]]
    }
}
