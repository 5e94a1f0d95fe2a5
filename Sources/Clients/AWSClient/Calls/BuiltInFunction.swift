/// The functions that a runner provides without user code.
package enum BuiltInFunction: String, CaseIterable, Sendable {
    case generated
    case url
    case postgreSQLSingleUser = "postgresql-single-user"
    case postgreSQLAlternatingUsers = "postgresql-alternating-users"
    case postgreSQLPersonalUser = "postgresql-personal-user"
    case mySQLSingleUser = "mysql-single-user"
    case mySQLAlternatingUsers = "mysql-alternating-users"
    case mySQLPersonalUser = "mysql-personal-user"
    case valkey

    package static let prefix = "conclave."
    /// The variables in which the function of personal logins names their role and the administrator's secret.
    package static let roleVariable = "MEMBER_OF"
    package static let administratorVariable = "ADMIN_SECRET"

    package var handler: String { Self.prefix + rawValue }
    package var isPersonal: Bool { self == .postgreSQLPersonalUser || self == .mySQLPersonalUser }
}
