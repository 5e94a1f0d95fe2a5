internal import AgentConfig
internal import CommandLine

/// The secrets and parameters that a program gets.
struct SecretSelection: Sendable {
    /// The explicit assignments, sorted by variable name.
    private(set) var explicitAssignments: [VariableAssignment] = []
    /// JSON secrets, each of whose members becomes a variable.
    private(set) var jsonSecrets: [ValueReference] = []
    /// Name prefixes; each secret below one becomes a variable.
    private(set) var folders: [String] = []
    /// Parameter paths; each parameter below one becomes a variable.
    private(set) var parameterPaths: [String] = []

    /// A later file overrides an earlier one, and `env` overrides the files.
    init(
        env: [String] = [], files: [(path: String, text: String)] = [], secrets: [String] = [], prefixes: [String] = []
    ) throws(CommandFailure) {
        for (path, text) in files { try add(try VariableAssignment.read(file: text, path: path), origin: "'\(path)'") }
        try add(
            try env.map { text throws(CommandFailure) in try VariableAssignment.read(text, origin: "--env") },
            origin: "--env")
        for text in secrets {
            let reference = try RawSetting(text: text, origin: "--secret").parse(Self.parseJSONSecret)
            if !jsonSecrets.contains(reference) { jsonSecrets.append(reference) }
        }
        for text in prefixes {
            let setting = RawSetting(text: text, origin: "--prefix")
            if let part = ValueReference.parameterPart(of: text) {
                let path = try setting.parse { _ throws(InvalidValue) in try ValueReference.parseParameterPath(part) }
                if !parameterPaths.contains(path) { parameterPaths.append(path) }
            } else if !folders.contains(text) {
                folders.append(try setting.parse(Self.parseFolder))
            }
        }
        guard !references.isEmpty || !prefixes.isEmpty else {
            throw CommandFailure(
                description:
                    "no secret is named; give --env, --secret, --prefix, or an --env-file with a reference in it")
        }
    }

    var references: [ValueReference] { explicitAssignments.map(\.reference) + jsonSecrets }

    private mutating func add(_ assignments: [VariableAssignment], origin: String) throws(CommandFailure) {
        var assignedVariables: Set<String> = []
        if let duplicate = assignments.first(where: { !assignedVariables.insert($0.variable).inserted }) {
            throw CommandFailure(description: "\(origin) sets \(duplicate.variable) twice; remove one")
        }
        explicitAssignments = (explicitAssignments.filter { !assignedVariables.contains($0.variable) } + assignments)
            .sorted { $0.variable < $1.variable }
    }

    private static func parseJSONSecret(_ text: String) throws(InvalidValue) -> ValueReference {
        let reference = try ValueReference.parse(text)
        guard reference.member == nil else {
            throw InvalidValue("names one member; give that to --env, as VAR=NAME#member")
        }
        return reference
    }

    private static func parseFolder(_ text: String) throws(InvalidValue) -> String {
        // Without the slash, `prod` would also match the secrets in `production/`.
        guard text.isVisibleASCII, text.hasSuffix("/") else {
            throw InvalidValue("is not a folder; end it with '/', like prod/app/")
        }
        return text
    }
}
