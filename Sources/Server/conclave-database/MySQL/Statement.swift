/// A statement as SHOW GRANTS and SHOW CREATE USER write it, in words. What is quoted stays inside one word with its quotes, so that no name of a
/// table or user is taken for a keyword.
struct Statement {
    let words: [String]

    init(_ text: String) {
        var words = [""]
        var quote: Unicode.Scalar?
        var isEscaped = false
        for scalar in text.unicodeScalars {
            if scalar == " ", quote == nil {
                words.append("")
                continue
            }
            words[words.count - 1].unicodeScalars.append(scalar)
            switch scalar {
            case _ where isEscaped: isEscaped = false
            case "\\": isEscaped = quote == "'"
            // A doubled quote closes and opens again.
            case quote: quote = nil
            case "`", "'": quote = quote ?? scalar
            default: break
            }
        }
        self.words = words
    }

    /// Of CREATE USER: the plugin that checks the password, unless it is MariaDB's default.
    var plugin: String? {
        if let mysql = words.firstRange(of: ["IDENTIFIED", "WITH"]) { return words[mysql.upperBound...].first }
        return words.contains("USING") ? words.prefix { $0 != "USING" }.last : nil
    }

    /// Of CREATE USER: what follows the password. Default roles, demands on TLS, limits and rules for passwords.
    var options: String {
        let begins = [["DEFAULT", "ROLE"], ["REQUIRE"], ["PASSWORD", "EXPIRE"]].compactMap { words.firstRange(of: $0)?.lowerBound }
        let limits = words.indices.dropLast().filter { words[$0] == "WITH" && words[$0 + 1].hasPrefix("MAX_") }
        return words[((begins + limits).min() ?? words.endIndex)...].joined(separator: " ")
    }
}

/// A line of SHOW GRANTS without its account, and without the password that MariaDB puts there: a GRANT, a partial REVOKE or SET DEFAULT ROLE.
struct Grant: Equatable {
    private let front: String
    private let option: String

    /// Nil for what MariaDB lists of roles and PUBLIC, whose names have no host.
    init?(_ line: String) {
        let words = Statement(line).words
        guard let end = words.dropLast().firstIndex(where: ["TO", "FROM", "FOR"].contains), words[end + 1].utf8.contains(UInt8(ascii: "@")) else {
            return nil
        }
        front = words[...end].joined(separator: " ")
        option = ["GRANT", "ADMIN"].first { words[end...].contains([$0, "OPTION"]) }.map { " WITH \($0) OPTION" } ?? ""
    }

    /// Whether it allows nothing, as every account's first line may.
    var isEmpty: Bool { front == "GRANT USAGE ON *.* TO" && option.isEmpty }
    var takesAway: Bool { front.hasPrefix("REVOKE") }

    func statement(for account: String) -> String { "\(front) \(account)\(option)" }
}
