internal import CommandLine
internal import Encodings

/// One line of a chat message. User input is a separate part, which is escaped so that it forms no mention or link.
struct ChatLine {
    enum Part {
        case fixed(String)
        case untrusted(String)
    }

    static let countMax = 20
    /// Keeps a message below Mattermost's limit of 16,383 characters, and Teams' limit of 28 KB.
    static let totalByteCountMax = 8_000
    static let linkLabel = "Open the request"

    let parts: [Part]
    /// The target of a link that follows the line.
    var requestURL: String?

    /// The line in Slack's markup, which Mattermost also takes. Users' text is a code span.
    var slackText: String {
        parts.map { part in
            switch part {
            case .fixed(let text): text
            case .untrusted(let text):
                "`" + Self.escapingMentionsAndLinks(text).unicodeScalars.map(Self.slackEscape).joined() + "`"
            }
        }.joined() + (requestURL.map { " <\($0)|\(Self.linkLabel)>" } ?? "")
    }

    var plainText: String {
        parts.map { part in
            switch part {
            case .fixed(let text): text
            case .untrusted(let text): Self.escapingMentionsAndLinks(text)
            }
        }.joined()
    }

    private static func slackEscape(_ scalar: Unicode.Scalar) -> String {
        switch scalar {
        case "&": "&amp;"
        case "<": "&lt;"
        case ">": "&gt;"
        case "`": "'"
        default: String(scalar)
        }
    }

    /// Inserts zero-width spaces into mentions, host names and URLs, which chat programs recognize even in plain text.
    private static func escapingMentionsAndLinks(_ text: String) -> String {
        var result = ""
        var previous: Unicode.Scalar = " "
        for scalar in text.redactingTokens.asOneLine.unicodeScalars {
            let isMentionOrHost = ["@", "#", "."].contains(previous) && scalar != " "
            if isMentionOrHost || (previous == ":" && scalar == "/") { result += "\u{200B}" }
            result.unicodeScalars.append(scalar)
            previous = scalar
        }
        return result
    }
}

extension ChatLine {
    init(_ text: String) { self.init(parts: [.fixed(text)]) }
}
