/// The functions that a runner provides without user code.
package enum BuiltInFunction: String, CaseIterable, Sendable {
    case generated
    case url
    case postgreSQLSingleUser = "postgresql-single-user"
    case postgreSQLAlternatingUsers = "postgresql-alternating-users"
    case mySQLSingleUser = "mysql-single-user"
    case mySQLAlternatingUsers = "mysql-alternating-users"
    case valkey

    package static let prefix = "conclave."

    package var handler: String { Self.prefix + rawValue }
}
