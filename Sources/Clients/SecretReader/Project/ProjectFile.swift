package import CommandLine
internal import Crypto

/// `.conclave.yaml`: an application's folders, variables and options for each environment.
///
/// The file must be trusted like a Makefile: its author chooses variables and secrets, and many programs run a command
/// that a variable names. It has no key for an endpoint or a profile, and its variables are subject to
/// ``VariableName/isProtected(_:)``, but that only prevents accidents.
package struct ProjectFile {
    package static let name = ".conclave.yaml"

    package enum SourceKind: String { case folders, secrets }

    package struct Environment {
        package let name: String
        package let line: Int
        /// In the file's order. A later source overrides an earlier one.
        package var sources: [(kind: SourceKind, setting: RawSetting)] = []
        /// Includes the shared variables that the environment does not replace.
        package var variables: [ProjectVariable] = []
        /// Includes the shared options.
        package var options: RunOptions
    }

    package let path: String
    package let text: String
    /// In the file's order, and never empty.
    package private(set) var environments: [Environment] = []
    package private(set) var defaultName: String?
    package private(set) var sharedOptions = RunOptions()
    package private(set) var sharedVariables: [ProjectVariable] = []
    private var variableByteCount = 0

    package init(text: String, path: String) throws(CommandFailure) {
        self.path = path
        self.text = text
        let root = try YAMLReader.read(text, path: path)
        let entries = try entries(of: root)
        sharedOptions = try options(in: entries, otherKeys: ["default", "environments", "env"])
        sharedVariables = try variables(in: entries)
        for entry in try self.entries(of: root?["environments"]) { environments.append(try environment(from: entry)) }
        guard !environments.isEmpty else {
            throw CommandFailure(
                "'\(path)' has no environments; write them like environments: {dev: {folders: [dev/shop/]}}")
        }
        if let entry = entries.first(where: { $0.key == "default" }) {
            defaultName = try choice(entry, among: environments.map(\.name))
        }
    }

    /// - Parameter name: Nil for the default. Not even a sole environment is implied, since it may be production.
    package func environment(named name: String?) throws(CommandFailure) -> Environment {
        if let environment = environments.first(where: { $0.name == name ?? defaultName }) { return environment }
        let problem = name.map { "has no environment '\($0)'" } ?? "has no 'default'"
        let choices = environments.map { "\($0.name) (line \($0.line))" }.joined(separator: ", ")
        throw CommandFailure("'\(path)' \(problem); give --environment with one of: \(choices)")
    }
}

// MARK: Parsing

extension ProjectFile {
    private typealias Entry = (key: String, line: Int, value: YAMLValue)

    /// Bounds a list, which aliases could repeat in every environment.
    package static let listCountMax = 100
    /// Bounds the names and values of all `env` maps together, with aliases expanded.
    package static let variableByteCountMax = 256 << 10

    private func entries(of mapping: YAMLValue?) throws(CommandFailure) -> [Entry] {
        try (mapping?.pairs ?? []).map { pair throws(CommandFailure) in
            guard case .scalar(let scalar) = pair.key, let key = pair.key.text else {
                throw CommandFailure("'\(path)' has a list or mapping as a key; write a name there")
            }
            return (key, scalar.line, pair.value)
        }
    }

    private mutating func environment(from parent: Entry) throws(CommandFailure) -> Environment {
        guard environments.count < Self.listCountMax else {
            throw failure(parent, "exceeds the limit of \(Self.listCountMax) environments; split the file")
        }
        let entries = try entries(of: parent.value)
        let options = try options(in: entries, otherKeys: ["folders", "secrets", "env"]).withDefaults(sharedOptions)
        var environment = Environment(name: parent.key, line: parent.line, options: options)
        for entry in entries {
            guard let kind = SourceKind(rawValue: entry.key) else { continue }
            environment.sources += try names(in: entry).map { (kind, $0) }
        }
        let ownVariables = try variables(in: entries)
        let ownNames = Set(ownVariables.map(\.name))
        environment.variables = sharedVariables.filter { !ownNames.contains($0.name) } + ownVariables
        guard !environment.sources.isEmpty || !ownVariables.isEmpty else {
            throw failure(parent, "selects nothing; indent 'folders', 'secrets' or 'env' below it")
        }
        return environment
    }

    private mutating func variables(in entries: [Entry]) throws(CommandFailure) -> [ProjectVariable] {
        guard let map = entries.first(where: { $0.key == "env" }), !map.value.isNull else { return [] }
        guard map.value.pairs != nil else {
            throw failure(map, "is not a map; indent one NAME: VALUE on each line below it")
        }
        return try self.entries(of: map.value).map { entry throws(CommandFailure) in
            variableByteCount += entry.key.utf8.count + (entry.value.text?.utf8.count ?? 0)
            guard variableByteCount <= Self.variableByteCountMax else {
                throw failure(
                    map,
                    "exceeds the file's limit of \(Self.variableByteCountMax >> 10) KiB; store long values as secrets")
            }
            return try ProjectVariable(name: entry.key, value: entry.value, line: entry.line, path: path)
        }
    }

    private func names(in entry: Entry) throws(CommandFailure) -> [RawSetting] {
        let items = entry.value.items ?? [entry.value]
        guard items.count <= Self.listCountMax else {
            throw failure(entry, "has more than \(Self.listCountMax) names; select a folder that holds them")
        }
        return try items.map { item throws(CommandFailure) in
            // 2,048 is the longest ID of a secret or parameter.
            guard case .scalar(let scalar) = item, !item.isNull, scalar.bytes.count <= 2_048, let text = item.text
            else {
                throw failure(
                    entry, "takes a name or a list of names; only --env, --env-file and the 'env' map name variables")
            }
            return RawSetting(text: text, origin: "line \(scalar.line) of '\(path)'")
        }
    }

    /// Refuses any key that is neither an option nor one of `otherKeys`.
    private func options(in entries: [Entry], otherKeys: [String]) throws(CommandFailure) -> RunOptions {
        var options = RunOptions()
        for entry in entries where !otherKeys.contains(entry.key) {
            switch entry.key {
            case "names": options.names = try choice(entry)
            case "nulls": options.nulls = try choice(entry)
            case "override": options.override = try choice(entry, among: ["true", "false"]) == "true"
            case "connection-variables": options.connectionVariables = try choice(entry)
            default:
                let keys = otherKeys + ["names", "nulls", "override", "connection-variables"]
                throw failure(entry, "is not allowed here; the keys are: \(keys.joined(separator: ", "))")
            }
        }
        return options
    }

    private func choice<Value: CaseIterable & RawRepresentable<String>>(_ entry: Entry) throws(CommandFailure) -> Value?
    {
        Value(rawValue: try choice(entry, among: Value.allCases.map { $0.rawValue }))
    }

    private func choice(_ entry: Entry, among choices: [String]) throws(CommandFailure) -> String {
        guard let text = entry.value.text, let choice = [text, text.lowercased()].first(where: choices.contains) else {
            throw failure(entry, "must be one of: \(choices.joined(separator: ", "))")
        }
        return choice
    }

    private func failure(_ entry: Entry, _ reason: String) -> CommandFailure {
        CommandFailure("'\(entry.key.asOneLine)' (line \(entry.line) of '\(path)') \(reason)")
    }
}
