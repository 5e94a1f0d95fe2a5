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
        let currentRole = try Self.role(current, connection)
        let otherRole = try Self.role(other, connection)
        let otherIsOriginal =
            currentRole.isMember(of: otherRole)
            || (!otherRole.isMember(of: currentRole) && other.utf8.count < current.utf8.count)
        names = UserNames(current: current, other: other, otherIsOriginal: otherIsOriginal)
    }

    /// Makes the other user match the current one. A dry run also fails where a real rotation would continue and leave
    /// a difference.
    func ensureUsersMatch(isDryRun: Bool) throws(Failure) -> Warnings {
        let (original, clone) = try roles()
        let actsAsOriginal =
            clone.isMember(of: original) && [original.name, original.initialRole].contains(clone.initialRole)
        if !actsAsOriginal { try checkObjects(of: clone.name, original: original.name) }
        guard names.otherIsOriginal else {
            if !clone.isMember(of: original) { try grantMembership(clone, to: original) }
            let warnings = try align()
            // Otherwise the clone would own the tables that it creates, and the original could not use them after the
            // next rotation.
            if try roles().clone.initialRole == clone.name {
                try apply(AccountTrait.Change("ALTER ROLE", "SET role = \(original.name.asLiteral)"))
            }
            return warnings
        }
        let warnings = actsAsOriginal ? [] : ["'\(clone.name)' acts as '\(original.name)' only from its next turn on"]
        // If the clone never received the original's settings, their absence means nothing. They are copied when the
        // clone is next rotated.
        guard !isDryRun, clone.isBareClone(of: original), original.canLogIn, !original.isExpired else {
            return try warnings + align()
        }
        let extraTraits = try compare().extraTraits
        return warnings
            + (extraTraits.isEmpty
                ? []
                : [
                    "only '\(original.name)' has \(extraTraits.summary); the next rotation copies that to '\(clone.name)'"
                ])
    }

    func compare() throws(Failure) -> UserComparison {
        let (original, clone) = try roles()
        let originalTraits = original.traitsAsOriginal
        let cloneTraits = clone.traits(asCloneOf: original)
        return UserComparison(
            names, current: names.otherIsOriginal ? cloneTraits : originalTraits,
            other: names.otherIsOriginal ? originalTraits : cloneTraits)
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
        let ownedObjects = try connection.objects(of: clone, beyond: original, includingGrants: false)
        guard ownedObjects.isEmpty else {
            let advice = "REASSIGN OWNED BY \(clone.asIdentifier) TO \(original.asIdentifier)"
            throw Failure(.userComparison, "'\(clone)' owns \(ownedObjects.summary). Run in each database: \(advice)")
        }
        let grantedObjects =
            names.otherIsOriginal ? try connection.objects(of: clone, beyond: original, includingGrants: true) : []
        guard grantedObjects.isEmpty else {
            throw Failure(
                .userComparison,
                "only '\(clone)' has privileges on \(grantedObjects.summary). Grant them to '\(original)'")
        }
    }

    private static func role(_ name: String, _ connection: PostgreSQLConnection) throws(Failure) -> PostgreSQLRole {
        // A pooler may log in under a different name than the client gave.
        guard let role = try connection.role(name) else {
            throw Failure(.permissions, "the server has no role '\(name)'")
        }
        return role
    }

    /// Checks for ADMIN OPTION up front, since the server's own error says only "permission denied to alter role".
    private static func checkHasAdminOption(_ user: String, _ connection: PostgreSQLConnection) throws(Failure) {
        guard try connection.lacksAdminOption(on: user) else { return }
        throw Failure(.permissions, "the administrator may not alter '\(user)'")
    }
}
