import CMariaDB
import COpenSSL

/// Passwords and accounts in MySQL and MariaDB. Neither has transactions for them, so every statement is one that may be repeated.
struct MySQLSession: Session {
    private let connection: MySQLConnection
    private let login: Login
    /// The account that the server chose for the login: a name, and a pattern of hosts.
    private let user: String
    private let hosts: String

    init(_ login: Login, authorities: String?) throws(Failure) {
        self.login = login
        connection = try MySQLConnection(login, authorities: authorities)
        let account = try connection.run("SELECT CURRENT_USER()").joined().utf8
        let at = account.lastIndex(of: UInt8(ascii: "@")) ?? account.endIndex
        user = String(decoding: account[..<at], as: UTF8.self)
        hosts = String(decoding: account[at...].dropFirst(), as: UTF8.self)
    }

    var isEncrypted: Bool { connection.isEncrypted }

    func confirmLogin() throws(Failure) {
        guard login.isOf(user) else { throw Failure(.login, "the server takes '\(login.user)' for another account, \(account(user))") }
    }

    func setOwnPassword(_ password: String) throws(Failure) {
        try checkWritable()
        let text = connection.literal(password)
        guard connection.isMariaDB else {
            // MySQL keeps both out of its logs by itself.
            try connection.run("ALTER USER USER() IDENTIFIED BY \(text) REPLACE \(connection.literal(login.password))")
            return
        }
        if try runWithHash(of: password, for: definition(of: "CURRENT_USER()").plugin, { "SET PASSWORD = \($0)" }) { return }
        try connection.run("SET PASSWORD = PASSWORD(\(text))")
    }

    /// Every account with a name may change its own password.
    func rehearseOwnPassword() throws(Failure) { try checkWritable() }

    func prepare(_ other: Login, like model: Self, hasPassword: Bool) throws(Failure) {
        try checkWritable()
        let (source, target) = (model.account(model.user), model.account(other.user))
        let definition = try definition(of: source)
        let held = try grants(of: target)
        if held == nil {
            try identify("CREATE USER \(target)", by: other.password, plugin: definition.plugin, options: definition.options)
        } else if !hasPassword {
            try identify("ALTER USER \(target)", by: other.password, plugin: definition.plugin, options: "")
        }
        for grant in try grants(of: source, beyond: held) { try connection.run(grant.statement(for: target)) }
    }

    /// Alters nothing about the model, and grants it what it has: for that the server asks for the same rights as for the real thing.
    func rehearsePreparing(_ other: String, like model: Self) throws(Failure) {
        try checkWritable()
        let source = model.account(model.user)
        _ = try definition(of: source)
        try connection.run("ALTER USER \(source)")
        let missing = try grants(of: source, beyond: grants(of: model.account(other)))
        // A grant that is given again would lift the exceptions to it.
        guard try !grants(of: source, beyond: nil).contains(where: \.takesAway) else { return }
        for grant in missing { try connection.run(grant.statement(for: source)) }
    }

    // MARK: Accounts

    private func account(_ user: String) -> String { "\(connection.literal(user))@\(connection.literal(hosts))" }

    /// A password that is changed on a replica is changed there alone.
    private func checkWritable() throws(Failure) {
        guard try ["0", "OFF"].contains(connection.run("SELECT @@read_only").joined()) else {
            throw Failure(.rights, "the server is read-only; the secret must name the primary")
        }
    }

    private func definition(of account: String) throws(Failure) -> Statement {
        Statement(try connection.run("SHOW CREATE USER \(account)").first ?? "")
    }

    /// Nil if there is no such account.
    private func grants(of account: String) throws(Failure) -> [Grant]? {
        do {
            return try connection.run("SHOW GRANTS FOR \(account)").compactMap(Grant.init)
        } catch {
            guard connection.lastCode == ER_NONEXISTING_GRANT else { throw error }
            return nil
        }
    }

    /// Exceptions always, since a grant before them may lift them.
    private func grants(of account: String, beyond held: [Grant]?) throws(Failure) -> [Grant] {
        try (grants(of: account) ?? []).filter { !$0.isEmpty && ($0.takesAway || held?.contains($0) != true) }
    }

    // MARK: Passwords

    private static let nativePlugin = "mysql_native_password"

    private func identify(_ front: String, by password: String, plugin: String?, options: String) throws(Failure) {
        let (text, name) = (connection.literal(password), plugin ?? Self.nativePlugin)
        guard connection.isMariaDB else {
            try connection.run("\(front) IDENTIFIED WITH \(name) BY \(text) \(options)")
            return
        }
        if try runWithHash(of: password, for: plugin, { "\(front) IDENTIFIED BY PASSWORD \($0) \(options)" }) { return }
        try connection.run("\(front) IDENTIFIED VIA \(name) USING PASSWORD(\(text)) \(options)")
    }

    /// MariaDB logs statements as they come, so it gets the hash that it would store. False where it needs the password itself: for another plugin,
    /// or to judge its strength.
    private func runWithHash(of password: String, for plugin: String?, _ statement: (String) -> String) throws(Failure) -> Bool {
        guard plugin == nil || plugin == Self.nativePlugin, let hash = Self.sha1(Array(password.utf8)).flatMap(Self.sha1) else { return false }
        let digits = hash.map { ($0 < 16 ? "0" : "") + String($0, radix: 16, uppercase: true) }.joined()
        do {
            try connection.run(statement("'*\(digits)'"))
            return true
        } catch {
            // ALTER USER says the second, whatever its reason is.
            guard [ER_OPTION_PREVENTS_STATEMENT, ER_CANNOT_USER].contains(connection.lastCode) else { throw error }
            return false
        }
    }

    private static func sha1(_ bytes: [UInt8]) -> [UInt8]? {
        var digest = [UInt8](repeating: 0, count: 20)
        return EVP_Digest(bytes, bytes.count, &digest, nil, EVP_sha1(), nil) == 1 ? digest : nil
    }
}
