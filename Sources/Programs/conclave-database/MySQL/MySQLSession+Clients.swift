/// Where MySQL and MariaDB treat the application's sessions differently from the rotation's.
extension MySQLSession {
    /// A client on the socket gets the account for `localhost` if there is one, whichever account TCP has led to.
    /// Alternating users need no such check, since their administrator refuses any second account of the name.
    func clientMismatch(_ defaults: ClientDefaults, alternates: Bool) throws(Failure) -> ClientMismatch? {
        // An earlier rotation has given its password to one account only, so no other can depend on it.
        guard !alternates, defaults.mayUseSocket, !defaults.isEstablished, !connection.isPasswordExpired else {
            return nil
        }
        let hostPattern = try connection.currentUser().hostPattern
        // A server that sees another address is in a container or behind a tunnel, and its socket with it.
        let client = try connection.run("SELECT SUBSTRING_INDEX(USER(), '@', -1)").joined()
        guard hostPattern.lowercased() != "localhost", Login.isLoopback(client) else { return nil }
        let query = "SELECT 1 FROM mysql.user WHERE user = \(connection.literal(login.user)) AND host = 'localhost'"
        guard try connection.rows(query, ignoringErrors: MySQLConnection.unreadableTableCodes)?.isEmpty != true else {
            return nil
        }
        return ClientMismatch(
            effect: .harmful,
            reason: "many clients take 'localhost' for the socket, where they may log in as "
                + "\(connection.account(login.user, at: "localhost")), but the rotation changes "
                + "\(connection.account(login.user, at: hostPattern)). Write 127.0.0.1 in place of localhost, so that "
                + "every client uses that account")
    }

    /// Names the stored code that one of the two users has defined. Only an administrator's privilege would let the
    /// other user dump or alter it. A failed search must not fail a rotation.
    func definerWarnings() -> Warnings {
        let users = [login.user, login.alternateUser].map(connection.literal).joined(separator: ", ")
        let kinds = [
            ("VIEWS", "TABLE"), ("ROUTINES", "ROUTINE"), ("TRIGGERS", "TRIGGER"), ("EVENTS", "EVENT"),
        ]
        let query = kinds.map { table, column in
            let schema = login.database.map { " AND \(column)_SCHEMA = \(connection.literal($0))" } ?? ""
            return "SELECT CONCAT(\(column)_SCHEMA, '.', \(column)_NAME) FROM information_schema.\(table) "
                + "WHERE LEFT(DEFINER, CHAR_LENGTH(DEFINER) - LOCATE('@', REVERSE(DEFINER))) IN (\(users))\(schema)"
        }
        guard let names = try? connection.run(query.joined(separator: " UNION ALL ")), !names.isEmpty else { return [] }
        return [
            "only the user who defined \(names.summary) can dump, alter or restore that, and the two users take turns. "
                + "Give backups and migrations a user of their own"
        ]
    }
}
