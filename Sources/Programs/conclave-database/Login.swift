import Encodings
import Glibc

/// Connection settings and credentials, validated from a secret's JSON.
struct Login {
    enum Encryption {
        case verifiedTLS
        /// Verifies the certificate's authority, but not its host name.
        case verifiedCA
        case plaintext
        /// Falls back to plaintext. Only for a loopback server, where no attacker in the middle can force the
        /// downgrade.
        case verifiedTLSOrPlaintext
    }

    let host: String
    let port: UInt16
    let encryption: Encryption
    var database: String?
    var user: String
    var password: String
    let isRedshift: Bool
    /// PostgreSQL: the secret asks for an MD5 hash, for clients that cannot do SCRAM.
    let wantsMD5: Bool
    let format: LoginFormat
    private let engine: Engine
    /// Whether the login has a setting for TLS, which `--tls off` does not override.
    private let hasTLSSetting: Bool

    /// - Parameter name: How error messages refer to the value.
    init(_ value: DatabaseSecret?, named name: String, for engine: Engine) throws(Failure) {
        guard let members = value?.members else { throw Failure(.secret, "\(name) is missing") }
        let format = value?.format ?? .json
        self.format = format
        self.engine = engine
        func field(_ key: String) -> String { format.hasMembers ? "\"\(key)\"" : key == "dbname" ? "database" : key }
        func invalidField(_ key: String, _ rule: String) -> Failure {
            let hasLineBreak = if case .text(let text)? = members[key] { text.last?.isNewline == true } else { false }
            let hint = hasLineBreak ? ", but ends with a line break; set it with printf instead of echo" : ""
            return Failure(.secret, "\(format.hasMembers ? "" : "the ")\(field(key)) in \(name) must be \(rule)\(hint)")
        }
        func text(_ key: String) throws(Failure) -> String {
            guard let member = members[key] else { throw Failure(.secret, "\(name) has no \(field(key))") }
            guard case .text(let text) = member, !text.isEmpty, !text.utf8.contains(0) else {
                throw invalidField(key, "text, not empty and without NUL")
            }
            return text
        }

        guard engine.acceptedNames.contains(try text("engine")) else {
            throw invalidField("engine", "one of \(engine.acceptedNames.joined(separator: ", "))")
        }
        isRedshift = value?.isRedshift == true
        host = try text("host")
        // The client libraries would also accept a socket path or a list of hosts.
        guard Self.isHost(host) else { throw invalidField("host", "one name or IP address, without a port") }
        user = try text("username")
        password = try text("password")
        switch members["dbname"] {
        case nil, .text(""): database = isRedshift ? "dev" : nil
        default: database = try text("dbname")
        }

        let port: UInt16? =
            switch members["port"] {
            case nil: isRedshift ? 5439 : engine.defaultPort
            case .number(let number): UInt16(exactly: number)
            case .text(let text): UInt16(text)
            default: nil
            }
        guard let port, port > 0 else { throw invalidField("port", "a number from 1 to 65535") }
        self.port = port

        hasTLSSetting = members["ssl"] != nil
        switch members["ssl"] {
        case nil: encryption = Self.isLoopback(host) ? .verifiedTLSOrPlaintext : .verifiedTLS
        case .flag(let isOn): encryption = isOn ? .verifiedTLS : .plaintext
        case .text(let text) where text.lowercased() == "true": encryption = .verifiedTLS
        case .text(let text) where text.lowercased() == "false": encryption = .plaintext
        case .text(let text) where text.lowercased() == "verify-ca":
            // Anybody can get a certificate from one of the system's authorities.
            guard Trust.explicitFile != nil else {
                throw Failure(
                    .secret,
                    "\(format.verifyCASetting(in: name)) needs a runner that has the server's CA as its --trust-file")
            }
            encryption = .verifiedCA
        default: throw invalidField("ssl", #"true, false or "verify-ca""#)
        }

        switch members["password_encryption"] {
        case nil, .text("scram-sha-256"): wantsMD5 = false
        case .text("md5"): wantsMD5 = true
        default: throw invalidField("password_encryption", "scram-sha-256 or md5")
        }
    }

    var server: String { host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)" }

    var tlsAdvice: String { format.tlsAdvice(orElse: turningTLSOff) }
    var turningTLSOff: String { format.turningTLSOff(for: engine, isDemanded: hasTLSSetting) }

    func connectsLike(_ other: Login) -> Bool { encryption == other.encryption && database == other.database }

    /// Returns these connection settings with the user and password of `other`.
    func withCredentials(of other: Login) -> Login {
        var login = self
        (login.user, login.password) = (other.user, other.password)
        return login
    }

    /// Describes a connection of this login, for a check's report.
    func connectionSummary(isEncrypted: Bool) -> String {
        guard isEncrypted else { return "not encrypted" }
        return encryption == .verifiedCA ? "TLS, verified except for the host name" : "TLS, verified"
    }

    /// The name of the other user in an alternating pair.
    var alternateUser: String {
        let suffix = "_clone".utf8
        guard user.utf8.suffix(suffix.count).elementsEqual(suffix) else { return user + String(suffix) }
        return String(decoding: user.utf8.dropLast(suffix.count), as: UTF8.self)
    }

    /// Compares the user name byte by byte, as databases do; `==` treats canonically equivalent Unicode as equal.
    func hasUser(_ other: String) -> Bool { user.utf8.elementsEqual(other.utf8) }

    private static func isHost(_ text: String) -> Bool {
        text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || ".-_".contains($0)) } || IPAddress(text) != nil
    }

    static func isLoopback(_ host: String) -> Bool {
        host == "localhost" || host == "::1" || (!host.contains(":") && IPAddress(host)?.isLoopback == true)
    }
}
