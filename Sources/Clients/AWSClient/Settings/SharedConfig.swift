package import CommandLine
internal import Glibc
package import HTTPClient

/// The AWS shared configuration file, parsed as Python's `configparser` does. Edits leave all other lines unchanged.
package struct SharedConfig: Sendable {
    private struct Entry {
        let name: String
        let value: String
        /// The entry's line range, including indented continuation lines.
        var lines: Range<Int>
    }

    private struct Section {
        let name: String
        let line: Int
        var entries: [Entry] = []
    }

    /// The file's lines, without line feeds but with any carriage returns.
    private var lines: [String] {
        didSet { sections = Self.parse(lines) }
    }
    private var sections: [Section]

    package init(_ text: String) {
        var lines = text.utf8.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false).map {
            String(decoding: $0, as: UTF8.self)
        }
        if lines.last == "" { lines.removeLast() }
        self.lines = lines
        sections = Self.parse(lines)
    }

    /// Reads a configuration file. As in AWS's tools, anything but a regular file counts as empty.
    package static func read(_ path: String) throws(CommandFailure) -> SharedConfig {
        var status = stat()
        return SharedConfig(
            stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFREG ? try TextFile.read(path) : "")
    }

    package var text: String { lines.map { $0 + "\n" }.joined() }

    package static func section(ofProfile name: String) -> String { name == "default" ? name : "profile \(name)" }

    /// Validates a profile name, which must need no quoting in the file or in a shell.
    package static func profileName(_ text: String) throws(InvalidValue) -> String {
        guard text.isVisibleASCII, !text.hasPrefix("-"),
            text.allSatisfy({ $0.isLetter || $0.isNumber || "-_.@+".contains($0) })
        else {
            throw InvalidValue("is not a name for a profile: use letters, digits and the characters -_.@+")
        }
        return text
    }

    /// Returns a section's values by lower-case name, or nil if the section does not exist.
    package func values(in section: String) -> [String: String]? {
        findSection(section).map { Dictionary($0.entries.map { ($0.name, $0.value) }) { _, last in last } }
    }

    /// Returns the indented `name = value` lines below a setting, or nil if the section does not exist.
    func nestedValues(of name: String, in section: String) -> [String: String]? {
        guard let section = findSection(section) else { return nil }
        guard let entry = section.entries.last(where: { $0.name == name }) else { return [:] }
        var values: [String: String] = [:]
        for line in lines[entry.lines.dropFirst()] where Self.hasContent(line) {
            guard let separator = line.firstIndex(of: "=") else { continue }
            values[line[..<separator].trimmed] = line[separator...].dropFirst().trimmed
        }
        return values
    }

    /// Whether any section has this setting.
    package func has(_ name: String, value: String) -> Bool {
        sections.contains { $0.entries.contains { $0.name == name && $0.value == value } }
    }

    /// Sets a value, adding the section if it does not exist.
    package mutating func set(_ name: String, to value: String, in section: String) {
        guard let existingSection = findSection(section) else { return append("[\(section)]\n\(name) = \(value)\n") }
        let existingEntry = existingSection.entries.last { $0.name == name }
        guard existingEntry?.value != value else { return }
        let end = existingSection.entries.last?.lines.upperBound ?? existingSection.line + 1
        // Copy the indentation of a neighbouring line. With less, the following lines would be parsed as continuations
        // of the new one.
        let referenceLine =
            existingEntry?.lines.lowerBound ?? existingSection.entries.last?.lines.lowerBound
            ?? (end..<lines.count).first { Self.hasContent(lines[$0]) }
        let indentation = referenceLine.map { String(lines[$0].prefix(while: \.isWhitespace)) } ?? ""
        lines.replaceSubrange(existingEntry?.lines ?? end..<end, with: ["\(indentation)\(name) = \(value)\(lineEnd)"])
    }

    /// Appends whole sections, preceded by an empty line.
    package mutating func append(_ sections: String) {
        let isSeparated = lines.last?.trimmed.isEmpty ?? true
        lines += ((isSeparated ? [] : [""]) + SharedConfig(sections).lines).map { [lineEnd] in $0 + lineEnd }
    }

    private var lineEnd: String { lines.first?.utf8.last == UInt8(ascii: "\r") ? "\r" : "" }

    /// If two sections have the same name, the last one wins.
    private func findSection(_ name: String) -> Section? { sections.last { $0.name == name } }

    private static func parse(_ lines: [String]) -> [Section] {
        var sections: [Section] = []
        var entryIndentation: Int?
        for (lineIndex, line) in lines.enumerated() where Self.hasContent(line) {
            let text = line.trimmed
            let depth = line.prefix(while: \.isWhitespace).count
            if let entryIndentation, depth > entryIndentation,
                var entry = sections[sections.count - 1].entries.popLast()
            {
                entry.lines = entry.lines.lowerBound..<lineIndex + 1
                sections[sections.count - 1].entries.append(entry)
            } else if text.hasPrefix("["), let end = text.lastIndex(of: "]") {
                let sectionName = text[..<end].dropFirst().filter { $0 != "\"" && $0 != "'" }.split(
                    whereSeparator: \.isWhitespace
                ).joined(separator: " ")
                sections.append(
                    Section(name: sectionName == "profile default" ? "default" : sectionName, line: lineIndex))
                entryIndentation = nil
            } else if !sections.isEmpty, let separator = text.firstIndex(where: { $0 == "=" || $0 == ":" }) {
                let entry = Entry(
                    name: text[..<separator].trimmed.lowercased(), value: text[separator...].dropFirst().trimmed,
                    lines: lineIndex..<lineIndex + 1)
                sections[sections.count - 1].entries.append(entry)
                entryIndentation = depth
            }
        }
        return sections
    }

    /// Whether a line is neither empty nor a comment.
    private static func hasContent(_ line: String) -> Bool {
        line.first { !$0.isWhitespace }.map { $0 != "#" && $0 != ";" } ?? false
    }
}

extension SharedConfig {
    /// The profile key that lists a cluster's nodes. AWS's tools ignore it.
    package static let nodesKey = "conclave_endpoints"

    /// Returns the value for ``nodesKey``, or nil if there is no node besides `endpoint`.
    package static func nodeList(_ nodes: [APIEndpoint], beside endpoint: APIEndpoint) -> String? {
        var list = [endpoint]
        for node in nodes where !list.contains(node) { list.append(node) }
        return list.count > 1 ? list.map(\.url).joined(separator: ",") : nil
    }

    /// Returns a `services` section. Go's SDK ignores a profile's `endpoint_url` when it fetches credentials, and
    /// without this section would send tokens to AWS.
    package static func services(named name: String, at endpoint: APIEndpoint) -> String {
        "[services \(name)]\n" + ["signin", "sts"].map { "\($0) =\n  endpoint_url = \(endpoint.url)\n" }.joined()
    }
}
