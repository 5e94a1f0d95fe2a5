package import AWSClient

/// A kind of server whose passwords the built-in functions rotate.
package enum LoginEngine: String, CaseIterable, Sendable {
    case postgres, mysql, mariadb, valkey

    private static let otherEngines = ["sqlite", "sqlsrv", "sqlserver", "mssql", "oracle", "mongo", "db2", "docdb"]

    /// - Parameter name: The `engine` of a JSON login.
    package init?(name: String) {
        switch name {
        case "postgres", "postgresql", "aurora-postgresql", "redshift": self = .postgres
        case "mysql", "aurora-mysql": self = .mysql
        case "mariadb": self = .mariadb
        case "valkey", "redis": self = .valkey
        default: return nil
        }
    }

    /// Recognizes an engine in a setting or a name, such as `django.db.backends.postgresql` or `PGPASSWORD`.
    init?(mentionedIn text: String) {
        let text = text.lowercased()
        guard let engine = Self.allCases.first(where: { $0.schemes.contains { text.contains($0) } }) else {
            guard text == "pg" || text == "redshift" else { return nil }
            self = .postgres
            return
        }
        self = engine
    }

    static func isOtherEngine(mentionedIn text: String) -> Bool {
        otherEngines.contains { text.lowercased().contains($0) }
    }

    var schemes: [String] {
        switch self {
        case .postgres: ["postgres", "postgresql", "postgis", "pgsql", "psql"]
        case .mysql: ["mysql", "mysql2", "mysqlgis", "trilogy"]
        case .mariadb: ["mariadb"]
        case .valkey: ["redis", "rediss", "valkey", "valkeys"]
        }
    }

    package var defaultPort: UInt16 {
        switch self {
        case .postgres: 5432
        case .mysql, .mariadb: 3306
        case .valkey: 6379
        }
    }

    /// The user of a login that names none.
    package var defaultUser: String? { self == .valkey ? "default" : nil }

    /// MySQL's clients also log in to MariaDB, and the reverse.
    package func speaksLike(_ other: LoginEngine) -> Bool { defaultPort == other.defaultPort }

    package func function(hasAdministrator: Bool) -> BuiltInFunction {
        switch self {
        case .postgres: hasAdministrator ? .postgreSQLAlternatingUsers : .postgreSQLSingleUser
        case .mysql, .mariadb: hasAdministrator ? .mySQLAlternatingUsers : .mySQLSingleUser
        case .valkey: .valkey
        }
    }
}

extension BuiltInFunction {
    package init?(handler: String) {
        guard let function = Self.allCases.first(where: { $0.handler == handler }) else { return nil }
        self = function
    }

    /// Whether the function rotates an application's login, and so takes a ``LoginShape``.
    package var takesLoginShape: Bool { !isPersonal && self != .generated && self != .url }
}
