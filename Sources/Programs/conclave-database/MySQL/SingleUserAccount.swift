import CMariaDB

/// The account of a user that changes its own password (single-user rotation).
///
/// The old password can survive the change in three places: a second authentication method in MariaDB, a retained
/// password in MySQL, and a same-named account for other hosts. These are detected from the account definitions, never
/// by trying to log in.
struct SingleUserAccount {
    private typealias SameNameAccount = (account: String, hash: String, hasThisPassword: Bool)

    /// MariaDB returns this error for a method without a password, even if it did change the password of another
    /// method.
    private static let noPasswordMethodCode: Int32 = 1699

    let connection: MySQLConnection
    let login: Login
    /// The host part of the account name.
    let hostPattern: String

    private var accountName: String { connection.account(login.user, at: hostPattern) }

    /// Fails if the old password would keep working, or if no password can be set.
    func dryRun() throws(Failure) -> Warnings {
        try connection.checkWritable()
        let accounts = try sameNameAccounts()
        try failIfAnyHasOldPassword(accounts?.filter(\.hasThisPassword) ?? [])
        if connection.isMariaDB {
            try checkCanChangeAllPasswords(of: connection.definition(of: "CURRENT_USER()").methods)
        } else if try !canDiscardOldPassword() {
            try checkNoRetainedPassword()
        }
        return try collectWarnings(accounts)
    }

    /// Fails if a same-named account has the old password. Used when this session was opened with a different password.
    func checkNoSameNameAccount(has oldPassword: String) throws(Failure) {
        try failIfAnyHasOldPassword(
            sameNameAccounts()?.filter { $0.hash == MySQLConnection.nativeHash(of: oldPassword) } ?? [])
    }

    func setPassword(_ password: String) throws(Failure) {
        _ = try dryRun()
        guard connection.isMariaDB else { return try Self.alterMySQLPassword(login, to: password, connection) }
        let methods = try connection.definition(of: "CURRENT_USER()").methods
        let passwordMethods = methods.filter(\.storesPassword)
        if passwordMethods.count > 1 {
            // Name the account explicitly: with CURRENT_USER() the statement succeeds but changes nothing.
            try connection.runWithPassword("ALTER USER \(accountName)", by: password, methods: methods)
        } else {
            try Self.setMariaDBPassword(
                password,
                triesHash: passwordMethods.first?.plugin == AccountDefinition.AuthenticationMethod.nativePlugin,
                connection)
        }
        guard let hash = MySQLConnection.nativeHash(of: password) else { return }
        let nativeMethods = try connection.definition(of: "CURRENT_USER()").methods.filter {
            $0.plugin == AccountDefinition.AuthenticationMethod.nativePlugin
        }
        guard nativeMethods.allSatisfy({ $0.argument == "'\(hash)'" }) else {
            throw Failure(
                .permissions,
                "the server has taken the new password, but \(accountName) still has another one for mysql_native_password"
            )
        }
    }

    /// Must run first if the password has expired, since the server allows no reads until then.
    static func replaceExpiredPassword(of login: Login, by password: String, _ connection: MySQLConnection)
        throws(Failure)
    {
        if connection.isMariaDB {
            try setMariaDBPassword(password, triesHash: true, connection)
        } else {
            try alterMySQLPassword(login, to: password, connection)
        }
        try connection.setUp()
    }

    /// Call after `replaceExpiredPassword`, which changes only the first of MariaDB's authentication methods.
    func setRemainingPasswords(_ password: String) throws(Failure) {
        _ = try dryRun()
        if connection.isMariaDB,
            try connection.definition(of: "CURRENT_USER()").methods.count(where: \.storesPassword) > 1
        {
            try setPassword(password)
        }
    }

    /// Call only after the new password is set, since the secret may have held the retained password.
    func retireOldPassword() throws(Failure) -> Warnings {
        if !connection.isMariaDB {
            if try canDiscardOldPassword() { try connection.run("ALTER USER CURRENT_USER() DISCARD OLD PASSWORD") }
            try checkNoRetainedPassword()
        }
        try connection.checkWritable()
        return try collectWarnings(sameNameAccounts())
    }

    // MARK: Statements

    private static func alterMySQLPassword(_ login: Login, to password: String, _ connection: MySQLConnection)
        throws(Failure)
    {
        try connection.run(
            "ALTER USER USER() IDENTIFIED BY \(connection.literal(password)) REPLACE \(connection.literal(login.password))"
        )
    }

    /// MariaDB's SET PASSWORD needs no privilege, and changes the first method that has a password.
    private static func setMariaDBPassword(_ password: String, triesHash: Bool, _ connection: MySQLConnection)
        throws(Failure)
    {
        if triesHash, let hash = MySQLConnection.nativeHash(of: password) {
            let codes = MySQLConnection.hashRejectedCodes + [ER_PASSWD_LENGTH, noPasswordMethodCode]
            if try connection.rows("SET PASSWORD = '\(hash)'", ignoringErrors: codes) != nil { return }
            if connection.lastErrorCode == noPasswordMethodCode, try accountHasHash(hash, connection) { return }
        }
        _ = try connection.rows(
            "SET PASSWORD = PASSWORD(\(connection.literal(password)))", ignoringErrors: [noPasswordMethodCode])
    }

    private static func accountHasHash(_ hash: String, _ connection: MySQLConnection) throws(Failure) -> Bool {
        try connection.setUp()
        guard !connection.isPasswordExpired else { return false }
        return try connection.definition(of: "CURRENT_USER()").methods.contains { $0.argument == "'\(hash)'" }
    }

    // MARK: Checks on account definitions

    private func failIfAnyHasOldPassword(_ withOldPassword: [SameNameAccount]) throws(Failure) {
        guard !withOldPassword.isEmpty else { return }
        let accounts = withOldPassword.map(\.account).summary
        throw Failure(
            .permissions,
            "the old password would keep working for \(accounts). Merge the accounts that share this user name"
        )
    }

    private func checkCanChangeAllPasswords(of methods: [AccountDefinition.AuthenticationMethod]) throws(Failure) {
        let passwordPlugins = methods.filter(\.storesPassword).map(\.plugin)
        // Without options the statement changes nothing, but needs the same privilege.
        guard passwordPlugins.count > 1,
            try connection.rows("ALTER USER CURRENT_USER()", ignoringErrors: [ER_SPECIFIC_ACCESS_DENIED_ERROR]) == nil
        else { return }
        let advice = "Keep one of them, or rotate with alternating users"
        throw Failure(
            .permissions,
            "\(accountName) has passwords for \(passwordPlugins.summary), and may change only the first, so the old one would remain. \(advice)"
        )
    }

    private func checkNoRetainedPassword() throws(Failure) {
        guard try hasRetainedPassword() == true else { return }
        let advice = "Run ALTER USER \(accountName) DISCARD OLD PASSWORD, or grant it APPLICATION_PASSWORD_ADMIN"
        throw Failure(
            .permissions, "\(accountName) has a retained second password, which would keep working. \(advice)")
    }

    private static let accessDeniedCodes = [
        ER_DBACCESS_DENIED_ERROR, ER_TABLEACCESS_DENIED_ERROR, ER_COLUMNACCESS_DENIED_ERROR,
    ]

    /// Returns the other accounts with this user name, or nil if the user may not read them. A salted hash cannot be
    /// compared, and counts as a different password.
    private func sameNameAccounts() throws(Failure) -> [SameNameAccount]? {
        let query =
            "SELECT host, authentication_string FROM mysql.user WHERE user = \(connection.literal(login.user)) AND host <> ''"
        guard let rows = try connection.rows(query, ignoringErrors: Self.accessDeniedCodes) else { return nil }
        let ownHashes = [rows.first { $0[0] == hostPattern }?[1], MySQLConnection.nativeHash(of: login.password)]
        return rows.filter { $0[0] != hostPattern }.map {
            (connection.account(login.user, at: $0[0]), $0[1], !$0[1].isEmpty && ownHashes.contains($0[1]))
        }
    }

    /// MySQL only. Returns nil if the user may not read mysql.user; SHOW CREATE USER does not show a retained password.
    private func hasRetainedPassword() throws(Failure) -> Bool? {
        let query = """
            SELECT 1 FROM mysql.user WHERE user = \(connection.literal(login.user)) AND host = \(connection.literal(hostPattern))
                AND JSON_CONTAINS_PATH(user_attributes, 'one', '$.additional_password')
            """
        // Before 8.0.14 there is no such column, and no second password.
        guard let rows = try connection.rows(query, ignoringErrors: Self.accessDeniedCodes + [ER_BAD_FIELD_ERROR])
        else {
            return connection.lastErrorCode == ER_BAD_FIELD_ERROR ? false : nil
        }
        return !rows.isEmpty
    }

    private func canDiscardOldPassword() throws(Failure) -> Bool {
        guard try hasRetainedPassword() != false else { return false }
        let traitNames = try connection.run("SHOW GRANTS").compactMap { Grant($0) }.flatMap(\.traits).map(\.name)
        return traitNames.contains("APPLICATION_PASSWORD_ADMIN ON *.*") || traitNames.contains("CREATE USER ON *.*")
    }

    private func collectWarnings(_ accounts: [SameNameAccount]?) throws(Failure) -> Warnings {
        var warnings: Warnings = []
        var uncheckedPlaces = accounts == nil ? ["an account of this name for other hosts"] : []
        if connection.isMariaDB {
            let unknownPlugins = try connection.definition(of: "CURRENT_USER()").methods.filter(\.isUnknownPlugin).map(
                \.plugin)
            if !unknownPlugins.isEmpty {
                warnings.append(
                    "\(accountName) also logs in by \(unknownPlugins.summary), whose password is not changed")
            }
        } else if try hasRetainedPassword() == nil, try !canDiscardOldPassword() {
            uncheckedPlaces.insert("a retained second password (RETAIN CURRENT PASSWORD)", at: 0)
        }
        if !uncheckedPlaces.isEmpty {
            warnings.append(
                "the user cannot read mysql.user, so it is unknown whether an old password survives as \(uncheckedPlaces.joined(separator: " or "))"
            )
        }
        if let accounts, !accounts.isEmpty {
            warnings.append(
                "the password of \(accounts.map(\.account).summary) is not changed, and may be an old one of this secret"
            )
        }
        return warnings
    }
}
