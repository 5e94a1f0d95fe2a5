/// A setting stored by `ALTER ROLE ... SET`.
struct RoleSetting {
    /// List-valued settings, whose elements are quoted individually. The catalog does not identify them, so pg_dump
    /// hard-codes a list too.
    private static let listSettings = [
        "search_path", "temp_tablespaces", "local_preload_libraries", "session_preload_libraries",
    ]

    let name: String
    let value: String
    /// Empty if the setting applies to all databases.
    let database: String

    /// `assignment` is `name=value`, as the catalog stores it.
    init(_ assignment: String, in database: String = "") {
        name = String(decoding: assignment.utf8.prefix { $0 != UInt8(ascii: "=") }, as: UTF8.self).lowercased()
        value = String(decoding: assignment.utf8.drop { $0 != UInt8(ascii: "=") }.dropFirst(), as: UTF8.self)
        self.database = database
    }

    /// Whether this setting selects the role in which all sessions start.
    var isInitialRole: Bool { name == "role" && database.isEmpty }

    var trait: AccountTrait {
        let values =
            Self.listSettings.contains(name)
            ? value.names(separatedBy: ",", foldingCase: !name.hasSuffix("libraries")) : [value]
        let scope = database.isEmpty ? "" : "IN DATABASE \(database.asIdentifier) "
        return .option(
            "the setting \(name)\(database.isEmpty ? "" : " in the database '\(database)'")",
            "\(scope)SET \(name.asIdentifier) TO \(values.map(\.asLiteral).joined(separator: ", "))",
            default: "\(scope)RESET \(name.asIdentifier)")
    }
}
