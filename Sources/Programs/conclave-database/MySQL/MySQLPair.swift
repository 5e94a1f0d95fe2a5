import CMariaDB

/// Alternating users in MySQL or MariaDB, managed through the administrator's session: two accounts with the same host
/// pattern.
struct MySQLPair: UserPair {
    /// Errors for a grant on a dropped table, column or routine. The server keeps such a grant but refuses to issue it
    /// again.
    static let missingObjectCodes = [ER_NO_SUCH_TABLE, ER_BAD_FIELD_ERROR, ER_SP_DOES_NOT_EXIST]
    private static let passwordHistoryErrorCode: Int32 = 3638

    private let connection: MySQLConnection
    private let names: UserNames
    private let hostPattern: String
    /// The two accounts as quoted `'user'@'host'` names.
    private let currentUser: String
    private let otherUser: String
    private let otherExisted: Bool

    init(_ connection: MySQLConnection, currentUser: String, otherUser: String, hostPattern: String) throws(Failure) {
        self.connection = connection
        self.hostPattern = hostPattern
        names = UserNames(
            current: currentUser, other: otherUser, otherIsOriginal: otherUser.utf8.count < currentUser.utf8.count)
        self.currentUser = connection.account(currentUser, at: hostPattern)
        self.otherUser = connection.account(otherUser, at: hostPattern)
        try connection.checkWritable()
        let users = "\(connection.literal(currentUser)), \(connection.literal(otherUser))"
        let rows = try connection.rows("SELECT user, host FROM mysql.user WHERE user IN (\(users)) AND host <> ''")
        // Refuse same-named accounts on other hosts: rotating them too would grant access to accounts whose password
        // the secret has not proved.
        let sameNameAccounts = rows.filter { $0[1] != hostPattern }.map { connection.account($0[0], at: $0[1]) }
        guard sameNameAccounts.isEmpty else {
            let advice = "Merge the accounts that share a user name"
            throw Failure(
                .userComparison,
                "clients that log in as \(sameNameAccounts.summary) would not get the new password. \(advice)")
        }
        otherExisted = rows.count > 1
    }

    /// Sets the password last, so that the other user keeps its old one if the two users cannot be made to match.
    func ensureAlternateUser(_ login: Login) throws(Failure) -> Warnings {
        let template = try connection.definition(of: currentUser)
        let warnings = try authMethodWarnings(template) + staleGrantWarnings()
        if !otherExisted {
            try compare().checkCanAlign()
            try connection.runWithPassword(
                "CREATE USER \(otherUser)", by: login.password, methods: template.methods, template.attributeClause)
        }
        let alignmentWarnings = try align()
        if otherExisted { try setPassword(of: login, methods: template.methods) }
        return alignmentWarnings + warnings
    }

    /// Tests the administrator's privileges with no-op statements: an empty ALTER USER, and grants that each user
    /// already has. The server requires the same privileges for these as for a real rotation.
    func dryRun() throws(Failure) -> Warnings {
        let warnings = try authMethodWarnings(connection.definition(of: currentUser))
        try connection.run("ALTER USER \(currentUser)")
        let comparison = try compare()
        try comparison.checkCanAlign()
        for (differences, user, account) in [
            (comparison.missingTraits, names.current, currentUser), (comparison.extraTraits, names.other, otherUser),
        ] {
            // Repeating a global grant would remove its partial revokes.
            let hasPartialRevokes = try traits(of: user).hasPartialRevokes
            for trait in differences {
                guard let addition = trait.addStatement, addition.prefix != "ALTER USER",
                    !hasPartialRevokes || trait.isOnObject
                else { continue }
                do throws(Failure) {
                    try connection.run(addition.statement(for: account))
                } catch {
                    throw error.annotated(trait)
                }
            }
        }
        return try comparison.warnings + warnings + staleGrantWarnings()
    }

    /// Adds what the administrator needs to remove the differences between the two users.
    func addMissingRights(to rights: inout MySQLMissingRights) throws(Failure) {
        let comparison = try compare()
        try rights.add(
            for: comparison.missingTraits, of: currentUser,
            hasPartialRevokes: traits(of: names.current).hasPartialRevokes)
        try rights.add(
            for: comparison.extraTraits, of: otherUser, hasPartialRevokes: traits(of: names.other).hasPartialRevokes)
    }

    func compare() throws(Failure) -> UserComparison {
        var comparison = try compareIncludingStale()
        comparison.missingTraits = try partitionStale(comparison.missingTraits, of: currentUser).live
        if names.otherIsOriginal {
            comparison.extraTraits = try partitionStale(comparison.extraTraits, of: otherUser).live
        }
        return comparison
    }

    func apply(_ change: AccountTrait.Change) throws(Failure) {
        // When going straight from an interval to the default, MySQL 8.4 updates its table but not its in-memory
        // account.
        if change.suffix == "PASSWORD EXPIRE DEFAULT" {
            try connection.run("ALTER USER \(otherUser) PASSWORD EXPIRE NEVER")
        }
        // One REVOKE can also remove the privilege that the next one names.
        let alreadyRevokedCodes = [
            ER_NONEXISTING_GRANT, ER_NONEXISTING_TABLE_GRANT, ER_NONEXISTING_PROC_GRANT, ER_CANNOT_REVOKE_ROLE,
        ]
        _ = try connection.rows(
            change.statement(for: otherUser),
            ignoringErrors: change.prefix.hasPrefix("REVOKE") ? alreadyRevokedCodes : [])
    }

    // MARK: Reading

    private func compareIncludingStale() throws(Failure) -> UserComparison {
        UserComparison(names, current: try traits(of: names.current), other: try traits(of: names.other))
    }

    /// Returns no traits if the account does not exist. Roles precede the option that makes them the default.
    private func traits(of user: String) throws(Failure) -> [AccountTrait] {
        let account = connection.account(user, at: hostPattern)
        guard let grants = try connection.rows("SHOW GRANTS FOR \(account)", ignoringErrors: [ER_NONEXISTING_GRANT])
        else {
            return []
        }
        return try grants.compactMap { Grant($0[0]) }.flatMap(\.traits) + connection.definition(of: account).traits
            + expiredPasswordLifetime(of: user)
    }

    /// Reads the password lifetime, which MySQL's SHOW CREATE USER omits while the password is marked as expired.
    private func expiredPasswordLifetime(of user: String) throws(Failure) -> [AccountTrait] {
        guard !connection.isMariaDB else { return [] }
        let query = """
            SELECT password_lifetime FROM mysql.user WHERE user = \(connection.literal(user)) AND host = \(connection.literal(hostPattern))
                AND password_expired = 'Y' AND password_lifetime IS NOT NULL
            """
        return try connection.run(query).map { days in
            .option(
                "PASSWORD EXPIRE", "PASSWORD EXPIRE \(days == "0" ? "NEVER" : "INTERVAL \(days) DAY")",
                default: "PASSWORD EXPIRE DEFAULT")
        }
    }

    private func partitionStale(_ traits: [AccountTrait], of account: String) throws(Failure) -> (
        live: [AccountTrait], gone: [AccountTrait]
    ) {
        var live: [AccountTrait] = []
        var gone: [AccountTrait] = []
        for trait in traits {
            if try isStale(trait, of: account) { gone.append(trait) } else { live.append(trait) }
        }
        return (live, gone)
    }

    /// Tests whether a grant's object was dropped, by repeating the grant to the account that has it. Other refusals
    /// are ignored here; they recur and are reported when the grant is actually needed.
    private func isStale(_ trait: AccountTrait, of account: String) throws(Failure) -> Bool {
        guard trait.isOnObject, let addition = trait.addStatement else { return false }
        do throws(Failure) {
            return try connection.rows(addition.statement(for: account), ignoringErrors: Self.missingObjectCodes) == nil
        } catch {
            guard error.stage == .permissions else { throw error }
            return false
        }
    }

    private func staleGrantWarnings() throws(Failure) -> Warnings {
        let gone = try partitionStale(compareIncludingStale().missingTraits, of: currentUser).gone
        return gone.isEmpty ? [] : ["'\(names.other)' does not get grants on what no longer exists: \(gone.summary)"]
    }

    /// Compares authentication methods by the same rules as other traits. They are copied later, in the statement that
    /// sets the password.
    private func authMethodWarnings(_ template: AccountDefinition) throws(Failure) -> Warnings {
        func traits(_ definition: AccountDefinition) -> [AccountTrait] {
            let plugins = definition.methods.filter(\.storesPassword).map(\.plugin).joined(separator: " OR ")
            return definition.methods.filter { !$0.storesPassword }.map {
                .option("the login method \($0.plugin)", $0.clause, default: "")
            }
                + (plugins.isEmpty ? [] : [.option("the password plugin", plugins, default: "")])
        }
        guard otherExisted else { return [] }
        let comparison = UserComparison(
            names, current: traits(template), other: traits(try connection.definition(of: otherUser)))
        try comparison.checkCanAlign()
        return comparison.warnings
    }

    // MARK: The password

    private func setPassword(of login: Login, methods: [AccountDefinition.AuthenticationMethod]) throws(Failure) {
        do throws(Failure) {
            try connection.runWithPassword("ALTER USER \(otherUser)", by: login.password, methods: methods)
        } catch {
            // A server that forbids password reuse rejects the password if an earlier attempt has already set it. Try a
            // login only in that case, where it is likely to succeed.
            guard error.stage == .permissions, try isPasswordReuseError(),
                (try? MySQLSession.open(login, as: .pending)) != nil
            else { throw error }
        }
        // Clients with the old password may have triggered the failed-login lock. A manually locked account never
        // reaches this point.
        try connection.run("ALTER USER \(otherUser) ACCOUNT UNLOCK")
        // MySQL before 8.0.14 has neither this statement nor dual passwords.
        if !connection.isMariaDB {
            _ = try connection.rows("ALTER USER \(otherUser) DISCARD OLD PASSWORD", ignoringErrors: [ER_PARSE_ERROR])
        }
    }

    /// Whether the last statement failed because of a password reuse policy. Call it immediately after the failure.
    private func isPasswordReuseError() throws(Failure) -> Bool {
        guard connection.isMariaDB else { return connection.lastErrorCode == Self.passwordHistoryErrorCode }
        return try connection.rows("SHOW WARNINGS").contains { $0.last?.contains("password_reuse_check") == true }
    }
}

extension [AccountTrait] {
    var hasPartialRevokes: Bool { contains { $0.name.hasPrefix("REVOKE") } }
}

extension AccountTrait {
    /// Whether the trait is a privilege on a table, a column or a routine.
    fileprivate var isOnObject: Bool {
        addStatement?.prefix.hasSuffix("` TO") == true && addStatement?.prefix.contains("`.`") == true
    }
}
