import CPostgreSQL
import Glibc

/// A libpq connection. It uses the non-blocking API, which reveals how far a login got and allows a timeout on every
/// wait.
final class PostgreSQLConnection {
    private let handle: OpaquePointer

    init(_ login: Login, caFile: String?) throws(Failure) {
        let settings: KeyValuePairs = [
            "host": login.host, "port": String(login.port), "user": login.user, "password": login.password,
            "dbname": login.database ?? "postgres",
            "sslmode": caFile == nil ? "disable" : login.encryption == .verifiedCA ? "verify-ca" : "verify-full",
            "sslrootcert": caFile ?? "",
            "gssencmode": "disable",
            "client_encoding": "UTF8", "application_name": "conclave",
        ]
        let keys = settings.map { strdup($0.key) } + [nil]
        let values = settings.map { strdup($0.value) } + [nil]
        defer { for text in keys + values { free(text) } }
        // expand_dbname is 0, so the database name is never parsed as a connection string.
        guard let handle = PQconnectStartParams(keys.map { UnsafePointer($0) }, values.map { UnsafePointer($0) }, 0)
        else {
            throw Failure(.connection, "out of memory")
        }
        self.handle = handle
        PQsetNoticeProcessor(handle, { _, _ in }, nil)
        // Verbose errors include the SQLSTATE of a refused login, which does not depend on the server's language.
        PQsetErrorVerbosity(handle, PQERRORS_VERBOSE)
        try connect()
        PQsetErrorVerbosity(handle, PQERRORS_DEFAULT)
    }

    deinit { PQfinish(handle) }

    var isEncrypted: Bool { PQsslInUse(handle) == 1 }
    /// The backend process ID announced at login. A connection pooler may invent it.
    var backendPID: Int32 { PQbackendPID(handle) }

    /// Runs statements until one fails. Returns the rows of the last one; NULL becomes an empty string.
    @discardableResult
    func run(_ statements: String) throws(Failure) -> [[String]] {
        guard PQsendQuery(handle, statements) == 1 else { throw Failure(.connection, lastError) }
        let deadline = ContinuousClock.now + .seconds(serverTimeoutSeconds)
        var rows: [[String]] = []
        // The error is thrown only after all results are drained, so that the connection stays usable.
        var refusal: Failure?
        while true {
            while PQisBusy(handle) == 1 {
                try wait(for: POLLIN, until: deadline, in: .connection)
                guard PQconsumeInput(handle) == 1 else { throw Failure(.connection, lastError) }
            }
            guard let result = PQgetResult(handle) else {
                if let refusal { throw refusal }
                return rows
            }
            defer { PQclear(result) }
            guard PQresultStatus(result) != PGRES_FATAL_ERROR else {
                // Use only the primary message, since the other fields quote the statement.
                guard let message = PQresultErrorField(result, Int32(UInt8(ascii: "M"))) else {
                    throw Failure(.connection, lastError)
                }
                refusal = Failure(
                    .permissions, "the server refuses '\(String(cString: PQuser(handle)))': \(String(cString: message))"
                )
                continue
            }
            rows = (0..<PQntuples(result)).map { row in
                (0..<PQnfields(result)).map { String(cString: PQgetvalue(result, row, $0)) }
            }
        }
    }

    /// Computes the password verifier on the client, so that no statement contains the plaintext password.
    func verifier(of password: String, for user: String, asMD5: Bool) throws(Failure) -> String {
        guard let text = PQencryptPasswordConn(handle, password, user, asMD5 ? "md5" : "scram-sha-256") else {
            throw Failure(.secret, lastError)
        }
        defer { PQfreemem(text) }
        return String(cString: text)
    }

    /// Fails unless the server has asked for the password.
    func confirmPassword(of user: String) throws(Failure) {
        guard PQconnectionUsedPassword(handle) == 1 else {
            throw Failure(
                .login,
                "the server lets '\(user)' in without a password (\"trust\" in pg_hba.conf), so no password can be tested"
            )
        }
        try run("SELECT 1")
    }

    private func connect() throws(Failure) {
        let deadline = ContinuousClock.now + .seconds(serverTimeoutSeconds)
        var stage = Failure.Stage.network
        var pollStatus = PGRES_POLLING_WRITING
        while pollStatus != PGRES_POLLING_OK {
            switch PQstatus(handle) {
            case CONNECTION_BAD:
                // A dropped connection is not a rejected password. These messages come from libpq, which is not
                // localized here.
                let isDisconnected = [
                    "closed the connection", "could not receive", "SSL SYSCALL", "expected authentication",
                ]
                .contains {
                    lastError.contains($0)
                }
                var failure = Failure(isDisconnected ? .connection : stage, lastError)
                // SQLSTATE 28000 after a password is a refusal by LDAP or PAM, or of a role that may not log in.
                if failure.stage == .login,
                    lastError.contains("28P01") || lastError.contains("28000:") && PQconnectionUsedPassword(handle) == 1
                {
                    failure = .refusedLogin(lastError)
                }
                // Poolers and Redshift use other codes for a wrong password, so match the text too.
                failure.isWrongPassword =
                    failure.stage == .login && ["28P01", "authentication failed"].contains { lastError.contains($0) }
                if failure.isWrongPassword { failure.refusal = .login(nil) }
                throw failure
            case CONNECTION_STARTED, CONNECTION_NEEDED: break
            case CONNECTION_AWAITING_RESPONSE, CONNECTION_AUTH_OK: stage = .login
            default: stage = max(stage, .connection)
            }
            try wait(
                for: pollStatus == PGRES_POLLING_READING ? POLLIN : POLLOUT, until: deadline,
                in: min(stage, .connection))
            pollStatus = PQconnectPoll(handle)
        }
    }

    private func wait(for event: Int32, until deadline: ContinuousClock.Instant, in stage: Failure.Stage)
        throws(Failure)
    {
        var socket = pollfd(fd: PQsocket(handle), events: Int16(event), revents: 0)
        let remainingMilliseconds = Int32((deadline - .now) / .milliseconds(1))
        guard remainingMilliseconds > 0, poll(&socket, 1, remainingMilliseconds) > 0 else {
            throw Failure(stage, "no answer within \(serverTimeoutSeconds) seconds")
        }
    }

    /// The last error message, without libpq's address prefix and the server's source location.
    private var lastError: String {
        let text = String(cString: PQerrorMessage(handle)).split(separator: "\n").filter { !$0.hasPrefix("LOCATION:") }
            .joined(separator: "\n")
        guard text.hasPrefix("connection to server"), let prefixEnd = text.firstRange(of: " failed: ") else {
            return text
        }
        return String(text[prefixEnd.upperBound...])
    }
}
