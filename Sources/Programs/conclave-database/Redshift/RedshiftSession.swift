/// Manages passwords and users in Amazon Redshift, which uses PostgreSQL's protocol with the catalog and statements of
/// PostgreSQL 8. Each change is one transaction; a dry run is the same transaction, rolled back.
struct RedshiftSession: DatabaseSession {
    private let connection: PostgreSQLConnection
    private let user: String

    init(_ login: Login, authorities: String?) throws(Failure) {
        user = login.user
        connection = try PostgreSQLConnection(login, authorities: authorities)
    }

    var isEncrypted: Bool { connection.isEncrypted }

    func confirmLogin() throws(Failure) { try connection.confirmPassword(of: user) }

    func setOwnPassword(_ password: String) throws(Failure) {
        try connection.run("ALTER USER \(user.asIdentifier) \(clause(password, for: user))")
    }

    /// A user has only one password, so this only collects notes.
    func retireOldPassword() throws(Failure) -> Notes { try expiryNotes(for: user) }

    func dryRunSetOwnPassword() throws(Failure) -> Notes {
        try connection.run("BEGIN")
        try setOwnPassword(PostgreSQLSession.dryRunPassword)
        try connection.run("ROLLBACK")
        return try expiryNotes(for: user)
    }

    func prepare(_ other: Login, like model: Self) throws(Failure) -> Notes {
        try prepare(other.user, password: other.password, like: model.user, ending: "COMMIT")
    }

    func dryRunPrepare(_ other: String, like model: Self) throws(Failure) -> Notes {
        try prepare(other, password: PostgreSQLSession.dryRunPassword, like: model.user, ending: "ROLLBACK")
    }

    private func prepare(_ other: String, password: String, like model: String, ending: String) throws(Failure) -> Notes
    {
        let clause = try clause(password, for: other)
        // Prevent user-defined functions from running in the administrator's session.
        try connection.run("SET search_path TO pg_catalog")
        try connection.run("BEGIN")
        let exists = try !connection.run("SELECT 1 FROM pg_user WHERE usename = \(other.asLiteral)").isEmpty
        try connection.run("\(exists ? "ALTER" : "CREATE") USER \(other.asIdentifier) \(clause)")
        let pair = try RedshiftPair(connection, current: model, other: other, passwordClause: clause)
        let notes = try pair.align() + expiryNotes(for: model) + pair.limitations()
        try connection.run(ending)
        return notes
    }

    /// Uses an MD5 hash, which is also how Redshift stores a plaintext password. Redshift does not accept a SCRAM
    /// verifier.
    private func clause(_ password: String, for user: String) throws(Failure) -> String {
        "PASSWORD \(try connection.verifier(of: password, for: user, asMD5: true).asLiteral)"
    }

    private func expiryNotes(for user: String) throws(Failure) -> Notes {
        try connection.run("SELECT valuntil FROM pg_user WHERE usename = \(user.asLiteral)").joined().filter {
            !["", "infinity"].contains($0)
        }
        .map { "no password of '\(user)' works after \($0) (VALID UNTIL), and a rotation does not move that date" }
    }
}
