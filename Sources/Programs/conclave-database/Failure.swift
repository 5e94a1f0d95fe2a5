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
    }

    let stage: Stage
    let reason: String
    /// Whether a login failed because of the password, so that another password might work. False for a locked account
    /// or a missing database.
    var isWrongPassword = false
    /// Whether Valkey's ACL forbids a command.
    var isForbiddenCommand = false

    /// Flattens `reason` to one line of limited length, since it may come from the server.
    init(_ stage: Stage, _ reason: String) {
        self.stage = stage
        self.reason = Self.oneLine(reason)
    }

    /// A login that the server's error code marks as refused. The cluster's `LoginStatus` gets only text, and looks for
    /// this phrase, since the server's `message` may be in any language.
    static func refusedLogin(_ message: String) -> Failure {
        let phrase = "authentication failed"
        return Failure(.login, message.contains(phrase) ? message : "\(phrase): \(message)")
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
