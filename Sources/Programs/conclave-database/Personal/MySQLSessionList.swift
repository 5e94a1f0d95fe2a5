import CMariaDB

/// Finds the sessions of MySQL and MariaDB by the login that has opened them.
///
/// While a session runs stored code, such as a view's function or a trigger, the process list shows the code's definer
/// in place of the login. Only the performance schema keeps the login, and MariaDB has that off by default.
struct MySQLSessionList {
    private struct Process {
        let id: UInt64
        let user: String
        /// The client's address and port. In stored code, the definer's host pattern replaces the address.
        let host: String
        let command: String

        /// Whether `user` may be a definer, or is not known yet.
        var mayHideLogin: Bool {
            user == "unauthenticated user"
                || user != "system user" && !["Sleep", "Connect", "Daemon"].contains(command)
                    && !command.hasPrefix("Binlog Dump")
        }
    }

    private static let threadsTable = "performance_schema.threads"

    private let connection: MySQLConnection

    init(_ connection: MySQLConnection) { self.connection = connection }

    /// Also ends the user's running events. Spares another login's session that runs code of which the user is the
    /// definer.
    func terminateSessions(of name: String, at hostPattern: String) throws(Failure) -> SessionSurvey {
        let query = "SELECT id, user, host, command FROM information_schema.processlist WHERE id <> CONNECTION_ID()"
        let processes = try connection.rows(query).compactMap { row in
            UInt64(row[0]).map { Process(id: $0, user: row[1], host: row[2], command: row[3]) }
        }
        let logins = try logins()
        var survey = SessionSurvey(own: Set(logins.filter { $0.value.utf8.elementsEqual(name.utf8) }.keys))
        for process in processes {
            let mayBeInStoredCode = process.host == hostPattern || process.host.hasPrefix(hostPattern + ":")
            if process.user.utf8.elementsEqual(name.utf8), !mayBeInStoredCode || !process.mayHideLogin {
                survey.own.insert(process.id)
            } else if logins[process.id] == nil, process.mayHideLogin {
                survey.unidentified.insert(process.id)
            }
        }
        for id in survey.own { _ = try connection.rows("KILL CONNECTION \(id)", ignoringErrors: [ER_NO_SUCH_THREAD]) }
        return survey
    }

    /// Returns the cause and the remedy unless the administrator can read the logins in the performance schema.
    func hiddenLoginsReason() throws(Failure) -> String? {
        var remedies: [String] = []
        let isOn = try connection.run("SELECT @@performance_schema") == ["1"]
        if !isOn { remedies.append("Start the server with performance_schema=ON") }
        if try !connection.mayRead(Self.threadsTable) {
            let statement = "GRANT SELECT ON \(Self.threadsTable) TO \(try connection.currentAccount())"
            remedies.append(
                Failure.showsExactly(statement)
                    ? "As a superuser, run: \(statement); Then rotate again"
                    : "Grant the administrator SELECT on \(Self.threadsTable), and rotate again")
        } else if isOn, let id = UInt64(try connection.run("SELECT CONNECTION_ID()").joined()), try logins()[id] == nil
        {
            remedies.append("Start the server with a higher performance_schema_max_thread_instances")
        }
        guard !remedies.isEmpty else { return nil }
        return (["the administrator cannot see whose session runs a routine or a trigger"] + remedies)
            .joined(separator: ". ")
    }

    /// Maps connection IDs to user names. Without the performance schema, the table is empty, and no error says so.
    private func logins() throws(Failure) -> [UInt64: String] {
        let rows = try connection.rows(
            "SELECT processlist_id, processlist_user FROM \(Self.threadsTable) WHERE processlist_user <> ''",
            ignoringErrors: MySQLConnection.unreadableTableCodes)
        return Dictionary((rows ?? []).compactMap { row in UInt64(row[0]).map { ($0, row[1]) } }) { first, _ in first }
    }
}
