internal import AgentConfig
internal import ArgumentParser
internal import CommandLine
internal import Glibc
internal import Logging
internal import SecretReader

/// The options of `conclave run` that select secrets and turn them into variables, directly or by a project file.
struct SelectionOptions: ParsableArguments {
    @Option(help: .init("The environment of the project file. (default: the file's 'default')", valueName: "name"))
    var environment: String?

    @Option(
        help: .init("The project file, whoever owns it. (default: the nearest .conclave.yaml)", valueName: "file"),
        completion: .file())
    var projectFile: String?

    @Option(
        help: .init(
            "Set one variable to NAME, NAME#member, NAME#outer.inner, or ARN:json-key:version-stage:version-id. Can be repeated.",
            valueName: "var=reference"),
        completion: .secretAssignment)
    var env: [String] = []

    @Option(
        help: .init("File with one VAR=REFERENCE on each line. Can be repeated.", valueName: "file"),
        completion: .file())
    var envFile: [String] = []

    @Option(
        help: .init(
            "Set a variable for each member of a JSON secret. Can be repeated; a later --secret or --prefix wins.",
            valueName: "name"),
        completion: .secretName)
    var secret: [String] = []

    @Option(
        help: .init(
            "Set a variable for each secret in a folder, like prod/shop/. Can be repeated.", valueName: "folder"),
        completion: .secretName)
    var prefix: [String] = []

    @Option(help: "Whether --secret and --prefix turn names into upper case, or keep them. (default: upper)")
    var names: VariableRules.Names?

    @Option(help: "Whether a member that is null is omitted, or becomes the text 'null'. (default: omit)")
    var nulls: VariableRules.Nulls?

    @Flag(
        inversion: .prefixedNo,
        help: "Let --secret, --prefix and the project file replace inherited variables, except protected ones.")
    var override: Bool?

    @Option(
        help: .init(
            "Whether the program inherits the cluster's endpoint, region and CA. (default: drop; keep with --keep-credentials)",
            valueName: "handling"))
    var connectionVariables: ConnectionVariables.Handling?

    /// Combines the flags with the project file, which they override, and logs what the file selects.
    func resolve(logger: Logger) throws -> (
        selection: SecretSelection, rules: VariableRules, connection: ConnectionVariables.Handling?
    ) {
        let file = try readProjectFile()
        if file != nil { try Self.checkConfigOption(in: CommandLine.arguments) }
        let outer = EnvironmentMarker.inherited
        let inheritedName = environment == nil && outer?.path == file?.canonicalPath ? outer?.name : nil
        let project = try file?.environment(named: environment ?? inheritedName)
        let selection = try SecretSelection(
            env: env, files: try envFile.map { ($0, try TextFile.read($0)) },
            groups: SecretSelection.groupOptions(secrets: secret, prefixes: prefix, orderedAsIn: CommandLine.arguments),
            project: project)
        let options = RunOptions(
            names: names, nulls: nulls, override: override, connectionVariables: connectionVariables
        )
        .withDefaults(project?.options ?? RunOptions())
        var rules = VariableRules(
            names: options.names, nulls: options.nulls, overridesInherited: options.override ?? false)
        if let file, let project {
            rules.environment = EnvironmentMarker(name: project.name, path: file.canonicalPath)
            logger.notice("using the environment \(project.name) of \(file.path): \(Self.sourceList(of: project))")
            if let inheritedName, let defaultName = file.defaultName, inheritedName != defaultName {
                logger.notice(
                    "an outer 'conclave run' has chosen \(inheritedName); for the default, \(defaultName), start this command outside of it"
                )
            }
            for warning in try project.variables.flatMap({ try $0.check(folders: selection.folders) }) {
                logger.warning("\(warning)")
            }
        }
        return (selection, rules, options.connectionVariables)
    }

    /// Names everything that the environment reads, since the file may select any secret that the user can read.
    private static func sourceList(of project: ProjectFile.Environment) -> String {
        let mapped = project.variables.flatMap(\.template.references).map {
            ($0.source.kind == .parameter ? ValueReference.parameterPrefix : "") + $0.source.id
        }
        var seen: Set<String> = []
        let names = (project.sources.map(\.setting.text) + mapped).filter { seen.insert($0).inserted }
        return names.isEmpty ? "no secrets" : names.joined(separator: ", ")
    }

    /// Explains `--config staging`, which is how Doppler selects an environment.
    private static func checkConfigOption(in arguments: [String]) throws(CommandFailure) {
        let words = arguments.prefix { $0 != "--" }.flatMap {
            $0.hasPrefix("--config=") ? $0.split(separator: "=", maxSplits: 1).map(String.init) : [$0]
        }
        guard let option = words.lastIndex(of: "--config"), let path = words.dropFirst(option + 1).first,
            access(path, F_OK) != 0, errno == ENOENT
        else { return }
        throw CommandFailure(
            "the settings file '\(path)' (--config) does not exist; to choose an environment, give --environment")
    }

    /// A command that selects its own secrets uses no file unless it asks for one.
    private func readProjectFile() throws(CommandFailure) -> ProjectFile? {
        if let projectFile { return try ProjectFile(text: try TextFile.read(projectFile), path: projectFile) }
        guard environment != nil || (env + envFile + secret + prefix).isEmpty else { return nil }
        if let file = try ProjectFile.find() { return file }
        let problem =
            environment == nil
            ? "no secret is named; give --env, --secret, --prefix or --env-file, or add" : "--environment needs"
        throw CommandFailure(
            "\(problem) a \(ProjectFile.name) in this project, as 'conclave import env --write-project-file' writes it")
    }
}
