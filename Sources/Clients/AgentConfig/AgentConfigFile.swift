package import CommandLine
internal import Glibc

/// The agent's YAML configuration file: a mapping of setting names to values, plus lists of secrets and templates.
/// Other clients also accept it with `--config`.
package struct AgentConfigFile: Sendable {
    private static let secretMembers = ["name", "path", "mode", "owner", "version-stage", "member"]
    private static let templateMembers = ["template", "path", "mode", "owner"]

    package let path: String
    package private(set) var secrets: [SecretFileSpec] = []
    package private(set) var templates: [TemplateFileSpec] = []
    /// Describes the settings that were left empty, as by an unset variable in a template of this file.
    package private(set) var emptySettings: [String] = []
    /// Settings by name. Empty and null values count as unset.
    private var values: [String: String] = [:]

    package init(path: String) throws(CommandFailure) { try self.init(try TextFile.read(path), path: path) }

    init(_ text: String, path: String) throws(CommandFailure) {
        self.path = path
        let root = try YAMLReader.read(text, path: path)
        let knownNames = SettingNames.aws + SettingNames.agent
        guard let root,
            let members = try scalarMembers(
                root, "'\(path)'", knownNames: knownNames, listNames: ["secrets", "templates"])
        else { return }
        values = members
        for entry in try entries("secret", in: root, knownNames: Self.secretMembers) {
            secrets.append(try entry.secret())
        }
        for entry in try entries("template", in: root, knownNames: Self.templateMembers) {
            templates.append(try entry.template())
        }
    }

    package var isEmpty: Bool { values.isEmpty && secrets.isEmpty && templates.isEmpty }

    package func rawSetting(_ name: String) -> RawSetting? {
        values[name].map { RawSetting(text: $0, origin: "\(name) in '\(path)'") }
    }

    /// Reads the list whose key is the plural of `kind`.
    private mutating func entries(_ kind: String, in root: YAMLValue, knownNames: [String]) throws(CommandFailure)
        -> [OutputFileEntry]
    {
        guard let list = root["\(kind)s"], !list.isNull else { return [] }
        guard let items = list.items else {
            throw CommandFailure("'\(kind)s' in '\(path)' must be a list")
        }
        return try items.enumerated().map { index, item throws(CommandFailure) in
            let origin = "\(kind) \(index + 1) in '\(path)'"
            return OutputFileEntry(
                members: try scalarMembers(item, origin, knownNames: knownNames) ?? [:], origin: origin,
                hasEmptyMember: item["member"]?.text == "")
        }
    }

    /// Returns a mapping's scalars, omitting empty and null ones. Returns nil if the node itself is null.
    private mutating func scalarMembers(
        _ node: YAMLValue, _ origin: String, knownNames: [String], listNames: [String] = []
    )
        throws(CommandFailure) -> [String: String]?
    {
        if node.isNull { return nil }
        guard let mapping = node.pairs else {
            throw CommandFailure("\(origin) must be a mapping of names to values")
        }
        var members: [String: String] = [:]
        for (key, value) in mapping {
            let name = key.text ?? "?"
            if listNames.contains(name) { continue }
            guard knownNames.contains(name) else {
                throw CommandFailure(
                    "\(origin) has the unknown name '\(name)'; known are \((knownNames + listNames).joined(separator: ", "))"
                )
            }
            if value.text == "" { emptySettings.append("\(name) of \(origin)") }
            guard !value.isNull else { continue }
            if name == "endpoint-url", let items = value.items, items.allSatisfy({ $0.text != nil }) {
                if !items.isEmpty { members[name] = items.compactMap { $0.text }.joined(separator: ",") }
                continue
            }
            guard let text = value.text else {
                throw CommandFailure("'\(name)' of \(origin) must be a single value")
            }
            if !text.isEmpty { members[name] = text }
        }
        return members
    }
}

/// One item of the `secrets` or `templates` list.
private struct OutputFileEntry {
    let members: [String: String]
    let origin: String
    let hasEmptyMember: Bool

    func secret() throws(CommandFailure) -> SecretFileSpec {
        guard let name = rawSetting("name"), let path = rawSetting("path") else {
            throw CommandFailure("\(origin) needs a name and a path")
        }
        var reference = try name.parse(ValueReference.parse)
        guard !hasEmptyMember || reference.member != nil else {
            throw CommandFailure("\(origin) has an empty member; name one, or remove 'member' to get the whole secret")
        }
        for (key, field) in [("member", \ValueReference.member), ("version-stage", \ValueReference.source.stage)] {
            guard let text = members[key] else { continue }
            guard reference[keyPath: field] == nil else {
                throw CommandFailure("\(origin) has a \(key) in its name, too; remove one")
            }
            reference[keyPath: field] = text
        }
        return SecretFileSpec(
            reference: reference, path: try path.parse(SettingParser.outputFile), mode: try mode(), owner: try owner())
    }

    func template() throws(CommandFailure) -> TemplateFileSpec {
        guard let template = rawSetting("template"), let path = rawSetting("path") else {
            throw CommandFailure("\(origin) needs a template and a path")
        }
        return TemplateFileSpec(
            template: try template.parse(SettingParser.outputFile), path: try path.parse(SettingParser.outputFile),
            mode: try mode(), owner: try owner())
    }

    private func rawSetting(_ name: String) -> RawSetting? {
        members[name].map { RawSetting(text: $0, origin: "\(name) of \(origin)") }
    }
    private func mode() throws(CommandFailure) -> mode_t {
        try rawSetting("mode")?.parse(SecretFileSpec.parseMode) ?? SecretFileSpec.modeDefault
    }
    private func owner() throws(CommandFailure) -> FileOwner? { try rawSetting("owner")?.parse(FileOwner.parse) }
}
