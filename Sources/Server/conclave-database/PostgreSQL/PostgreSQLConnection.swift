import CPostgreSQL
import Glibc

/// A connection of libpq's. It uses the calls that do not block: they tell how far a login came, and let every wait have an end.
final class PostgreSQLConnection {
    private let handle: OpaquePointer

    init(_ login: Login, authorities: String?) throws(Failure) {
        let settings: KeyValuePairs = [
            "host": login.host, "port": String(login.port), "user": login.user, "password": login.password, "dbname": login.database ?? "postgres",
            "sslmode": authorities == nil ? "disable" : "verify-full", "sslrootcert": authorities ?? "", "gssencmode": "disable",
            "client_encoding": "UTF8", "application_name": "conclave",
        ]
        let (keys, values) = (settings.map { strdup($0.key) } + [nil], settings.map { strdup($0.value) } + [nil])
        defer { for text in keys + values { free(text) } }
        // 0: the database's name is a name, never further settings.
        guard let handle = PQconnectStartParams(keys.map { UnsafePointer($0) }, values.map { UnsafePointer($0) }, 0) else {
            throw Failure(.connection, "out of memory")
        }
        self.handle = handle
        PQsetNoticeProcessor(handle, { _, _ in }, nil)
        try connect()
    }

    deinit { PQfinish(handle) }

    var isEncrypted: Bool { PQsslInUse(handle) == 1 }
    var usedPassword: Bool { PQconnectionUsedPassword(handle) == 1 }

    /// Runs statements, up to the first that fails. Returns how many rows the last one gave.
    @discardableResult
    func run(_ statements: String) throws(Failure) -> Int {
        guard PQsendQuery(handle, statements) == 1 else { throw Failure(.connection, lastError) }
        let deadline = ContinuousClock.now + .seconds(patienceSeconds)
        var rows = 0
        while true {
            while PQisBusy(handle) == 1 {
                try wait(for: POLLIN, until: deadline, in: .connection)
                guard PQconsumeInput(handle) == 1 else { throw Failure(.connection, lastError) }
            }
            guard let result = PQgetResult(handle) else { return rows }
            defer { PQclear(result) }
            guard PQresultStatus(result) != PGRES_FATAL_ERROR else {
                // The primary message alone: the rest quotes the statement.
                guard let message = PQresultErrorField(result, Int32(UInt8(ascii: "M"))) else { throw Failure(.connection, lastError) }
                throw Failure(.rights, "the server refuses '\(String(cString: PQuser(handle)))': \(String(cString: message))")
            }
            rows = Int(PQntuples(result))
        }
    }

    func identifier(_ text: String) throws(Failure) -> String { try take(PQescapeIdentifier(handle, text, text.utf8.count)) }
    func literal(_ text: String) throws(Failure) -> String { try take(PQescapeLiteral(handle, text, text.utf8.count)) }

    /// What the server stores of a password, by the method that it is set to. Made here, so that no statement holds the password.
    func verifier(of password: String, for user: String) throws(Failure) -> String {
        let isOld = try run("SELECT WHERE current_setting('password_encryption') = 'md5'") > 0
        return try take(PQencryptPasswordConn(handle, password, user, isOld ? "md5" : "scram-sha-256"))
    }

    private func connect() throws(Failure) {
        let deadline = ContinuousClock.now + .seconds(patienceSeconds)
        var stage = Failure.Stage.network
        var next = PGRES_POLLING_WRITING
        while next != PGRES_POLLING_OK {
            switch PQstatus(handle) {
            case CONNECTION_BAD:
                // Who hangs up has not refused the password. These are libpq's words, which no locale changes here.
                let hungUp = ["closed the connection", "could not receive", "SSL SYSCALL", "expected authentication"].contains {
                    lastError.contains($0)
                }
                throw Failure(hungUp ? .connection : stage, lastError)
            case CONNECTION_STARTED, CONNECTION_NEEDED: break
            case CONNECTION_AWAITING_RESPONSE, CONNECTION_AUTH_OK: stage = .login
            default: stage = max(stage, .connection)
            }
            try wait(for: next == PGRES_POLLING_READING ? POLLIN : POLLOUT, until: deadline, in: min(stage, .connection))
            next = PQconnectPoll(handle)
        }
    }

    private func wait(for event: Int32, until deadline: ContinuousClock.Instant, in stage: Failure.Stage) throws(Failure) {
        var socket = pollfd(fd: PQsocket(handle), events: Int16(event), revents: 0)
        let left = Int32((deadline - .now) / .milliseconds(1))
        guard left > 0, poll(&socket, 1, left) > 0 else { throw Failure(stage, "no answer within \(patienceSeconds) seconds") }
    }

    /// Without the address that libpq puts in front.
    private var lastError: String {
        let text = String(cString: PQerrorMessage(handle))
        guard text.hasPrefix("connection to server"), let front = text.firstRange(of: " failed: ") else { return text }
        return String(text[front.upperBound...])
    }

    private func take(_ text: UnsafeMutablePointer<CChar>?) throws(Failure) -> String {
        guard let text else { throw Failure(.secret, lastError) }
        defer { PQfreemem(text) }
        return String(cString: text)
    }
}
