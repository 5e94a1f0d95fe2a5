package import CommandLine
internal import Glibc
package import HTTPClient

/// One of AWS's two shared files, `~/.aws/config` or `~/.aws/credentials`. Edits leave all other lines unchanged.
package struct SharedConfig: Sendable {
    /// The files have the same syntax, but name their sections differently.
    package enum Kind: Sendable { case config, credentials }

    let kind: Kind
    /// The file's lines, without line feeds but with the carriage returns before them.
    private(set) var lines: [String] {
        didSet { sections = ConfigSection.parse(lines, of: kind) }
    }
    private(set) var sections: [ConfigSection]

    package init(_ text: String, kind: Kind = .config) {
        // A carriage return alone ends a line too. CRLF is a single character, and is kept.
        let text = String(text.map { $0 == "\r" ? "\n" : $0 })
        var lines = text.utf8.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false).map {
            String(decoding: $0, as: UTF8.self)
        }
        if lines.last == "" { lines.removeLast() }
        self.kind = kind
        self.lines = lines
        sections = ConfigSection.parse(lines, of: kind)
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
        SectionSettings(section, in: self)?.values
    }

    /// Returns the indented `name = value` lines below a setting, or nil if the section does not exist.
    func nestedValues(of name: String, in section: String) -> [String: String]? {
        SectionSettings(section, in: self).map { $0.nestedValues[name] ?? [:] }
    }

    /// Returns the values that a setting has in any section, each with its continuation lines.
    package func allValues(of name: String) -> [String] {
        sections.flatMap(\.entries).filter { $0.name == name }.map { entry in
            ([entry.value] + lines[entry.lines].dropFirst().filter(ConfigSection.hasContent)).joined(separator: "\n")
        }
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
            ?? (end..<lines.count).first { ConfigSection.hasContent(lines[$0]) }
        let indentation = referenceLine.map { String(lines[$0].prefix(while: \.isWhitespace)) } ?? ""
        lines.replaceSubrange(existingEntry?.lines ?? end..<end, with: ["\(indentation)\(name) = \(value)\(lineEnd)"])
    }

    package mutating func remove(_ name: String, in section: String) {
        while let entry = findSection(section)?.entries.last(where: { $0.name == name }) {
            lines.removeSubrange(entry.lines)
        }
    }

    /// Appends whole sections, preceded by an empty line.
    package mutating func append(_ sections: String) {
        let isSeparated = lines.last?.trimmed.isEmpty ?? true
        lines += ((isSeparated ? [] : [""]) + SharedConfig(sections).lines).map { [lineEnd] in $0 + lineEnd }
    }

    private var lineEnd: String { lines.first?.utf8.last == UInt8(ascii: "\r") ? "\r" : "" }

    /// If two sections have the same name, the last one wins.
    func findSection(_ name: String) -> ConfigSection? {
        sections.last { $0.name == name } ?? sections.last { $0.lenientName == name }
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
