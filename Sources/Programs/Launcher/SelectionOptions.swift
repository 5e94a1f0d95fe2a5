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

    @Option(help: "Whether a member that is null becomes the text 'null', or is omitted. (default: text)")
    var nulls: VariableRules.Nulls?

    @Flag(inversion: .prefixedNo, help: "Let --secret and --prefix replace inherited variables, except protected ones.")
    var override: Bool?

    @Option(
        help: .init(
            "Whether the program inherits the AWS_ENDPOINT_URL and AWS_CA_BUNDLE of the cluster. (default: keep)",
            valueName: "handling"))
    var connectionVariables: ConnectionVariables.Handling?

    /// Combines the flags with the project file, which they override, and logs what the file selects.
    func resolve(logger: Logger) throws -> (selection: SecretSelection, options: RunOptions) {
        let file = try readProjectFile()
        if file != nil { try Self.checkConfigOption(in: CommandLine.arguments) }
        let project = try file?.environment(named: environment)
        let selection = try SecretSelection(
            env: env, files: try envFile.map { ($0, try TextFile.read($0)) },
            groups: SecretSelection.groupOptions(secrets: secret, prefixes: prefix, orderedAsIn: CommandLine.arguments),
            project: project)
        if let file, let project {
            let sources = project.sources.map(\.setting.text).joined(separator: ", ")
            logger.notice("using the environment \(project.name) of \(file.path): \(sources)")
        } else if selection.groups.isEmpty, let unused = try? ProjectFile.find() {
            logger.warning(
                "\(unused.path) is not used, so only the named variables are set; give --environment to add the file's")
        }
        let flags = RunOptions(names: names, nulls: nulls, override: override, connectionVariables: connectionVariables)
        return (selection, flags.withDefaults(project?.options ?? RunOptions()))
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
        // In a monorepo, the search would otherwise continue to the file of another application.
        if access(".conclave.yml", F_OK) == 0, access(ProjectFile.name, F_OK) != 0 {
            throw CommandFailure("'.conclave.yml' is not read; rename it to \(ProjectFile.name)")
        }
        if let file = try ProjectFile.find() { return file }
        let problem =
            environment == nil
            ? "no secret is named; give --env, --secret, --prefix or --env-file, or add" : "--environment needs"
        throw CommandFailure(
            "\(problem) a \(ProjectFile.name) in this project, as 'conclave import env --write-project-file' writes it")
    }
}
