/// A PostgreSQL role as read from the catalog, and its traits as one of two alternating users. Does no I/O.
///
/// The clone is a member of the original, and its sessions start in the original's role. It therefore needs no copy of
/// privileges, memberships or attributes such as CREATEDB. It does need whatever the server takes from the login role:
/// settings, limits and REPLICATION.
struct PostgreSQLRole {
    struct Membership {
        let role: String
        /// The options as they appear after WITH in a GRANT; may be empty.
        let options: String
        let allowsSetRole: Bool

        var trait: AccountTrait {
            let grant = AccountTrait.Change("GRANT \(role.asIdentifier) TO", options.isEmpty ? "" : "WITH \(options)")
            return AccountTrait(
                "the membership in '\(role)'", addStatement: grant,
                removeStatement: AccountTrait.Change("REVOKE \(role.asIdentifier) FROM"))
        }
    }

    let name: String
    /// The attributes that the server takes from a session's current role: SUPERUSER, CREATEDB, CREATEROLE and
    /// BYPASSRLS.
    let attributes: [String]
    let canLogIn: Bool
    let canReplicate: Bool
    let connectionLimit: Int?
    let validUntil: String?
    let isExpired: Bool
    let settings: [RoleSetting]
    let memberships: [Membership]

    func isMember(of other: PostgreSQLRole) -> Bool {
        memberships.contains { $0.role == other.name && $0.allowsSetRole }
    }

    /// The role in which this user's sessions start.
    var initialRole: String { settings.first { $0.isInitialRole && $0.value != "none" }?.value ?? name }

    /// Whether a clone has nothing but its membership in the original, as created by earlier releases and by AWS's
    /// template.
    func isBareClone(of original: PostgreSQLRole) -> Bool {
        isMember(of: original) && loginTraits(in: original).isEmpty && roleTraits.count == 1
    }

    var traitsAsOriginal: [AccountTrait] { loginTraits(in: self) + roleTraits }

    /// Returns the clone's traits, including those that it gets through the original.
    func traits(asCloneOf original: PostgreSQLRole) -> [AccountTrait] {
        let inheritedTraits = original.roleTraits
        let coveredTraitNames = Set(
            inheritedTraits.map(\.name) + memberships.filter { $0.role == original.name }.map(\.trait.name))
        return loginTraits(in: original) + inheritedTraits + roleTraits.filter { !coveredTraitNames.contains($0.name) }
    }

    private var roleTraits: [AccountTrait] {
        attributes.map { .option($0, $0, default: "NO\($0)") } + memberships.map(\.trait)
    }

    /// Returns the traits that the server takes from the login role. Starting in the original's role is the default for
    /// both users, so it is not a trait.
    private func loginTraits(in original: PostgreSQLRole) -> [AccountTrait] {
        var traits = settings.filter { !$0.isInitialRole || ![original.name, "none"].contains($0.value) }.map(\.trait)
        // Login was disabled deliberately, so a rotation must not change that.
        if !canLogIn { traits.append(.manualOnly("NOLOGIN")) }
        if canReplicate { traits.append(.option("REPLICATION", "REPLICATION", default: "NOREPLICATION")) }
        if let connectionLimit {
            traits.append(
                .option("CONNECTION LIMIT", "CONNECTION LIMIT \(connectionLimit)", default: "CONNECTION LIMIT -1"))
        }
        if let validUntil {
            traits.append(
                .option("VALID UNTIL", "VALID UNTIL \(validUntil.asLiteral)", default: "VALID UNTIL 'infinity'"))
        }
        return traits
    }
}
