internal import AgentConfig
internal import CommandLine

/// The settings of one section of AWS's shared files, with those that it inherits from `[DEFAULT]`.
///
/// They are what botocore reads, unless ``problems`` says otherwise. Syntax that botocore refuses is accepted where its
/// meaning is clear, since many of these files are written for Conclave alone.
struct SectionSettings {
    /// Syntax that AWS's tools refuse, or that they do not read as it was probably meant.
    struct Problem {
        /// Counted from 0.
        let line: Int
        /// Completes "line N ...". Never quotes the file, since any line may hold a secret.
        let reason: String
        /// Whether a setting that selects the identity is lost, so that the profile must not be used.
        var isFatal = false

        func description(in path: String) -> String { "line \(line + 1) of '\(path)' \(reason)" }
    }

    private static let keyNames = CredentialsFile.secretNames.union(["aws_access_key_id"])
    private static let identityNames: Set = [
        "role_arn", "credential_process", "web_identity_token_file", "login_session", "sso_account_id",
    ]
    /// The settings whose values can be right with a line break in them.
    private static let multilineNames: Set = ["credential_process", SharedConfig.nodesKey]
    /// The settings on which botocore fails if their values have a line break.
    private static let singleLineNames = keyNames.union(identityNames).subtracting(multilineNames).union([
        "region", "endpoint_url", "ca_bundle", "services", "source_profile", "role_session_name", "external_id",
    ])

    /// By lower-case name.
    private(set) var values: [String: String] = [:]
    /// The indented `name = value` lines below each setting that has no value of its own.
    private(set) var nestedValues: [String: [String: String]] = [:]
    private(set) var problems: [Problem] = []
    private let lines: [String]

    /// Returns nil if there is no such section.
    init?(_ name: String, in config: SharedConfig) {
        guard let section = config.findSection(name) else { return nil }
        lines = config.lines
        read(config.sections.filter { $0.header == "DEFAULT" && $0.line != section.line })
        for other in config.sections where other.line != section.line && [other.name, other.lenientName].contains(name)
        {
            // Of `[default]` and `[profile default]`, botocore takes the last without complaint.
            if other.header == section.header || other.name != name { read(duplicate: other, of: section) }
        }
        if section.name != name {
            let reason = "is a header that AWS's tools do not find"
            let advice = lines[section.line].invisibleCharacter.map { "remove \($0)" }
            let form = config.kind == .credentials ? "[NAME]" : "[default] or [profile NAME]"
            report(section.line, "\(reason); \(advice ?? "write it like \(form)")")
        }
        read([section])
    }

    /// A duplicate contributes only an access key, and only if the chosen section has no complete one.
    private mutating func read(duplicate: ConfigSection, of section: ConfigSection) {
        func isMissing(_ name: String) -> Bool { !section.entries.contains { $0.name == name } }
        let lost = duplicate.entries.first { Self.identityNames.contains($0.name) && isMissing($0.name) }
        let detail = lost.map { ", and only one of them has \($0.name)" } ?? ""
        report(
            duplicate.line, "starts the same section as line \(section.line + 1)\(detail); merge them",
            isFatal: lost != nil && duplicate.name == section.name)
        guard ["aws_access_key_id", "aws_secret_access_key"].contains(where: isMissing) else { return }
        for entry in duplicate.entries where Self.keyNames.contains(entry.name) { read(entry) }
    }

    private mutating func read(_ sections: [ConfigSection]) {
        var firstLines: [String: Int] = [:]
        for entry in sections.flatMap(\.entries) {
            let line = entry.lines.lowerBound
            if let earlier = firstLines.updateValue(line, forKey: entry.name) {
                report(line, "overrides the same setting in line \(earlier + 1), which AWS's tools refuse; remove one")
            }
            read(entry)
        }
        for line in sections.flatMap(\.invalidLines) {
            let isFatal = Self.identityNames.contains(where: lines[line].trimmed.hasPrefix)
            report(line, "is not like NAME = VALUE; correct it, or start it with #", isFatal: isFatal)
        }
    }

    private mutating func read(_ entry: ConfigSection.Entry) {
        let isKey = Self.keyNames.contains(entry.name)
        let value =
            isKey ? String(decoding: CredentialsFile.bareValue(entry.value.utf8[...]), as: UTF8.self) : entry.value
        values[entry.name] = value
        nestedValues[entry.name] = nil
        if let character = (isKey ? value : entry.name).invisibleCharacter {
            report(entry.lines.lowerBound, "has \(character); remove it")
        }
        for line in entry.lines.dropFirst() where ConfigSection.hasContent(lines[line]) {
            if entry.value.isEmpty { read(nestedLine: line, of: entry) } else { read(continuation: line, of: entry) }
        }
    }

    private mutating func read(nestedLine line: Int, of entry: ConfigSection.Entry) {
        let text = lines[line]
        let selectsIdentity = Self.identityNames.contains(entry.name) || entry.name == "aws_access_key_id"
        guard !selectsIdentity, let separator = text.firstIndex(of: "=") else {
            return report(line, "is a value below its name; put both on one line", isFatal: selectsIdentity)
        }
        nestedValues[entry.name, default: [:]][text[..<separator].trimmed] = text[separator...].dropFirst().trimmed
    }

    private mutating func read(continuation line: Int, of entry: ConfigSection.Entry) {
        if Self.multilineNames.contains(entry.name) {
            values[entry.name, default: ""] += "\n" + lines[line].trimmed
            return
        }
        let hidden = ConfigSection.Entry(lines[line], line: line)
        let hidesIdentity = Self.identityNames.contains(hidden?.name ?? "")
        let breaksValue = Self.singleLineNames.contains(entry.name)
        guard hidden != nil || breaksValue else { return }
        report(
            line,
            "is indented, so AWS's tools read it as a part of line \(entry.lines.lowerBound + 1); align or join them",
            isFatal: hidesIdentity && breaksValue)
        if let hidden, Self.keyNames.contains(hidden.name) { read(hidden) }
    }

    private mutating func report(_ line: Int, _ reason: String, isFatal: Bool = false) {
        problems.append(Problem(line: line, reason: reason, isFatal: isFatal))
    }
}
