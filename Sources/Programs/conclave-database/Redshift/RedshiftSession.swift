/// Manages passwords and users in Amazon Redshift, which uses PostgreSQL's protocol with the catalog and statements of
/// PostgreSQL 8. Each change is one transaction; a dry run is the same transaction, rolled back.
struct RedshiftSession: DatabaseSession {
    private let connection: PostgreSQLConnection
    private let user: String

    init(_ login: Login, caFile: String?) throws(Failure) {
        user = login.user
        connection = try PostgreSQLConnection(login, caFile: caFile)
    }

    var isEncrypted: Bool { connection.isEncrypted }

    func confirmLogin() throws(Failure) { try connection.confirmPassword(of: user) }

    func setOwnPassword(_ password: String) throws(Failure) {
        try connection.run("ALTER USER \(user.asIdentifier) \(passwordClause(password, for: user))")
    }

    /// A user has only one password, so this only collects warnings.
    func retireOldPassword() throws(Failure) -> Warnings { try expiryWarnings(for: user) }

    func dryRunSetOwnPassword() throws(Failure) -> Warnings {
        try connection.run("BEGIN")
        try setOwnPassword(PostgreSQLSession.dryRunPassword)
        try connection.run("ROLLBACK")
        return try expiryWarnings(for: user)
    }

    func ensureAlternateUser(_ alternateLogin: Login, clonedFrom sourceSession: Self) throws(Failure) -> Warnings {
        try createOrUpdateUser(
            alternateLogin.user, password: alternateLogin.password, clonedFrom: sourceSession.user,
            finalStatement: "COMMIT")
    }

    func dryRunEnsureAlternateUser(_ alternateUser: String, clonedFrom sourceSession: Self) throws(Failure) -> Warnings
    {
        try createOrUpdateUser(
            alternateUser, password: PostgreSQLSession.dryRunPassword, clonedFrom: sourceSession.user,
            finalStatement: "ROLLBACK")
    }

    private func createOrUpdateUser(
        _ alternateUser: String, password: String, clonedFrom sourceUser: String, finalStatement: String
    ) throws(Failure) -> Warnings {
        let clause = try passwordClause(password, for: alternateUser)
        // Prevent user-defined functions from running in the administrator's session.
        try connection.run("SET search_path TO pg_catalog")
        try connection.run("BEGIN")
        let exists = try !connection.run("SELECT 1 FROM pg_user WHERE usename = \(alternateUser.asLiteral)").isEmpty
        try connection.run("\(exists ? "ALTER" : "CREATE") USER \(alternateUser.asIdentifier) \(clause)")
        let pair = try RedshiftPair(connection, current: sourceUser, other: alternateUser, passwordClause: clause)
        let warnings = try pair.align() + expiryWarnings(for: sourceUser) + pair.limitationWarnings()
        try connection.run(finalStatement)
        return warnings
    }

    /// Uses an MD5 hash, which is also how Redshift stores a plaintext password. Redshift does not accept a SCRAM
    /// verifier.
    private func passwordClause(_ password: String, for user: String) throws(Failure) -> String {
        "PASSWORD \(try connection.verifier(of: password, for: user, asMD5: true).asLiteral)"
    }

    private func expiryWarnings(for user: String) throws(Failure) -> Warnings {
        try connection.run("SELECT valuntil FROM pg_user WHERE usename = \(user.asLiteral)").joined().filter {
            !["", "infinity"].contains($0)
        }
        .map { "no password of '\(user)' works after \($0) (VALID UNTIL), and a rotation does not move that date" }
    }
}
