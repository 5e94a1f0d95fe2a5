/// A selection of names as all commands take it: `shop/` and `shop/*` are the same folder, and `ssm:` selects
/// parameters.
package struct NameSelection: Hashable, Sendable {
    private static let parameterScheme = "ssm:"

    package let text: String

    package init(_ text: String) { self.text = text }

    /// Parses the start of names, and drops a final `*`.
    ///
    /// - Throws: For a list or another pattern, which no name starts with.
    package init(prefix text: String, option: String = "--prefix") throws(CommandFailure) {
        self.text = try RawSetting(text: text, origin: option).parse { text throws(InvalidValue) in
            let start = text.hasSuffix("*") ? String(text.dropLast()) : text
            guard !start.contains(",") else { throw InvalidValue("is a list; repeat --prefix for each item") }
            guard !start.contains(where: "*?".contains) else {
                throw InvalidValue("is a pattern; give only the start of the names, such as prod/")
            }
            return start
        }
    }

    package var isForParameters: Bool { text.hasPrefix(Self.parameterScheme) }

    /// Refuses `ssm:` in a command that cannot handle parameters.
    package func requireSecrets(advice: String = "use 'conclave with aws ssm'") throws(CommandFailure) {
        guard isForParameters else { return }
        throw CommandFailure("this command takes only secrets; for a parameter, \(advice)")
    }

    /// The text without `ssm:`.
    package var name: String { String(text.trimmingPrefix(Self.parameterScheme)) }

    /// The name with the leading slash of a parameter's path.
    package var parameterPath: String { "/" + name.trimmingPrefix("/") }

    /// The text, with a folder spelled `shop/`.
    package var folderText: String { text.hasSuffix("/*") ? String(text.dropLast()) : text }

    /// The text, with a folder spelled `shop/*`.
    package var patternText: String { text.hasSuffix("/") ? text + "*" : text }

    package func isPrefix(ofSecret name: String) -> Bool { !isForParameters && name.hasPrefix(text) }

    /// A parameter matches with or without `ssm:` and its leading slash.
    package func isPrefix(ofParameter path: String) -> Bool { path.hasPrefix(parameterPath) }

    /// The warning for a prefix that selects nothing.
    package var noMatchWarning: String {
        "no name starts with '\(text.asOneLine)'; check its spelling and letter case"
    }
}
