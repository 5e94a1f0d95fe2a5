/// Alternating users in PostgreSQL, managed inside a transaction of the administrator. ``PostgreSQLRole`` defines when
/// the two match.
struct PostgreSQLPair: UserPair {
    private let connection: PostgreSQLConnection
    private let names: UserNames

    /// Creates the other user if it is missing.
    init(_ connection: PostgreSQLConnection, current: String, other: String) throws(Failure) {
        self.connection = connection
        try Self.checkHasAdminOption(current, connection)
        if try connection.role(other) == nil {
            try connection.run("CREATE ROLE \(other.asIdentifier) LOGIN IN ROLE \(current.asIdentifier)")
        }
        try Self.checkHasAdminOption(other, connection)
        let first = try Self.role(current, connection)
        let second = try Self.role(other, connection)
        let otherIsOriginal =
            first.isMember(of: second) || (!second.isMember(of: first) && other.utf8.count < current.utf8.count)
        names = UserNames(current: current, other: other, otherIsOriginal: otherIsOriginal)
    }

    /// Makes the other user match the current one. A dry run also fails where a real rotation would continue and leave
    /// a difference.
    func prepare(isDryRun: Bool) throws(Failure) -> Notes {
        let (original, clone) = try roles()
        let actsAsOriginal =
            clone.isMember(of: original) && [original.name, original.initialRole].contains(clone.initialRole)
        if !actsAsOriginal { try checkObjects(of: clone.name, original: original.name) }
        guard names.otherIsOriginal else {
            if !clone.isMember(of: original) { try grantMembership(clone, to: original) }
            let notes = try align()
            // Otherwise the clone would own the tables that it creates, and the original could not use them after the
            // next rotation.
            if try roles().clone.initialRole == clone.name {
                try apply(AccountTrait.Change("ALTER ROLE", "SET role = \(original.name.asLiteral)"))
            }
            return notes
        }
        let notes = actsAsOriginal ? [] : ["'\(clone.name)' acts as '\(original.name)' only from its next turn on"]
        // If the clone never received the original's settings, their absence means nothing. They are copied when the
        // clone is next rotated.
        guard !isDryRun, clone.isBareClone(of: original), original.canLogIn, !original.isExpired else {
            return try notes + align()
        }
        let extra = try compare().extra
        return notes
            + (extra.isEmpty
                ? []
                : ["only '\(original.name)' has \(extra.summary); the next rotation copies that to '\(clone.name)'"])
    }

    func compare() throws(Failure) -> UserComparison {
        let (original, clone) = try roles()
        let first = original.traitsAsOriginal
        let second = clone.traits(asCloneOf: original)
        return UserComparison(
            names, current: names.otherIsOriginal ? second : first, other: names.otherIsOriginal ? first : second)
    }

    func apply(_ change: AccountTrait.Change) throws(Failure) {
        try connection.run(change.statement(for: names.other.asIdentifier))
    }

    private func roles() throws(Failure) -> (original: PostgreSQLRole, clone: PostgreSQLRole) {
        let current = try Self.role(names.current, connection)
        let other = try Self.role(names.other, connection)
        return names.otherIsOriginal ? (other, current) : (current, other)
    }

    private func grantMembership(_ clone: PostgreSQLRole, to original: PostgreSQLRole) throws(Failure) {
        let forbidsSetRole = clone.memberships.contains { $0.role == original.name }
        try apply(AccountTrait.Change("GRANT \(original.name.asIdentifier) TO", forbidsSetRole ? "WITH SET TRUE" : ""))
    }

    /// Fails if the clone has objects or privileges of its own, which sessions in the original's role cannot use. Its
    /// privileges matter only if the application currently uses the clone.
    private func checkObjects(of clone: String, original: String) throws(Failure) {
        let owned = try connection.objects(of: clone, beyond: original, includingGrants: false)
        guard owned.isEmpty else {
            let advice = "REASSIGN OWNED BY \(clone.asIdentifier) TO \(original.asIdentifier)"
            throw Failure(.users, "'\(clone)' owns \(owned.summary). Run in each database: \(advice)")
        }
        let granted =
            names.otherIsOriginal ? try connection.objects(of: clone, beyond: original, includingGrants: true) : []
        guard granted.isEmpty else {
            throw Failure(.users, "only '\(clone)' has privileges on \(granted.summary). Grant them to '\(original)'")
        }
    }

    private static func role(_ name: String, _ connection: PostgreSQLConnection) throws(Failure) -> PostgreSQLRole {
        // A pooler may log in under a different name than the client gave.
        guard let role = try connection.role(name) else { throw Failure(.rights, "the server has no role '\(name)'") }
        return role
    }

    /// Checks for ADMIN OPTION up front, since the server's own error says only "permission denied to alter role".
    private static func checkHasAdminOption(_ user: String, _ connection: PostgreSQLConnection) throws(Failure) {
        let rows = try connection.run(
            """
            SELECT quote_ident(current_user) FROM pg_roles WHERE rolname = \(user.asLiteral)
                AND current_setting('server_version_num')::int >= 160000 AND NOT pg_has_role(oid, 'MEMBER WITH ADMIN OPTION')
            """)
        guard let administrator = rows.first?.first else { return }
        throw Failure(
            .rights,
            "the administrator may not alter '\(user)'. Run: GRANT \(user.asIdentifier) TO \(administrator) WITH ADMIN OPTION"
        )
    }
}
