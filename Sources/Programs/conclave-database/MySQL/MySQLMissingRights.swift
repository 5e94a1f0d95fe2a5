/// Finds what an administrator lacks to rotate alternating users. The server decides, since rights may come from roles
/// and patterns: the administrator tries statements that change nothing.
struct MySQLMissingRights {
    /// Leaves room for other statements in a message. Only MySQL's list for `ALL ON *.*` is longer.
    private static let privilegeListCharacterCountMax = 300

    private let connection: MySQLConnection
    /// The administrator's account, quoted.
    private let grantee: String
    private var ownRights: [String] = []
    /// The privileges that the administrator must be able to pass on, by scope, such as `` `shop`.* ``.
    private var privileges: [String: [String]] = [:]
    private var roles: [String] = []

    /// - Parameter account: The quoted account that the application uses now.
    init(_ connection: MySQLConnection, grantee: String, account: String) throws(Failure) {
        self.connection = connection
        self.grantee = grantee
        try connection.checkWritable()
        if try isRefused("ALTER USER \(account)") { ownRights.append("CREATE USER ON *.*") }
        if try isRefused("SHOW GRANTS FOR \(account)") { ownRights.append("SELECT ON mysql.*") }
    }

    /// The statements with which a superuser gives the administrator the missing rights.
    var statements: [String] {
        ownRights.map { "GRANT \($0) TO \(grantee)" }
            + roles.map { "GRANT \($0) TO \(grantee) WITH ADMIN OPTION" }
            + privileges.sorted { $0.key < $1.key }.map { scope, names in
                let list = names.joined(separator: ", ")
                let isAll = names.contains("ALL PRIVILEGES") || list.count > Self.privilegeListCharacterCountMax
                return "GRANT \(isAll ? "ALL" : list) ON \(scope) TO \(grantee) WITH GRANT OPTION"
            }
    }

    /// Adds what the administrator needs to grant or revoke `traits`, which `account` has.
    ///
    /// - Parameter hasPartialRevokes: Whether the account has some, which repeating a global grant would remove.
    mutating func add(for traits: [AccountTrait], of account: String, hasPartialRevokes: Bool) throws(Failure) {
        for trait in traits {
            guard let addition = trait.addStatement else { continue }
            let statement = addition.statement(for: account)
            if addition.prefix.hasPrefix("SET DEFAULT ROLE") {
                if try isRefused(statement) { ownRights.addOnce("UPDATE ON mysql.*") }
                continue
            }
            guard addition.prefix.hasPrefix("GRANT"), let grant = Grant(statement),
                !hasPartialRevokes || grant.scope != "*.*", try isRefused(statement)
            else { continue }
            for item in grant.itemNames {
                if let scope = grant.scope { privileges[scope, default: []].addOnce(item) } else { roles.addOnce(item) }
            }
        }
    }

    private func isRefused(_ statement: String) throws(Failure) -> Bool {
        do throws(Failure) {
            _ = try connection.rows(statement, ignoringErrors: MySQLPair.missingObjectCodes)
            return false
        } catch {
            guard error.stage == .permissions else { throw error }
            return true
        }
    }
}

extension [String] {
    fileprivate mutating func addOnce(_ element: String) { if !contains(element) { append(element) } }
}
