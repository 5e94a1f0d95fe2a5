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

    /// - Parameter socket: The options of a URL that lead its client to a socket instead of the host.
    mutating func setServer(_ text: String, socket: String = "") throws(LoginRefusal) {
        let isList = text.contains(",")
        let isSocket = text.isEmpty || !socket.isEmpty || text.contains("/") || text.lowercased().hasPrefix("%2f")
        server = isList || isSocket ? nil : LoginServer(text)
        let written = server?.description ?? text + socket
        guard server != nil || isList || isSocket, written.utf8.count <= 1_024,
            written.utf8.allSatisfy({ $0.isASCIIAlphanumeric || $0.isAny(of: ".-_:,[]%/?=") })
        else {
            throw LoginRefusal(.form, "The host is no name or IP address, or the port is no number from 1 to 65535.")
        }
        writtenServer = written
    }

    /// Whether this has the password of `login`, and nothing shows that it is for another user or another kind of server.
    func mayBe(_ login: DatabaseLogin) -> Bool {
        guard let password, login.password?.hasSameBytes(as: password) == true else { return false }
        if let engine, login.engine?.speaksLike(engine) == false { return false }
        return user == nil || user == login.user
    }
}
