/// How a login is stored, which decides where its settings can be changed. It affects only advice, since the runner
/// sends every login as JSON.
enum LoginFormat {
    /// JSON with all settings as members.
    case json
    /// The application's JSON login, for which `conclave secret rotate` has set TLS and the administrator.
    case jsonWithOptions
    /// The application's URL, environment or bare password.
    case inPlace
    case administratorURL

    var hasMembers: Bool { self == .json || self == .jsonWithOptions }

    /// The command that gives a rotation an administrator.
    static let administratorCommand = "'conclave secret rotate SECRET --admin ADMIN_SECRET'"

    /// What to do about a failed TLS connection, safest first.
    func tlsAdvice(orElse turningTLSOff: String) -> String {
        let verifyCA =
            switch self {
            case .json: #"set "ssl": "verify-ca""#
            case .jsonWithOptions, .inPlace: "run 'conclave secret rotate SECRET --tls verify-ca'"
            case .administratorURL: "put ?sslmode=verify-ca in the administrator's URL"
            }
        return """
            Start the runner with the server's CA, or its self-signed certificate, as --trust-file. If the certificate \
            does not name the host, also \(verifyCA). As a last resort, \(turningTLSOff)
            """
    }

    /// A clause that says how to connect without TLS.
    func turningTLSOff(for engine: Engine, isDemanded: Bool) -> String {
        switch self {
        case .json: #""ssl": false turns TLS off"#
        case .jsonWithOptions, .inPlace:
            (isDemanded ? "remove any demand for TLS from the login, such as ssl=true; then " : "")
                + "--tls off lets 'conclave secret rotate' connect without TLS"
        case .administratorURL:
            (engine == .valkey ? "redis://" : "?sslmode=disable" + (isDemanded ? " as the only TLS option" : ""))
                + " in the administrator's URL turns TLS off"
        }
    }

    /// Names the setting that asks for `verify-ca` in the value called `name`.
    func verifyCASetting(in name: String) -> String {
        switch self {
        case .json: #""ssl": "verify-ca" in \#(name)"#
        case .jsonWithOptions, .inPlace: "the TLS mode verify-ca"
        case .administratorURL: "sslmode=verify-ca in the administrator's URL"
        }
    }
}
