internal import CommandLine

/// A section of one of AWS's two shared files, as Python's `configparser` splits them.
struct ConfigSection: Sendable {
    struct Entry {
        /// In lower case.
        let name: String
        /// The part of the value on the entry's first line.
        let value: String
        /// The entry's line range, including indented continuation lines.
        var lines: Range<Int>

        /// Returns nil unless the text is like `name = value` or `name: value`.
        init?(_ text: String, line: Int) {
            guard let separator = text.firstIndex(where: { $0 == "=" || $0 == ":" }) else { return nil }
            name = text[..<separator].trimmed.lowercased()
            value = text[separator...].dropFirst().trimmed
            lines = line..<line + 1
        }
    }

    /// The text between the brackets; nil if the closing one is missing.
    let header: String?
    /// The name under which botocore finds the section, such as `profile a b` for `[profile "a b"]`; nil if it does not.
    let name: String?
    /// The name without regard to quotes, white space, a comment, or `profile` in the credentials file.
    let lenientName: String
    let line: Int
    private(set) var entries: [Entry] = []
    /// The lines that are neither a setting nor a comment.
    private(set) var invalidLines: [Int] = []

    /// Parses a whole file, skipping the lines before its first section.
    static func parse(_ lines: [String], of kind: SharedConfig.Kind) -> [ConfigSection] {
        var sections: [ConfigSection] = []
        var entryIndentation: Int?
        for (index, line) in lines.enumerated() where hasContent(line) {
            let text = line.trimmed
            let depth = line.prefix(while: \.isWhitespace).count
            let current = sections.count - 1
            let entry = Entry(text, line: index)
            if let entryIndentation, depth > entryIndentation, var continued = sections[current].entries.popLast() {
                continued.lines = continued.lines.lowerBound..<index + 1
                sections[current].entries.append(continued)
            } else if text.hasPrefix("["), text.contains("]") || entry == nil {
                sections.append(ConfigSection(afterBracket: text.dropFirst(), line: index, kind: kind))
                entryIndentation = nil
            } else if current >= 0, let entry, !entry.name.isEmpty {
                sections[current].entries.append(entry)
                entryIndentation = depth
            } else if current >= 0 {
                sections[current].invalidLines.append(index)
            }
        }
        return sections
    }

    /// Whether a line is neither empty nor a comment.
    static func hasContent(_ line: String) -> Bool {
        line.first { !$0.isWhitespace }.map { $0 != "#" && $0 != ";" } ?? false
    }

    private init(afterBracket text: Substring, line: Int, kind: SharedConfig.Kind) {
        self.line = line
        header = text.lastIndex(of: "]").map { String(text[..<$0]) }
        name = kind == .credentials ? header : header.flatMap(Self.nameInConfigFile)
        var words = text.prefix { $0 != "]" }.filter { $0 != "\"" && $0 != "'" }.split(whereSeparator: \.isWhitespace)
        if words == ["profile", "default"] || (kind == .credentials && words.count > 1 && words[0] == "profile") {
            words.removeFirst()
        }
        lenientName = words.joined(separator: " ")
    }

    private static func nameInConfigFile(_ header: String) -> String? {
        guard let type = ["profile", "services"].first(where: header.hasPrefix) else { return header }
        guard let words = CredentialProcess.split(header), words.count == 2 else { return nil }
        return type == "profile" ? SharedConfig.section(ofProfile: words[1]) : "\(type) \(words[1])"
    }
}
