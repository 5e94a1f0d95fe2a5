import CMariaDB

/// A libmariadb connection to MariaDB or MySQL.
final class MySQLConnection {
    /// Refusals that no other password would end. The numbers are MySQL's for a locked and a blocked account, which
    /// MariaDB's header lacks.
    private static let deniedAccountCodes = [
        ER_DBACCESS_DENIED_ERROR, ER_ACCOUNT_HAS_BEEN_LOCKED, ER_USER_IS_BLOCKED, 3118, 3955,
    ]
    /// The errors of a query on a table that is missing, or that this user may not read.
    static let unreadableTableCodes = [
        ER_TABLEACCESS_DENIED_ERROR, ER_COLUMNACCESS_DENIED_ERROR, ER_DBACCESS_DENIED_ERROR, ER_NO_SUCH_TABLE,
    ]

    private let handle: UnsafeMutablePointer<MYSQL>
    private let user: String
    /// While this is true, the server only accepts a statement that sets a new password.
    private(set) var isPasswordExpired = false

    init(_ login: Login, caFile: String?) throws(Failure) {
        guard let handle = mysql_init(nil) else { throw Failure(.connection, "out of memory") }
        self.handle = handle
        user = login.user
        // Force TCP; otherwise "localhost" means a Unix socket.
        try set(MYSQL_OPT_PROTOCOL, [MYSQL_PROTOCOL_TCP.rawValue])
        // Prevent the server from requesting local files or the cleartext password.
        try set(MYSQL_OPT_LOCAL_INFILE, [UInt32(0)])
        try set(
            MARIADB_OPT_RESTRICTED_AUTH,
            "mysql_native_password,caching_sha2_password,sha256_password,client_ed25519,parsec")
        try set(MYSQL_SET_CHARSET_NAME, "utf8mb4")
        for limit in [MYSQL_OPT_CONNECT_TIMEOUT, MYSQL_OPT_READ_TIMEOUT, MYSQL_OPT_WRITE_TIMEOUT] {
            try set(limit, [UInt32(serverTimeoutSeconds)])
        }
        try set(MYSQL_OPT_SSL_ENFORCE, [my_bool(caFile == nil ? 0 : 1)])
        try set(MYSQL_OPT_SSL_VERIFY_SERVER_CERT, [my_bool(caFile == nil || login.encryption == .verifiedCA ? 0 : 1)])
        if let caFile, login.encryption == .verifiedCA {
            try set(MARIADB_OPT_TLS_PEER_FP, MySQLCertificate.verifiedFingerprint(for: login, caFile: caFile))
        } else if let caFile {
            try set(MYSQL_OPT_SSL_CA, caFile)
        }

        let flags = UInt(CLIENT_CAN_HANDLE_EXPIRED_PASSWORDS)
        guard
            mysql_real_connect(
                handle, login.host, login.user, login.password, login.database, UInt32(login.port), nil, flags) != nil
        else {
            let isUnreachable = [CR_CONNECTION_ERROR, CR_CONN_HOST_ERROR, CR_UNKNOWN_HOST, CR_IPSOCK_ERROR].contains(
                lastErrorCode)
            let isWrongPassword = [ER_ACCESS_DENIED_ERROR, ER_ACCESS_DENIED_NO_PASSWORD_ERROR].contains(lastErrorCode)
            var failure =
                isWrongPassword || Self.deniedAccountCodes.contains(lastErrorCode)
                ? Failure.refusedLogin(lastError)
                : Failure(isUnreachable ? .network : isClientError ? .connection : .login, lastError)
            failure.isWrongPassword = isWrongPassword
            throw failure
        }
        try setUp()
    }

    deinit { mysql_close(handle) }

    var isEncrypted: Bool { mysql_get_ssl_cipher(handle) != nil }
    var isMariaDB: Bool { mariadb_connection(handle) != 0 }
    /// The error code of the last statement.
    var lastErrorCode: Int32 { Int32(truncatingIfNeeded: mysql_errno(handle)) }

    /// Configures the session and detects an expired password. Call it again after replacing an expired password.
    func setUp() throws(Failure) {
        do throws(Failure) {
            // Fix the quoting rules that `literal` and `StatementTokenizer` assume, regardless of the server's
            // defaults.
            try run(
                "SET NAMES utf8mb4, SESSION sql_mode = '', SESSION sql_quote_show_create = 1, SESSION lock_wait_timeout = \(serverTimeoutSeconds)"
            )
            // MariaDB accepts SET even with an expired password, so probe with a query.
            try run("SELECT 1")
            isPasswordExpired = false
        } catch {
            guard lastErrorCode == ER_MUST_CHANGE_PASSWORD else { throw error }
            isPasswordExpired = true
        }
    }

    /// Runs one statement. Returns the first column of its rows.
    @discardableResult
    func run(_ statement: String) throws(Failure) -> [String] { try rows(statement).map { $0[0] } }

    /// Runs one statement and returns its rows. NULL becomes an empty string.
    func rows(_ statement: String) throws(Failure) -> [[String]] {
        guard mysql_real_query(handle, statement, UInt(statement.utf8.count)) == 0 else { throw lastStatementFailure }
        guard let result = mysql_store_result(handle) else {
            guard lastErrorCode == 0 else { throw lastStatementFailure }
            return []
        }
        defer { mysql_free_result(result) }
        var rows: [[String]] = []
        while let row = mysql_fetch_row(result) {
            rows.append(
                (0..<Int(mysql_num_fields(result))).map { column in row[column].map { String(cString: $0) } ?? "" })
        }
        return rows
    }

    /// Returns nil instead of throwing if the server rejects the statement with one of `codes`.
    func rows(_ statement: String, ignoringErrors codes: [Int32]) throws(Failure) -> [[String]]? {
        do throws(Failure) {
            return try rows(statement)
        } catch {
            guard codes.contains(lastErrorCode) else { throw error }
            return nil
        }
    }

    /// Fails on a read-only server, since a password changed on a replica would not reach the other servers.
    func checkWritable() throws(Failure) {
        guard try ["0", "OFF"].contains(run("SELECT @@read_only").joined()) else {
            throw Failure(.permissions, "the server is read-only; the secret must name the primary")
        }
    }

    func mayRead(_ table: String) throws(Failure) -> Bool {
        try rows("SELECT * FROM \(table) LIMIT 0", ignoringErrors: Self.unreadableTableCodes) != nil
    }

    /// Returns the account that the server chose for the login.
    func currentUser() throws(Failure) -> (name: String, hostPattern: String) {
        let account = try run("SELECT CURRENT_USER()").joined().utf8
        let atIndex = account.lastIndex(of: UInt8(ascii: "@")) ?? account.endIndex
        return (
            String(decoding: account[..<atIndex], as: UTF8.self),
            String(decoding: account[atIndex...].dropFirst(), as: UTF8.self)
        )
    }

    /// Returns ``currentUser()``, quoted.
    func currentAccount() throws(Failure) -> String {
        let (name, hostPattern) = try currentUser()
        return account(name, at: hostPattern)
    }

    func account(_ user: String, at hostPattern: String) -> String { "\(literal(user))@\(literal(hostPattern))" }

    func literal(_ text: String) -> String {
        var escaped = [UInt8](repeating: 0, count: 2 * text.utf8.count + 1)
        let count = mysql_real_escape_string(handle, &escaped, text, UInt(text.utf8.count))
        return "'\(String(decoding: escaped[..<Int(count)], as: UTF8.self))'"
    }

    private var lastError: String { String(cString: mysql_error(handle)) }
    /// Whether the last error came from the client library rather than the server.
    private var isClientError: Bool {
        (CR_MIN_ERROR...CR_MAX_ERROR).contains(lastErrorCode) || (CER_MIN_ERROR...CER_MAX_ERROR).contains(lastErrorCode)
    }

    private var lastStatementFailure: Failure {
        guard !isClientError else { return Failure(.connection, lastError) }
        // The server's message for a parse error quotes the statement, which may contain a password.
        return Failure(
            .permissions,
            "the server refuses '\(user)': \(lastErrorCode == ER_PARSE_ERROR ? "it does not know the statement" : lastError)"
        )
    }

    private func set(_ option: mysql_option, _ value: UnsafeRawPointer) throws(Failure) {
        guard mysql_options(handle, option, value) == 0 else {
            throw Failure(.connection, "libmariadb does not know option \(option.rawValue)")
        }
    }
}
