package import AWSClient
package import Crypto
internal import Encodings
package import JSON

/// The login that a rotation may change: what its plan showed, without a password. A writer of the secret cannot
/// change it, so cannot direct the rotation or its administrator at another server or user.
package struct BoundLogin: Equatable, Sendable {
    package enum Part: String, CaseIterable, Sendable {
        case engine, server, user, tls, administrator
    }

    /// The longest user name and administrator's ID.
    package static let textBytesMax = 2_048

    package let engine: LoginEngine
    /// The server that the runner connects to, in lower case and with its port.
    package let server: LoginServer
    /// Without `_clone`, so that both users of an alternating pair have the same binding.
    package let user: String
    /// Nil for the default: verified TLS, which a loopback server may lack.
    package let tls: TLSMode?
    /// The administrator's secret, exactly as the function's variable or `masterarn` names it.
    package let administrator: String?

    package init(engine: LoginEngine, server: LoginServer, user: String, tls: TLSMode?, administrator: String?) {
        self.engine = engine
        self.server = LoginServer(host: server.host.lowercased(), port: server.port ?? engine.defaultPort)
        self.user = Self.firstUser(ofPairWith: user)
        self.tls = tls
        self.administrator = administrator
    }

    /// Returns nil if the login lacks a valid engine, host or user, so that no rotation could connect with it.
    ///
    /// - Parameter login: As `shape` has read it.
    package init?(_ login: DatabaseLogin, shape: LoginShape, kind: BuiltInFunction) {
        let isSingleUser = kind == .postgreSQLSingleUser || kind == .mySQLSingleUser
        let administrator = isSingleUser ? nil : shape.administrator ?? login.object.string("masterarn")
        guard let engine = login.engine, let server = login.server, let user = login.user,
            Self.areValid(user, administrator)
        else { return nil }
        self.init(engine: engine, server: server, user: user, tls: login.tls, administrator: administrator)
    }

    /// Returns the login that a function of this kind and shape would use with `value`; nil if it could use none.
    package init?(of value: SecretBytes, shape: LoginShape, kind: BuiltInFunction) {
        guard let login = try? shape.read(value) else { return nil }
        self.init(login, shape: shape, kind: kind)
    }

    /// Returns the parts of `found` that this binding does not allow. Stricter TLS is allowed.
    package func differences(in found: BoundLogin) -> [Part] {
        Part.allCases.filter { part in
            switch part {
            case .engine: !engine.speaksLike(found.engine)
            case .server: server != found.server
            // Databases compare names byte by byte, while `==` equates canonically equivalent text.
            case .user: !user.utf8.elementsEqual(found.user.utf8)
            case .tls: tls != .off && tls != found.tls && !found.alwaysVerifiesTLS
            case .administrator: administrator != found.administrator
            }
        }
    }

    /// Whether both have the same user, with or without a pooler's suffix.
    package func namesUser(of other: BoundLogin) -> Bool {
        var parts = LoginParts()
        parts.user = user
        return parts.namesUser(other.user)
    }

    private var alwaysVerifiesTLS: Bool {
        let isLoopback = server.host == "localhost" || IPAddress(server.host)?.isLoopback == true
        return tls == .verify || tls == nil && !isLoopback
    }

    private static func firstUser(ofPairWith user: String) -> String {
        let suffix = "_clone".utf8
        var name = user.utf8[...]
        while name.count > suffix.count, name.suffix(suffix.count).elementsEqual(suffix) {
            name = name.dropLast(suffix.count)
        }
        return String(decoding: name, as: UTF8.self)
    }

    private static func areValid(_ texts: String?...) -> Bool {
        texts.allSatisfy { $0.map { (1...textBytesMax).contains($0.utf8.count) } ?? true }
    }
}

extension [BoundLogin.Part] {
    /// Names the parts in a sentence, as in "server and TLS mode".
    package var labels: String { map { $0 == .tls ? "TLS mode" : $0.rawValue }.joined(separator: " and ") }
}

/// The form in which Conclave's operations carry a binding. Every member is a string.
extension BoundLogin {
    private static let defaultTLSName = "default"

    /// - Parameter member: Returns the member with the given name.
    package init?(members member: (String) -> String?) {
        let (tlsName, administrator) = (member("Tls") ?? Self.defaultTLSName, member("Administrator"))
        let (engine, server, user) = (member("Engine"), member("Server"), member("User"))
        let tls = TLSMode(rawValue: tlsName)
        guard let engine = engine.flatMap(LoginEngine.init(rawValue:)), let server = server.flatMap(LoginServer.init),
            let user, Self.areValid(user, administrator), tls != nil || tlsName == Self.defaultTLSName
        else { return nil }
        self.init(engine: engine, server: server, user: user, tls: tls, administrator: administrator)
    }

    package init?(_ json: JSONValue) { self.init { json[$0]?.text } }

    /// Writes the members into the object that `json` has open.
    package func write(to json: inout JSONWriter) {
        json.member("Engine", engine.rawValue)
        json.member("Server", server.description)
        json.member("User", user)
        json.member("Tls", tls?.rawValue ?? Self.defaultTLSName)
        json.member("Administrator", ifPresent: administrator)
    }
}
