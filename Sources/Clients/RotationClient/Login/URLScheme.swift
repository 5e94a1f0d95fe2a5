internal import Crypto
internal import Encodings
internal import ValueScanning

/// The scheme of a database URL, such as `postgresql+psycopg2` or `jdbc:mariadb`.
struct URLScheme {
    private static let byteCountMax = 64

    let engine: LoginEngine
    let isJDBC: Bool
    /// Valkey's schemes say whether the connection has TLS.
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
        let rest = text.trimmingPrefix("jdbc:")
        let name = String(rest.prefix { !"+-:".contains($0) })
        guard let engine = LoginEngine.allCases.first(where: { $0.schemes.contains(name) }) else { throw .otherEngine }
        let driver = rest.dropFirst(name.count)
        guard driver.isEmpty || engine != .valkey && driver.first == "+" && !driver.contains(":") && driver != "+srv"
        else {
            throw LoginRefusal(.form, "The URL's scheme is one for Sentinel, a cluster, a socket or several servers.")
        }
        self.engine = engine
        tls = engine != .valkey ? nil : ["rediss", "valkeys"].contains(name) ? .verify : .off
    }
}
