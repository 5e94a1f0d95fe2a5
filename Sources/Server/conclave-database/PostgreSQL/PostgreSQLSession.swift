/// Passwords and roles in PostgreSQL. Each change is one transaction, and a rehearsal is the same one, rolled back.
struct PostgreSQLSession: Session {
    private let connection: PostgreSQLConnection
    private let user: String

    init(_ login: Login, authorities: String?) throws(Failure) {
        try Self.checkLength(of: login.user)
        user = login.user
        connection = try PostgreSQLConnection(login, authorities: authorities)
    }

    var isEncrypted: Bool { connection.isEncrypted }

    func confirmLogin() throws(Failure) {
        guard connection.usedPassword else {
            throw Failure(.login, "the server lets '\(user)' in without a password (\"trust\" in pg_hba.conf), so no password can be tested")
        }
        try connection.run("SELECT 1")
    }

    func setOwnPassword(_ password: String) throws(Failure) {
        try begin()
        try set(password, for: user)
        try connection.run("COMMIT")
    }

    func rehearseOwnPassword() throws(Failure) {
        try begin()
        try set(Self.rehearsed, for: user)
        try connection.run("ROLLBACK")
    }

    func prepare(_ other: Login, like model: Self, hasPassword: Bool) throws(Failure) {
        guard !hasPassword else { return }
        try begin()
        try createIfMissing(other.user, like: model.user)
        try set(other.password, for: other.user)
        try connection.run("COMMIT")
    }

    func rehearsePreparing(_ other: String, like model: Self) throws(Failure) {
        try Self.checkLength(of: other)
        try begin()
        try createIfMissing(other, like: model.user)
        // The rotation after the next one needs the second.
        for user in [other, model.user] { try set(Self.rehearsed, for: user) }
        try connection.run("ROLLBACK")
    }

    private static var rehearsed: String { String(UInt128.random(in: .min ... .max), radix: 36) }

    /// The server would cut a longer name short, perhaps to that of another user.
    private static func checkLength(of user: String) throws(Failure) {
        guard user.utf8.count <= 63 else { throw Failure(.secret, "the name '\(user)' is longer than the 63 bytes that PostgreSQL keeps") }
    }

    /// Whatever defaults the user or the database's owner has set: no function of theirs runs, a commit survives a crash, and a connection that is
    /// cut off holds no lock against the next try.
    private func begin() throws(Failure) {
        try connection.run(
            """
            BEGIN READ WRITE; SET LOCAL ROLE NONE; SET LOCAL search_path = pg_catalog;
            SET LOCAL statement_timeout = '\(patienceSeconds)s'; SET LOCAL idle_in_transaction_session_timeout = '\(patienceSeconds)s';
            SELECT set_config('synchronous_commit', 'on', true) WHERE current_setting('synchronous_commit') = 'off'
            """)
    }

    private func set(_ password: String, for user: String) throws(Failure) {
        let verifier = try connection.verifier(of: password, for: user)
        try connection.run("ALTER ROLE \(connection.identifier(user)) PASSWORD \(connection.literal(verifier))")
    }

    /// The new role acts as the model from its login on. Else the tables that it makes would be its own, and closed to the model a rotation later.
    private func createIfMissing(_ user: String, like model: String) throws(Failure) {
        guard try connection.run("SELECT FROM pg_roles WHERE rolname = \(connection.literal(user))") == 0 else { return }
        let (user, model) = (try connection.identifier(user), try connection.identifier(model))
        try connection.run("CREATE ROLE \(user) LOGIN IN ROLE \(model); ALTER ROLE \(user) SET role = \(model)")
    }
}
