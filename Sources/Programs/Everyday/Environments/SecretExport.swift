internal import AWSClient
internal import Agent
internal import AgentConfig
internal import ArgumentParser
internal import CommandLine
internal import Crypto
internal import Glibc
internal import Import
internal import JSON
internal import SecretReader

struct SecretExport: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "export", abstract: "Write a folder or a JSON secret as a .env, JSON or properties file.",
        discussion: """
            'conclave import' reads the file back unchanged. JSON holds any value. Without --dialect, a .env file holds \
            only what bash, Compose, Node.js and python-dotenv all read alike. Nothing is written unless everything can be.

            'docker run --env-file', kubectl and kustomize take quotes as part of a value, so they need --dialect raw.

            Example:
              conclave secret export dev/shop/ --output .env
            """)

    private typealias Variable = ExportWriter.Variable

    /// File extensions whose readers would misread `.env` syntax.
    private static let foreignExtensions = ["yaml", "yml", "xml", "ini", "csv", "tfvars", "properties"]

    @Argument(help: "A folder, which ends with a slash, or a JSON secret.", completion: .secretName)
    var source: String

    @Option(
        name: .shortAndLong, help: "File to replace atomically, with mode 0600. (default: standard output)",
        completion: .file())
    var output: String?

    @Option(help: "The kind of file. (default: json if --output ends with .json, else env)")
    var format: ExportFile.Format?

    @Option(help: "Write a .env file for this tool.")
    var dialect: EnvironmentDialect?

    @Option(help: "Turn names into variables as 'conclave run' does: db/api-key into DB_API_KEY or db_api-key.")
    var names: VariableName.Style?

    @Flag(help: "Print the values even to a terminal.")
    var showValues = false

    @OptionGroup(title: "The cluster, and who calls it (default: the AWS_... variables)") var identity: IdentityOptions

    /// `.properties` does not select a format: scripts also `source` such files, and would run parts of unquoted values.
    private var resolvedFormat: ExportFile.Format { format ?? (hasExtension("json") ? .json : .env) }

    private func hasExtension(_ name: String) -> Bool { output?.lowercased().hasSuffix("." + name) == true }

    func validate() throws {
        guard dialect == nil || resolvedFormat == .env else { throw ValidationError("--dialect needs --format env") }
        guard format == nil, dialect == nil, let name = Self.foreignExtensions.first(where: hasExtension) else {
            return
        }
        let remedy =
            name == "properties" ? "for Java, give --format properties" : "use 'conclave render' for that format"
        throw ValidationError(
            "the file would have .env syntax, although it ends with .\(name); \(remedy), or give --format env")
    }

    func run() async throws {
        let file = try (output == "-" ? nil : output).map {
            try PrivateOutputFile(path: try RawSetting(text: $0, origin: "--output").parse(SettingParser.outputFile))
        }
        guard file != nil || showValues || isatty(STDOUT_FILENO) != 1 else {
            throw CommandFailure("this would show the values; give --output FILE, or --show-values")
        }
        let client = try APIClient(try identity.settingsSource(), retryPolicy: .bulk)
        let location = try SecretLocation(source, origin: "SOURCE", client: client)
        let variables = location.isFolder ? try await readFolder(location) : try await readMembers(location)
        guard !variables.isEmpty else { throw CommandFailure("\(location.label) has nothing to export") }
        let writer = ExportWriter(
            format: resolvedFormat, dialect: dialect, names: names)
        let text = try writer.text(of: variables, folder: location.isFolder ? location.id : "")
        variables.compactMap(writer.warning).forEach(Self.warn)
        guard let file else { return try FileHandles.printCredential(text, exactly: true) }
        try file.write(text)
        FileHandles.printToStandardError(
            "Wrote \(variables.count.counted("value")) to \(output?.asOneLine ?? "").")
    }

    private func readMembers(_ location: SecretLocation) async throws -> [Variable] {
        guard location.reference.member == nil else {
            throw CommandFailure("export takes a folder or a secret; for a member, use 'conclave secret get'")
        }
        return try SecretDocument(try await location.readExisting()).members.map {
            Variable(name: $0.name, value: $0.value.asValue, member: $0.value)
        }
    }

    private func readFolder(_ folder: SecretLocation) async throws -> [Variable] {
        let progress = ProgressLine("Listing")
        defer { progress.end() }
        let names = try await folder.list().keys.sorted()
        guard !names.isEmpty else { throw await folder.emptyFolderError() }
        var variables: [Variable] = []
        var failures: [String] = []
        for (index, name) in names.enumerated() {
            progress.update("Reading", done: index, of: names.count)
            switch try await folder.read(name) {
            case .value(let version): variables.append(Variable(name: name, value: version.value))
            case .missing, .deleted: Self.warn("\(folder.id + name) is left out: it has no value")
            case .unreadable(let reason): failures.append(reason)
            }
        }
        if failures.isEmpty { return variables }
        let denials = await folder.client.summaries(
            of: failures.compactMap(AccessDenial.init), width: LineWrapping.errorWidth)
        let others = failures.filter { AccessDenial($0) == nil }
        let outcome = ExportWriter.refusal("the file would be incomplete", others)
        throw CommandFailure((denials + [outcome.description]).joined(separator: "\n"))
    }

    private static func warn(_ message: String) { FileHandles.warn(message.asOneLine + ".") }
}
