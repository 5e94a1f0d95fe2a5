internal import AgentConfig
internal import CommandLine
internal import SecretReader

/// The secrets and parameters that a program gets.
struct SecretSelection: Sendable {
    /// A `--secret` or `--prefix` option as it was typed.
    enum GroupOption { case secret(String), prefix(String) }

    /// Values whose variables are named after them.
    enum Group: Hashable {
        /// A JSON secret, each of whose members becomes a variable.
        case members(ValueReference)
        /// A name prefix; each secret below it becomes a variable.
        case folder(String)
        /// A parameter path; each parameter below it becomes a variable.
        case parameterPath(String)
    }

    /// The explicit assignments, sorted by variable name.
    private(set) var explicitAssignments: [VariableAssignment] = []
    /// The `env` map of the project file, which overrides the groups, except with an empty literal.
    let projectVariables: [ProjectVariable]
    /// In the order of the command line. A later group overrides an earlier one.
    private(set) var groups: [Group] = []

    /// A later file overrides an earlier one, and `env` overrides the files. All of them override `project`.
    init(
        env: [String] = [], files: [(path: String, text: String)] = [], groups options: [GroupOption] = [],
        project: ProjectFile.Environment? = nil
    )
        throws(CommandFailure)
    {
        projectVariables = project?.variables ?? []
        for (path, text) in files { try add(try VariableAssignment.read(file: text, path: path), origin: "'\(path)'") }
        try add(
            try env.map { text throws(CommandFailure) in try VariableAssignment.read(text, origin: "--env") },
            origin: "--env")
        for (kind, setting) in project?.sources ?? [] {
            add(kind == .folders ? try setting.parse(Self.parsePrefix) : try setting.parse(Self.parseJSONSecret))
        }
        for option in options {
            let group =
                switch option {
                case .secret(let text): try RawSetting(text: text, origin: "--secret").parse(Self.parseJSONSecret)
                case .prefix(let text): try RawSetting(text: text, origin: "--prefix").parse(Self.parsePrefix)
                }
            add(group)
        }
        guard !explicitAssignments.isEmpty || !projectVariables.isEmpty || !groups.isEmpty else {
            throw CommandFailure(
                "no secret is named; give --env, --secret, --prefix, or an --env-file with a reference in it")
        }
    }

    var references: [ValueReference] {
        explicitAssignments.map(\.reference) + projectVariables.flatMap(\.template.references)
            + groups.compactMap { if case .members(let secret) = $0 { secret } else { nil } }
    }

    var folders: [String] { groups.compactMap { if case .folder(let folder) = $0 { folder } else { nil } } }

    var hasOnlyLiterals: Bool { references.isEmpty && groups.isEmpty }

    var watchTargets: WatchTargets {
        WatchTargets(
            references, prefixes: folders,
            parameterPaths: groups.compactMap { if case .parameterPath(let path) = $0 { path } else { nil } })
    }

    /// Merges the values of both options into the order of the command line, which ArgumentParser does not report.
    static func groupOptions(secrets: [String], prefixes: [String], orderedAsIn arguments: [String]) -> [GroupOption] {
        var secrets = secrets[...]
        var prefixes = prefixes[...]
        return arguments.prefix { $0 != "--" }.compactMap { argument in
            switch argument.prefix(while: { $0 != "=" }) {
            case "--secret": secrets.popFirst().map(GroupOption.secret)
            case "--prefix": prefixes.popFirst().map(GroupOption.prefix)
            default: nil
            }
        }
    }

    private mutating func add(_ group: Group) { groups = groups.filter { $0 != group } + [group] }

    private mutating func add(_ assignments: [VariableAssignment], origin: String) throws(CommandFailure) {
        var assignedVariables: Set<String> = []
        if let duplicate = assignments.first(where: { !assignedVariables.insert($0.variable).inserted }) {
            throw CommandFailure("\(origin) sets \(duplicate.variable) twice; remove one")
        }
        explicitAssignments = (explicitAssignments.filter { !assignedVariables.contains($0.variable) } + assignments)
            .sorted { $0.variable < $1.variable }
    }

    private static func parseJSONSecret(_ text: String) throws(InvalidValue) -> Group {
        let reference = try ValueReference.parse(text)
        guard reference.member == nil else {
            throw InvalidValue("names one member; give that to --env, as VAR=NAME#member")
        }
        return .members(reference)
    }

    private static func parsePrefix(_ text: String) throws(InvalidValue) -> Group {
        let text = NameSelection(text).folderText
        if let path = ValueReference.parameterPart(of: text) {
            return .parameterPath(try ValueReference.parseParameterPath(path))
        }
        // Without the slash, `prod` would also match the secrets in `production/`.
        guard text.isVisibleASCII, text.hasSuffix("/") else {
            throw InvalidValue("is not a folder; end it with '/', like prod/app/")
        }
        return .folder(text)
    }
}
