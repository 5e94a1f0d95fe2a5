/// The parsed output of SHOW CREATE USER. Does no I/O.
struct AccountDefinition {
    /// An authentication method. A MariaDB account can have several, any of which is enough to log in.
    struct AuthenticationMethod {
        static let nativePlugin = "mysql_native_password"
        private static let passwordPlugins = [
            nativePlugin, "mysql_old_password", "ed25519", "parsec", "caching_sha2_password", "sha256_password",
        ]
        private static let passwordlessPlugins = ["unix_socket", "named_pipe", "gssapi"]

        let plugin: String
        /// The plugin's quoted argument, such as a password hash.
        let argument: String?

        var storesPassword: Bool { Self.passwordPlugins.contains(plugin) }
        /// True for plugins such as PAM, which may check a password that the server does not store.
        var isUnknownPlugin: Bool { !storesPassword && !Self.passwordlessPlugins.contains(plugin) }
        var clause: String { argument.map { "\(plugin) USING \($0)" } ?? plugin }
    }

    /// Account options by their leading keywords, with their default values.
    private static let options: [(name: String, default: String)] =
        [
            ("DEFAULT ROLE", "NONE"), ("REQUIRE", "NONE"), ("PASSWORD EXPIRE", "DEFAULT"),
            ("PASSWORD HISTORY", "DEFAULT"),
            ("PASSWORD REUSE INTERVAL", "DEFAULT"), ("PASSWORD REQUIRE CURRENT", "DEFAULT"),
            ("FAILED_LOGIN_ATTEMPTS", "0"),
            ("PASSWORD_LOCK_TIME", "0"), ("ACCOUNT", "UNLOCK"), ("ATTRIBUTE", ""), ("AND IDENTIFIED", ""),
        ]
        + ["QUERIES_PER_HOUR", "UPDATES_PER_HOUR", "CONNECTIONS_PER_HOUR", "USER_CONNECTIONS", "STATEMENT_TIME"].map {
            ("MAX_\($0)", "0")
        }

    private(set) var methods: [AuthenticationMethod] = []
    private(set) var traits: [AccountTrait] = []
    /// MySQL's comment and attributes, as a clause. They do not affect behaviour, so they are copied only to a new
    /// account.
    private(set) var attributeClause = ""

    /// - Parameter lines: A CREATE USER statement, which MariaDB may follow with an ALTER USER.
    init(_ lines: [String]) {
        for line in lines {
            var words = StatementTokenizer.split(line).dropFirst(3)
            var clauses = [(name: "", default: "", value: [String]())]
            while let word = words.first {
                if let option = Self.options.first(where: { words.starts(with: StatementTokenizer.split($0.name)) }) {
                    clauses.append((option.name, option.default, []))
                    words = words.dropFirst(StatementTokenizer.split(option.name).count)
                } else {
                    if word != "WITH" { clauses[clauses.count - 1].value.append(word) }
                    words = words.dropFirst()
                }
            }
            methods += Self.parseMethods(clauses[0].value)
            for clause in clauses.dropFirst() {
                addOption(clause.name, clause.value.joined(separator: " "), default: clause.default)
            }
        }
        if methods.isEmpty {
            methods = [AuthenticationMethod(plugin: AuthenticationMethod.nativePlugin, argument: nil)]
        }
    }

    private mutating func addOption(_ name: String, _ value: String, default defaultValue: String) {
        switch name {
        case "ATTRIBUTE": attributeClause = "ATTRIBUTE \(value)"
        case "AND IDENTIFIED": traits.append(.manualOnly("a further authentication factor"))
        case _ where value == defaultValue: break
        // An expired password is not a lasting difference: setting the next password clears it.
        case "PASSWORD EXPIRE" where value.isEmpty: break
        // The account was locked deliberately, so a rotation must not change that.
        case "ACCOUNT": traits.append(.manualOnly("ACCOUNT LOCK"))
        default:
            let keywords = name.hasPrefix("MAX_") ? "WITH \(name)" : name
            traits.append(.option(name, "\(keywords) \(value)", default: "\(keywords) \(defaultValue)"))
        }
    }

    /// Parses `IDENTIFIED BY PASSWORD 'hash'`, `IDENTIFIED VIA a OR b USING 'hash'`, or MySQL's `IDENTIFIED 'a' AS
    /// 'hash'` (with WITH already removed).
    private static func parseMethods(_ words: [String]) -> [AuthenticationMethod] {
        if words.starts(with: ["IDENTIFIED", "BY"]) {
            return [AuthenticationMethod(plugin: AuthenticationMethod.nativePlugin, argument: words.last)]
        }
        return words.dropFirst().drop { $0 == "VIA" }.split(separator: "OR").map { method in
            AuthenticationMethod(
                plugin: method[method.startIndex].filter { !"'`".contains($0) }, argument: method.dropFirst(2).first)
        }
    }
}
