package import Crypto
package import JSON

/// A login in the JSON layout of AWS's templates, to which every ``LoginShape`` is read.
package struct DatabaseLogin: Sendable {
    package private(set) var object: SecretObject

    package init(_ object: SecretObject) { self.object = object }

    init(_ parts: LoginParts, at server: LoginServer? = nil) {
        object = SecretObject()
        let server = server ?? parts.server
        let texts = [
            ("engine", parts.engine?.rawValue), ("host", server?.host), ("port", server?.port.map { String($0) }),
            ("dbname", parts.engine == .valkey ? nil : parts.database), ("username", parts.user),
        ]
        for case (let name, let text?) in texts { object.set(name, .secret(SecretBytes(utf8: text))) }
        if let password = parts.password { object.set("password", .secret(password)) }
        tls = parts.tls
    }

    package var engine: LoginEngine? { object.string("engine").flatMap(LoginEngine.init(name:)) }
    package var user: String? { object.string("username") }
    package var password: SecretBytes? { object.secret("password") }
    package var database: String? { object.string("dbname") }
    package var isRedshift: Bool { object.string("engine") == "redshift" }

    /// The server, with its port. Nil if the host is malformed.
    package var server: LoginServer? {
        guard let host = object.string("host"), var server = LoginServer(host.contains(":") ? "[\(host)]" : host) else {
            return nil
        }
        // `conclave-database` also connects to a port that is written like 6432.0.
        server.port =
            text("port").flatMap(Double.init).flatMap { UInt16(exactly: $0) }
            ?? (isRedshift ? 5439 : engine?.defaultPort)
        return server
    }

    package var tls: TLSMode? {
        get { ["true": .verify, "verify-ca": .verifyCA, "false": .off][text("ssl")?.lowercased() ?? ""] }
        set {
            guard let newValue else { return }
            object.set(
                "ssl", newValue == .verifyCA ? .secret(SecretBytes(utf8: "verify-ca")) : .bool(newValue == .verify))
        }
    }

    /// The other user of an alternating pair.
    package static func otherUser(than user: String) -> String {
        let suffix = "_clone"
        return user.hasSuffix(suffix) ? String(user.dropLast(suffix.count)) : user + suffix
    }

    private func text(_ name: String) -> String? { object.json[name]?.memberText.unwipedString }
}
