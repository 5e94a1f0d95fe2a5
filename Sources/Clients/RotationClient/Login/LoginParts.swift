package import Crypto
internal import Encodings
internal import ValueScanning

/// What a URL, or a group of variables, says about a login. Any part may be missing.
package struct LoginParts: Sendable {
    package var engine: LoginEngine?
    /// The address as it is written, which may be several hosts or a socket.
    package private(set) var writtenServer: String?
    /// Nil unless ``writtenServer`` is one host.
    package private(set) var server: LoginServer?
    package var database: String?
    package var user: String?
    package var password: SecretBytes?
    package var tls: TLSMode?
    /// Whether the URL's scheme serves several engines, so that only the port suggests ``engine``.
    package var isEngineGuessed = false
    /// Java's drivers use a socket only if an option names it.
    var isForJava = false

    /// The address as an operator names it: with its port, unless it is a socket or several hosts.
    package var address: String {
        guard var server else { return writtenServer.flatMap { $0.isEmpty ? nil : $0 } ?? "localhost" }
        server.port = server.port ?? engine?.defaultPort
        return server.description
    }

    /// Whether a client would take the user's name for the database.
    package var omitsDatabase: Bool { engine == .postgres && database == nil }

    /// Whether a client may take the host for the socket, as MySQL's C library does.
    var mayUseSocket: Bool { engine?.speaksLike(.mysql) == true && server?.isLocalhost == true && !isForJava }

    package func isAt(_ address: String) -> Bool {
        guard let server, let other = LoginServer(address), let engine else {
            return address == self.address || address == writtenServer
        }
        return server.mayBe(other, engine) && (!mayUseSocket || other.isLocalhost)
    }

    /// Whether this names `user` or the other user of its pair, with or without a pooler's suffix.
    package func namesUser(_ user: String) -> Bool {
        guard let own = self.user else { return false }
        return [user, DatabaseLogin.otherUser(than: user)].contains { Self.poolerSuffix(of: own, after: $0) != nil }
            || Self.poolerSuffix(of: user, after: own) != nil
    }

    /// Returns what a pooler removes from `user` to find `role`, such as Supabase's `.PROJECT`, Azure's `@SERVER` or
    /// PlanetScale's `|replica`. Empty if the names are equal, and nil if they are unrelated.
    static func poolerSuffix(of user: String, after role: String) -> String? {
        guard user.hasPrefix(role), case let suffix = user.dropFirst(role.count) else { return nil }
        return suffix.first.map(".@|".contains) == false ? nil : String(suffix)
    }

    /// Whether the text has only the characters of hosts, ports and sockets.
    package static func isAddress(_ text: String) -> Bool {
        text.utf8.count <= 1_024 && text.utf8.allSatisfy { $0.isASCIIAlphanumeric || $0.isAny(of: ".-_:,[]%/?=") }
    }

    /// - Parameter socket: The options of a URL that lead its client to a socket instead of the host.
    mutating func setServer(_ text: String, socket: String = "") throws(LoginRefusal) {
        let isList = text.contains(",")
        let isSocket = text.isEmpty || !socket.isEmpty || text.contains("/") || text.lowercased().hasPrefix("%2f")
        server = isList || isSocket ? nil : LoginServer(text)
        let written = server?.description ?? text + socket
        guard server != nil || isList || isSocket, Self.isAddress(written) else {
            throw LoginRefusal(.form, "The host is no name or IP address, or the port is no number from 1 to 65535.")
        }
        writtenServer = written
    }

    /// Whether this has the password of `login`, and nothing shows that it is for another user or another kind of server.
    func mayBe(_ login: DatabaseLogin) -> Bool {
        guard let password, login.password?.hasSameBytes(as: password) == true else { return false }
        if let engine, !isEngineGuessed, login.engine?.speaksLike(engine) == false { return false }
        guard let user, user != login.user else { return true }
        // At the login's own address, a name with a suffix is another user's.
        guard let role = login.user, login.server.map({ isAt($0.description) }) != true else { return false }
        return Self.poolerSuffix(of: user, after: role) ?? Self.poolerSuffix(of: role, after: user) != nil
    }
}
