/// An authenticated connection to Valkey or Redis. Uses RESP2, whose arguments are length-prefixed and need no quoting.
final class ValkeyConnection {
    /// Sized for the largest reply, the list of subscribed clients.
    private static let replyBytesMax = 32 << 20
    /// The deepest expected reply, a user's ACL selectors, nests three levels.
    private static let depthMax = 8

    enum Reply {
        case text(String), list([Reply]), refusal(String), null

        var text: String? { if case .text(let text) = self { text } else { nil } }
        var elements: [Reply]? { if case .list(let elements) = self { elements } else { nil } }

        /// Looks up a value in a list of alternating names and values.
        subscript(name: String) -> Reply? {
            guard let elements else { return nil }
            return stride(from: 1, to: elements.count, by: 2).first { elements[$0 - 1].text == name }.map {
                elements[$0]
            }
        }
    }

    let login: Login
    private let stream: ServerStream
    private var receiveBuffer: ArraySlice<UInt8> = []
    private var replyBytesRemaining = 0

    /// Connects and authenticates. `label` identifies the login in error messages.
    static func open(_ login: Login, as label: LoginLabel) throws(Failure) -> ValkeyConnection {
        do throws(Failure) {
            let isPlaintext =
                login.encryption == .verifiedTLSOrPlaintext
                ? try answersWithoutTLS(login) : login.encryption == .plaintext
            let connection = try ValkeyConnection(login, isPlaintext: isPlaintext)
            try connection.authenticate()
            return connection
        } catch {
            var failure = Failure(error, of: label, at: login.server)
            failure.isWrongPassword = error.stage == .login
            throw failure
        }
    }

    /// Probes for a plaintext port. A port serves either TLS or plaintext, and a plaintext port would leave a TLS
    /// handshake hanging, so plaintext is tried first.
    private static func answersWithoutTLS(_ login: Login) throws(Failure) -> Bool {
        let probe = try ValkeyConnection(login, isPlaintext: true)
        return (try? probe.exchange(["PING"])) != nil
    }

    private init(_ login: Login, isPlaintext: Bool) throws(Failure) {
        self.login = login
        stream = try ServerStream(host: login.host, port: login.port)
        if !isPlaintext { try stream.beginTLS(for: login, caFile: Trust.file) }
    }

    var isEncrypted: Bool { stream.isEncrypted }

    /// Never reports the server's error text, since a server that does not know AUTH echoes the arguments, including
    /// the password.
    private func authenticate() throws(Failure) {
        guard case .refusal(let message) = try exchange(["AUTH", login.user, login.password]) else { return }
        if message.hasPrefix("WRONGPASS") {
            throw Failure(
                .login, "the password is wrong, or '\(login.user)' is off or does not exist", refusal: .login(nil))
        }
        if message.hasPrefix("DENIED") { throw Failure(.connection, "the server is in protected mode") }
        if message.hasPrefix("ERR max number of clients") {
            throw Failure(.connection, "the server has too many clients")
        }
        throw Failure(.login, "the server refuses AUTH with a user's name, which takes Valkey, or Redis 6 or later")
    }

    /// Runs a two-word command such as ACL SAVE. Errors name the command but never its arguments.
    @discardableResult
    func run(_ command: String, _ subcommand: String, _ arguments: [String] = []) throws(Failure) -> Reply {
        let reply = try send([command, subcommand] + arguments)
        guard case .refusal(let message) = reply else { return reply }
        let reason = message.firstRange(of: ", with args").map { message[..<$0.lowerBound] } ?? message[...]
        var failure = Failure(
            .permissions, "\(login.server) refuses '\(login.user)' \(command) \(subcommand): \(reason)")
        failure.isForbiddenCommand = message.hasPrefix("NOPERM")
        throw failure
    }

    /// Sends a command and returns an error reply instead of throwing it, for callers that inspect the reply.
    func send(_ arguments: [String]) throws(Failure) -> Reply {
        do { return try exchange(arguments) } catch { throw Failure(error.stage, "\(login.server): \(error.reason)") }
    }

    private func exchange(_ arguments: [String]) throws(Failure) -> Reply {
        try stream.write(
            Array(("*\(arguments.count)\r\n" + arguments.map { "$\($0.utf8.count)\r\n\($0)\r\n" }.joined()).utf8))
        replyBytesRemaining = Self.replyBytesMax
        return try readReply(depth: 0)
    }

    private func readReply(depth: Int) throws(Failure) -> Reply {
        let head = try readLine()
        let rest = String(decoding: head.dropFirst(), as: UTF8.self)
        switch (head.first.map { Unicode.Scalar($0) }, Int(rest)) {
        case ("+", _), (":", _): return .text(rest)
        case ("-", _): return .refusal(rest)
        case ("$", -1), ("*", -1): return .null
        case ("$", let count?) where (0...Self.replyBytesMax).contains(count):
            return .text(String(decoding: try take(count + 2).dropLast(2), as: UTF8.self))
        case ("*", let count?) where (0...65_536).contains(count) && depth < Self.depthMax:
            var elements: [Reply] = []
            for _ in 0..<count { elements.append(try readReply(depth: depth + 1)) }
            return .list(elements)
        default: throw Failure(.connection, "the answer is not one of Valkey or Redis")
        }
    }

    private func readLine() throws(Failure) -> ArraySlice<UInt8> {
        var searchedCount = 0
        while true {
            if let end = receiveBuffer.dropFirst(searchedCount).firstIndex(of: UInt8(ascii: "\n")) {
                return try take(end + 1 - receiveBuffer.startIndex).dropLast(2)
            }
            searchedCount = receiveBuffer.count
            try receive()
        }
    }

    private func take(_ count: Int) throws(Failure) -> ArraySlice<UInt8> {
        while receiveBuffer.count < count { try receive() }
        defer { receiveBuffer = receiveBuffer.dropFirst(count) }
        return receiveBuffer.prefix(count)
    }

    private func receive() throws(Failure) {
        let chunk = try stream.read()
        replyBytesRemaining -= chunk.count
        guard replyBytesRemaining >= 0 else {
            throw Failure(.connection, "the answer is longer than \(Self.replyBytesMax >> 20) MiB")
        }
        receiveBuffer += chunk
    }
}
