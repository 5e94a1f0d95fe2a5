internal import Crypto
internal import JSON
internal import SecretReader

/// Says how to rotate a secret that has no function and is no database login. Shows no part of the value but a known
/// URL scheme: a password that was not escaped can look like a host or a path.
struct LoginAdvice {
    private struct Engine {
        let name: String
        let port: Int
        let schemes: [String]

        var hasDatabases: Bool { name != "valkey" }
    }

    private enum Content {
        case databaseURL(scheme: String, Engine)
        /// A URL, a connection string or a JSON login that names no supported engine.
        case unknownServer
        case password
        case other
    }

    private static let engines = [
        Engine(name: "postgres", port: 5432, schemes: ["postgres", "postgresql", "postgis", "pgsql"]),
        Engine(name: "mysql", port: 3306, schemes: ["mysql", "mysql2", "trilogy"]),
        Engine(name: "mariadb", port: 3306, schemes: ["mariadb"]),
        Engine(name: "valkey", port: 6379, schemes: ["redis", "rediss", "valkey", "valkeys"]),
    ]
    /// Words in a secret's name that suggest a password which some server must know too.
    private static let passwordWords = Set(
        ["pw", "pwd", "db", "database", "dsn", "pg", "sql"] + engines.flatMap(\.schemes))

    private let name: String
    private let folder: String
    private let variable: String
    /// Whether ``content`` describes one member of the secret.
    private let isMember: Bool
    private let content: Content
    private let engine: Engine

    init(name: String, value: SecretBytes) {
        self.name = name
        let leaf = String(name.split(separator: "/", omittingEmptySubsequences: false).last ?? "")
        folder = String(name.dropLast(leaf.count))
        // A whole .env file may be stored as one JSON object.
        let urlMember = SecretObject(value)?.json.children.first {
            if case .databaseURL = Self.content(of: $0.value.memberText, isNamedLikePassword: false) {
                true
            } else {
                false
            }
        }
        isMember = urlMember != nil
        variable = VariableName.derived(from: urlMember?.name ?? leaf) ?? "DATABASE_URL"
        let value = urlMember?.value.memberText ?? value
        let words = name.lowercased().split { !$0.isLetter }.map(String.init)
        content = Self.content(
            of: value, isNamedLikePassword: words.contains { $0.contains("pass") || Self.passwordWords.contains($0) })
        engine =
            if case .databaseURL(_, let engine) = content { engine } else {
                Self.engines.first { $0.schemes.contains(where: words.contains) } ?? Self.engines[0]
            }
    }

    /// The name for the login, unless it is taken.
    var preferredLoginName: String { folder + (engine.hasDatabases ? "db" : "cache") }

    var hasSteps: Bool {
        switch content {
        case .databaseURL, .password: true
        case .unknownServer, .other: false
        }
    }

    func text(loginName login: String) -> String {
        func member(_ name: String) -> String { "{{secret:\(login)#\(name)}}" }
        switch content {
        case .databaseURL(let scheme, _):
            let (user, password) = (member("username|url"), member("password|url"))
            let address =
                "\(member("host")):\(member("port"))" + (engine.hasDatabases ? "/" + member("dbname|url") : "")
            let url =
                scheme.hasPrefix("jdbc:")
                ? "\(address)?user=\(user)&password=\(password)" : "\(user):\(password)@\(address)"
            return "'\(name)' \(isMember ? "holds" : "is") a database URL, and only a login can rotate. To make one:\n"
                + steps(
                    login, parts: "the URL's parts, with %-escapes decoded,", template: "\(scheme)://\(url)",
                    "\n   Append the rest of your URL, such as its options.")
        case .password:
            return "'\(name)' seems to be a password alone, so a rotation could not tell its server. "
                + "For PostgreSQL, MySQL, MariaDB, Valkey or Redis, make a login:\n"
                + steps(login, parts: "the server, the user and this password", template: member("password"), "")
                + "\nFor any other value, give --function; see 'conclave function create --help'."
        case .unknownServer:
            return """
                '\(name)' has no rotation function, and is not a login with the 'engine' postgres, mysql, mariadb, valkey or redis. \
                Such a login looks like this:
                  \(sampleLogin)
                Under 'env:' in .conclave.yaml, placeholders like \(member("password")) then build the value.
                For any other server, give --function with one that changes the password there.
                """
        case .other:
            return "'\(name)' has no rotation function, and is not a login with the 'engine' of a supported database. "
                + "Give --function. For a random value that no other system must be told, make one with "
                + "'conclave function create NAME --kind generated --secret \(name)'"
        }
    }

    private var sampleLogin: String {
        #"{"engine": "\#(engine.name)", "host": "HOST", "port": \#(engine.port), "#
            + (engine.hasDatabases ? #""dbname": "DATABASE", "username": "USER", "# : #""username": "default", "#)
            + #""password": "PASSWORD"}"#
    }

    private func steps(_ login: String, parts: String, template: String, _ addition: String) -> String {
        let alternative =
            engine.hasDatabases
            ? "With one user, logins fail until the application has restarted. To avoid that, store"
            : "Unless this user may run ACL SETUSER, store"
        return """
            1. Write \(parts) into login.json. Store it, and delete the file:
                 \(sampleLogin)
                 conclave secret set \(login) --file login.json
            2. In .conclave.yaml, add this line under 'env:' of the environment that reads this secret.\(addition)
                 \(variable): "\(template)"
            3. Start the application again with 'conclave run --restart'. Then delete the old value:
                 conclave secret \(isMember ? "edit" : "delete") \(name)
            4. \(alternative)
               an administrator's login in another folder, and name it as "masterarn" in \(login).
            5. Rotate:
                 conclave secret rotate \(login) --every 30d
            """
    }

    private static func content(of value: SecretBytes, isNamedLikePassword: Bool) -> Content {
        if SecretObject(value)?.json["password"] != nil { return .unknownServer }
        return value.withUnsafeBytes { bytes in
            // Setting this bit folds the case of letters, and changes none of the punctuation that is searched for.
            let folded = bytes.lazy.map { $0 | 0x20 }
            guard let separator = bytes.firstRange(of: "://".utf8) else {
                if ["password", "pwd="].contains(where: { folded.contains($0.utf8) }),
                    bytes.contains(where: "; {\n".utf8.contains)
                {
                    return .unknownServer
                }
                // The address in a connection string of Go's MySQL driver.
                if bytes.contains("@tcp(".utf8) { return .unknownServer }
                return isNamedLikePassword ? .password : .other
            }
            let scheme = String(
                decoding: bytes[..<separator.lowerBound].prefix(40).drop(while: " \"'".utf8.contains), as: UTF8.self
            ).lowercased()
            // A scheme may name a driver, as in postgresql+psycopg2.
            let parts = scheme.trimmingPrefix("jdbc:").split(separator: "+")
            guard let engine = engines.first(where: { $0.schemes.contains(String(parts.first ?? "")) }),
                parts.joined().allSatisfy({ $0.isLetter || $0.isNumber || $0 == "_" })
            else { return .unknownServer }
            return .databaseURL(scheme: scheme, engine)
        }
    }
}
