/// Why a step failed, and at which stage. Never contains a password.
struct Failure: Error, CustomStringConvertible {
    /// The stages of a step, in order.
    enum Stage: String, Comparable, CaseIterable {
        case request = "The request is wrong"
        case secret = "The secret cannot be rotated"
        /// Resolving the host and opening the TCP connection.
        case network = "Network failed"
        /// Setting up TLS, and getting responses from a database server.
        case connection = "Connection failed"
        case login = "Login failed"
        /// Executing statements, which needs privileges.
        case permissions = "Rights failed"
        /// Checking that the alternating users match, or can be made to match.
        case userComparison = "The two users differ"

        static func < (a: Stage, b: Stage) -> Bool { allCases.prefix { $0 != b }.contains(a) }

        /// The name in the runner's `StepReport`.
        var reportName: String {
            switch self {
            case .request: "request"
            case .secret: "secret"
            case .network: "network"
            case .connection: "connection"
            case .login: "login"
            case .permissions: "rights"
            case .userComparison: "userComparison"
            }
        }
    }

    enum Refusal {
        /// The server has refused a login. Nil until ``init(_:of:at:advice:)`` says which.
        case login(LoginLabel?)
        /// Valkey's ACL lacks the user, or has it turned off.
        case disabledUser
        /// AWSCURRENT is refused, but AWSPREVIOUS works.
        case repairable

        /// The name in the runner's `StepReport`.
        var reportName: String {
            switch self {
            case .login(let label): label?.reportName ?? "other"
            case .disabledUser: "disabledUser"
            case .repairable: "repairable"
            }
        }
    }

    let stage: Stage
    let reason: String
    var refusal: Refusal?
    /// Whether a login failed because of the password, so that another password might work. False for a locked account
    /// or a missing database.
    var isWrongPassword = false
    /// Whether Valkey's ACL forbids a command.
    var isForbiddenCommand = false

    /// Flattens `reason` to one line of limited length, since it may come from the server.
    init(_ stage: Stage, _ reason: String, refusal: Refusal? = nil) {
        self.stage = stage
        self.refusal = refusal
        self.reason = Self.oneLine(reason)
    }

    /// Says which login has failed, and where.
    init(_ cause: Failure, of label: LoginLabel, at server: String, advice: String? = nil) {
        self.init(
            cause.stage, "\(label.rawValue) at \(server): \(cause.reason)\(advice.map { ". " + $0 } ?? "")",
            refusal: cause.refusal == nil ? nil : .login(label))
        isWrongPassword = cause.isWrongPassword
    }

    /// A login that the server's error code marks as refused. A cluster below feature level 13 keeps only the text, and
    /// looks for this phrase, since the server's `message` may be in any language.
    static func refusedLogin(_ message: String, as refusal: Refusal = .login(nil)) -> Failure {
        let phrase = "authentication failed"
        return Failure(.login, message.contains(phrase) ? message : "\(phrase): \(message)", refusal: refusal)
    }

    /// Joins lines as sentences. The result has no trailing full stop.
    static func oneLine(_ text: String) -> String {
        var result = ""
        for line in text.unicodeScalars.prefix(800).split(separator: "\n") {
            let words = line.split { $0 == " " || $0.properties.generalCategory == .control }
            guard !words.isEmpty else { continue }
            if let last = result.last { result += ".?!:;,".contains(last) ? " " : ". " }
            result += words.map { String(String.UnicodeScalarView($0)) }.joined(separator: " ")
        }
        return result.last == "." ? String(result.dropLast()) : result
    }

    var description: String { "\(stage.rawValue): \(reason)\(reason.last == "?" ? "" : ".")" }
}
