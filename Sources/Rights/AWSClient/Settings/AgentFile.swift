package import CommandLine
internal import Glibc

/// The agent's YAML file: one mapping of setting names to values, and lists of secrets and templates. Other clients take it, too, with `--config`.
package struct AgentFile: Sendable {
    private static let secretMembers = ["name", "path", "mode", "owner", "version-stage", "member"]
    private static let templateMembers = ["template", "path", "mode", "owner"]

    package let path: String
    package private(set) var secrets: [PlacedSecret] = []
    package private(set) var templates: [PlacedTemplate] = []
    /// What is empty or null is not given.
    private var values: [String: String] = [:]

    package init(path: String) throws(CommandFailure) { try self.init(try TextFile.read(path), path: path) }

    init(_ text: String, path: String) throws(CommandFailure) {
        self.path = path
        let root = try YAMLReader.read(text, path: path)
        let known = ClientSource.sharedNames + ClientSource.ownNames
        guard let root, let members = try members(root, "'\(path)'", known: known, lists: ["secrets", "templates"]) else { return }
        values = members
        for entry in try entries("secret", in: root, known: Self.secretMembers) { secrets.append(try entry.secret()) }
        for entry in try entries("template", in: root, known: Self.templateMembers) { templates.append(try entry.template()) }
    }

    package var isEmpty: Bool { values.isEmpty && secrets.isEmpty && templates.isEmpty }

    func given(_ name: String) -> Given? { values[name].map { Given(text: $0, origin: "\(name) in '\(path)'") } }

    /// The list whose name is the plural of `kind`.
    private func entries(_ kind: String, in root: YAMLValue, known: [String]) throws(CommandFailure) -> [Entry] {
        guard let list = root["\(kind)s"], !list.isNull else { return [] }
        guard let items = list.items else { throw CommandFailure(description: "'\(kind)s' in '\(path)' must be a list") }
        return try items.enumerated().map { index, item throws(CommandFailure) in
            let place = "\(kind) \(index + 1) in '\(path)'"
            return Entry(members: try members(item, place, known: known) ?? [:], place: place)
        }
    }

    /// The scalars of a mapping that are neither empty nor null; nil where there is nothing at all.
    private func members(_ node: YAMLValue, _ place: String, known: [String], lists: [String] = []) throws(CommandFailure) -> [String: String]? {
        if node.isNull { return nil }
        guard let mapping = node.pairs else { throw CommandFailure(description: "\(place) must be a mapping of names to values") }
        var members: [String: String] = [:]
        for (key, value) in mapping {
            let name = key.text ?? "?"
            if lists.contains(name) { continue }
            guard known.contains(name) else {
                throw CommandFailure(description: "\(place) has the unknown name '\(name)'; known are \((known + lists).joined(separator: ", "))")
            }
            guard !value.isNull else { continue }
            if name == "endpoint-url", let items = value.items, items.allSatisfy({ $0.text != nil }) {
                if !items.isEmpty { members[name] = items.compactMap { $0.text }.joined(separator: ",") }
                continue
            }
            guard let text = value.text else { throw CommandFailure(description: "'\(name)' of \(place) must be a single value") }
            if !text.isEmpty { members[name] = text }
        }
        return members
    }
}

/// One item of a list of files.
private struct Entry {
    let members: [String: String]
    let place: String

    func secret() throws(CommandFailure) -> PlacedSecret {
        guard let name = given("name"), let path = given("path") else { throw CommandFailure(description: "\(place) needs a name and a path") }
        var reference = try name.read(Reference.read)
        for (key, field) in [("member", \Reference.member), ("version-stage", \Reference.source.stage)] {
            guard let text = members[key] else { continue }
            guard reference[keyPath: field] == nil else { throw CommandFailure(description: "\(place) has a \(key) in its name, too; remove one") }
            reference[keyPath: field] = text
        }
        return PlacedSecret(reference: reference, path: try path.read(Reader.file), mode: try mode(), owner: try owner())
    }

    func template() throws(CommandFailure) -> PlacedTemplate {
        guard let template = given("template"), let path = given("path") else {
            throw CommandFailure(description: "\(place) needs a template and a path")
        }
        return PlacedTemplate(template: try template.read(Reader.file), path: try path.read(Reader.file), mode: try mode(), owner: try owner())
    }

    private func given(_ name: String) -> Given? { members[name].map { Given(text: $0, origin: "\(name) of \(place)") } }
    private func mode() throws(CommandFailure) -> mode_t { try given("mode")?.read(PlacedSecret.mode) ?? PlacedSecret.modeDefault }
    private func owner() throws(CommandFailure) -> FileOwner? { try given("owner")?.read(FileOwner.read) }
}
