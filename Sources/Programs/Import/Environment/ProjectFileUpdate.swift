internal import CommandLine
internal import Files
internal import Glibc
internal import SecretReader

/// Adds an imported folder or secret to the project file, as the environment that its name contains.
///
/// It only inserts lines, so that comments and layout stay.
struct ProjectFileUpdate {
    private static let envHeading = "env: # these win over secrets of the same name, unless they are empty"
    /// The only environments that become the default, since any other name may stand for production.
    private static let developmentNames = ["dev", "development", "local"]
    /// The console recognizes the same names, in stages.js.
    private static let environmentNames =
        developmentNames + [
            "develop", "sandbox", "preview", "ci", "test", "testing", "int", "integration", "qa", "uat", "stg", "stage",
            "staging", "preprod", "nonprod",
            "prd", "prod", "production", "live",
        ]

    let environment: String
    /// The file after the update.
    let file: ProjectFile
    let isChanged: Bool
    private let emptyVariables: [String]

    /// Names the empty variables that the file does not set.
    var warnings: [String] {
        let variables = file.environments.first { $0.name == environment }?.variables ?? []
        let mapped = Set(variables.map(\.name))
        let missing = emptyVariables.filter { !mapped.contains($0) }
        return [
            (missing.filter(Self.canMap), "add NAME: \"\" under 'env' in \(ProjectFile.name)"),
            (missing.filter { !Self.canMap($0) }, "write NAME= before 'conclave run'"),
        ].filter { !$0.0.isEmpty }.map { names, remedy in
            "\(names.listed(atMost: Doubts.placesMax)): left out, since a secret cannot be empty; "
                + "if the program needs an empty variable, \(remedy)."
        }
    }

    /// - Parameter emptyVariables: Become literals of a new environment. An existing environment stays as its author
    ///   wrote it, and ``warnings`` names what it lacks.
    init(
        adding source: String, as kind: ProjectFile.SourceKind, emptyVariables: [String] = [], to existing: ProjectFile?
    ) throws(CommandFailure) {
        let name = Self.environmentName(in: source)
        let entry = "\(kind.rawValue): [\(Self.scalar(source))]"
        environment = name
        self.emptyVariables = emptyVariables
        if let existing, let present = existing.environments.first(where: { $0.name == name }) {
            guard present.sources.contains(where: { NameSelection($0.setting.text).folderText == source }) else {
                throw Self.refusal("has the environment '\(name)' with other secrets (line \(present.line))", entry)
            }
            file = existing
            isChanged = false
            return
        }
        let isDefault = existing?.defaultName == nil && Self.developmentNames.contains(name)
        let defaultLines = isDefault ? ["default: \(name)"] : []
        // Options that the file already shares are its author's choice.
        let shared = existing?.sharedOptions ?? RunLine.options
        let ownOptions = shared.withDefaults(RunLine.options).yamlLines.filter { !shared.yamlLines.contains($0) }
        let sharedNames = Set(existing?.sharedVariables.map(\.name) ?? [])
        let literals = emptyVariables.filter { Self.canMap($0) && !sharedNames.contains($0) }
        let envLines = literals.isEmpty ? [] : [Self.envHeading] + literals.map { "  \(Self.scalar($0)): \"\"" }
        let block = ["\(Self.scalar(name)):"] + ([entry] + ownOptions + envLines).map { "  " + $0 }
        let newFile = defaultLines + shared.yamlLines + ["environments:"] + block.map { "  " + $0 } + [""]
        let text =
            existing.map { Self.text(of: $0, adding: block, topLevelLines: defaultLines) }
            ?? newFile.joined(separator: "\n")
        guard let updated = try? ProjectFile(text: text, path: ProjectFile.name),
            updated.environments.map(\.name) == (existing?.environments.map(\.name) ?? []) + [name],
            // Lines that follow a block scalar can change its final line breaks.
            zip(existing?.environments ?? [], updated.environments).allSatisfy({
                $0.variables.map(\.text) == $1.variables.map(\.text)
            })
        else { throw Self.refusal("is written in a style to which the environment '\(name)' cannot be added", entry) }
        file = updated
        isChanged = true
    }

    /// Returns the options with which `conclave run` selects the environment.
    ///
    /// - Parameter allowingEnv: Whether the user may add `--env`, which without `--environment` replaces the file.
    func runArguments(allowingEnv: Bool) -> [String] {
        file.defaultName == environment && !allowingEnv ? [] : ["--environment", environment]
    }

    /// Keeps an existing file's mode, and a symbolic link to it.
    func write() throws {
        let resolved = realpath(file.path, nil)
        defer { free(resolved) }
        let path = resolved.map { String(cString: $0) } ?? file.path
        var status = stat()
        let output = try DurableFile(path: path)
        fchmod(output.descriptor, stat(path, &status) == 0 ? status.st_mode & 0o777 : 0o644)
        let bytes = Array(file.text.utf8)
        try output.write(bytes.span.bytes)
        try output.publish()
    }

    private static func canMap(_ variable: String) -> Bool {
        VariableName.preserved(from: variable) == variable && !VariableName.isProtected(variable)
    }

    /// Returns the first part that has a usual environment name as a word, as in `shop/prod-eu/`, or else the first part.
    private static func environmentName(in source: String) -> String {
        let parts = source.split(separator: "/")
        let match = parts.first { part in
            part.split { !$0.isLetter }.contains { environmentNames.contains($0.lowercased()) }
        }
        return String(match ?? parts.first ?? "")
    }

    /// Inserts the lines after the last environment, with the file's indentation and line ends.
    private static func text(of file: ProjectFile, adding block: [String], topLevelLines: [String]) -> String {
        var lines = file.text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline).map(String.init)
        let rest = lines.dropFirst((file.environments.last?.line ?? 1) - 1)
        let indentation = String(rest.first?.prefix { $0 == " " } ?? "")
        let section = rest.prefix { $0.hasPrefix(indentation) || $0.trimmed.isEmpty || $0.trimmed.hasPrefix("#") }
        guard let last = section.lastIndex(where: { $0.hasPrefix(indentation) && !$0.trimmed.isEmpty }) else {
            return file.text
        }
        lines.insert(contentsOf: block.map { indentation + $0 } + topLevelLines, at: last + 1)
        return lines.joined(separator: String(file.text.first(where: \.isNewline) ?? "\n"))
    }

    /// Quotes a name that YAML would read as syntax or as null.
    private static func scalar(_ name: String) -> String {
        let isPlain = name.first?.isLetter == true && name.hasOnlySecretNameCharacters && name.lowercased() != "null"
        return isPlain
            ? name : "'\(name.split(separator: "'", omittingEmptySubsequences: false).joined(separator: "''"))'"
    }

    private static func refusal(_ problem: String, _ entry: String) -> CommandFailure {
        CommandFailure("\(ProjectFile.name) \(problem), so nothing is imported; add \(entry) to it yourself")
    }
}
