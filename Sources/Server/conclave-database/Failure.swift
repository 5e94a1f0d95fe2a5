/// Why a step did not succeed, and how far it came. Never holds a password.
struct Failure: Error, CustomStringConvertible {
    /// In the order in which they are passed.
    enum Stage: String, Comparable, CaseIterable {
        case request = "The request is wrong"
        case secret = "The secret cannot be rotated"
        /// The name is looked up, and the port answers.
        case network = "Network failed"
        /// TLS, and a database at the other end that keeps answering.
        case connection = "Connection failed"
        case login = "Login failed"
        /// The server carries out the statements.
        case rights = "Rights failed"

        static func < (a: Stage, b: Stage) -> Bool { allCases.prefix { $0 != b }.contains(a) }
    }

    let stage: Stage
    let reason: String

    /// The reason becomes one line of limited length, since a server may have written it.
    init(_ stage: Stage, _ reason: String) {
        self.stage = stage
        let words = reason.unicodeScalars.prefix(800).split { $0 == " " || $0.properties.generalCategory == .control }
        let line = words.map { String(String.UnicodeScalarView($0)) }.joined(separator: " ")
        self.reason = line.last == "." ? String(line.dropLast()) : line
    }

    var description: String { "\(stage.rawValue): \(reason)\(reason.last == "?" ? "" : ".")" }
}
