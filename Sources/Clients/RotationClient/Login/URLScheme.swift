internal import Crypto
internal import Encodings
internal import ValueScanning

/// The scheme of a database URL, such as `postgresql+psycopg2` or `jdbc:mariadb`.
struct URLScheme {
    private static let byteCountMax = 64
    /// What Java's drivers, Celery and Kombu put before the engine's name, in the order in which they nest.
    private static let javaPrefixes = ["jdbc:", "r2dbc:", "r2dbcs:", "pool:", "vertx-reactive:"]
    private static let pythonPrefixes = ["db+", "sqla+", "sqlalchemy+"]
    /// Ecto has one scheme for all its adapters. Phoenix's default is PostgreSQL.
    static let ecto = "ecto"

    let engine: LoginEngine
    let isEngineGuessed: Bool
    let isJDBC: Bool
    let isForJava: Bool
    /// Valkey's schemes, and `r2dbcs`, say whether the connection has TLS.
    let tls: TLSMode?

    /// MariaDB's JDBC driver takes a `%` as it is.
    var hasEscapes: Bool { !(isJDBC && engine == .mariadb) }

    /// Returns the scheme of any URL, in lower case; nil if the text is no URL.
    static func text(of url: SecretBytes) -> String? {
        url.withUnsafeBytes { bytes in
            guard let separator = bytes.prefix(byteCountMax).firstRange(of: "://".utf8),
                case let scheme = bytes[..<separator.lowerBound], !scheme.isEmpty,
                scheme.allSatisfy({ $0.isASCIIAlphanumeric || $0.isAny(of: "+-_.:") })
            else { return nil }
            return String(decoding: scheme, as: UTF8.self).lowercased()
        }
    }

    init(_ text: String) throws(LoginRefusal) {
        isJDBC = text.hasPrefix("jdbc:")
        isForJava = Self.javaPrefixes.contains(where: text.hasPrefix)
        let rest = (Self.javaPrefixes + Self.pythonPrefixes).reduce(text[...]) { $0.trimmingPrefix($1) }
        let name = String(rest.prefix { !"+-:".contains($0) })
        isEngineGuessed = name == Self.ecto
        guard
            let engine = isEngineGuessed ? .postgres : LoginEngine.allCases.first(where: { $0.schemes.contains(name) })
        else { throw .otherEngine }
        let driver = rest.dropFirst(name.count)
        guard driver.isEmpty || engine != .valkey && driver.first == "+" && !driver.contains(":") && driver != "+srv"
        else {
            throw LoginRefusal(.form, "The URL's scheme is one for Sentinel, a cluster, a socket or several servers.")
        }
        self.engine = engine
        let demandsTLS = ["rediss", "valkeys"].contains(name) || text.hasPrefix("r2dbcs:")
        tls = demandsTLS ? .verify : engine == .valkey ? .off : nil
    }
}
