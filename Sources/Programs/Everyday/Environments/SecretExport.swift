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
        commandName: "export", abstract: "Write a folder or a JSON secret as a .env or JSON file.",
        discussion: """
            'conclave import' reads the file back unchanged. JSON holds any value. A .env file holds only what bash, \
            Compose, Node.js and python-dotenv all read alike. Nothing is written unless everything can be.

            Example:
              conclave secret export dev/shop --output .env
            """)

    enum Format: String, CaseIterable, ExpressibleByArgument { case env, json }

    /// A secret of the folder, or a member of the secret.
    private struct Variable {
        let name: String
        let value: FetchedSecretValue
        /// Nil for a whole secret.
        var member: JSONValue?
    }

    @Argument(help: "A folder, which ends with a slash, or a JSON secret.", completion: .secretName)
    var source: String

    @Option(
        name: .shortAndLong, help: "File to replace atomically, with mode 0600. (default: standard output)",
        completion: .file())
    var output: String?

    @Option(help: "The kind of file. (default: json if --output ends with .json, else env)")
    var format: Format?

    @Flag(help: "Print the values even to a terminal.")
    var showValues = false

    @OptionGroup(title: "The cluster, and who calls it (default: the AWS_... variables)") var identity: IdentityOptions

    private var isJSON: Bool { format.map { $0 == .json } ?? (output?.lowercased().hasSuffix(".json") == true) }

    func run() async throws {
        let file = try (output == "-" ? nil : output).map {
            try PrivateOutputFile(path: try RawSetting(text: $0, origin: "--output").parse(SettingParser.outputFile))
        }
        guard file != nil || showValues || isatty(STDOUT_FILENO) != 1 else {
            throw CommandFailure(description: "this would show the values; give --output FILE, or --show-values")
        }
        let client = try APIClient(try identity.settingsSource(), retryPolicy: .bulk)
        let location = try SecretLocation(source, origin: "SOURCE", client: client)
        let variables = location.isFolder ? try await readFolder(location) : try await readMembers(location)
        guard !variables.isEmpty else { throw CommandFailure(description: "\(location.label) has nothing to export") }
        let text =
            isJSON
            ? ExportFile.jsonObject(variables.map { ($0.name, $0.member?.serialized ?? ExportFile.json(of: $0.value)) })
            : try Self.environmentFile(variables, from: location)
        if let warning = ExportFile.importWarning(for: text, isJSON: isJSON) { Self.warn(warning) }
        guard let file else { return try Self.print(text) }
        try file.write(text)
        FileHandles.printToStandardError(
            "Wrote \(variables.count) \(variables.count == 1 ? "value" : "values") to \(output?.asOneLine ?? "").")
    }

    private func readMembers(_ location: SecretLocation) async throws -> [Variable] {
        guard location.reference.member == nil else {
            throw CommandFailure(
                description: "export takes a folder or a secret; for a member, use 'conclave secret get'")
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
        var denials: [String] = []
        for (index, name) in names.enumerated() {
            progress.update("Reading", done: index, of: names.count)
            switch try await folder.read(name) {
            case .value(let version): variables.append(Variable(name: name, value: version.value))
            case .missing, .deleted: Self.warn("\(folder.id + name) is left out: it has no value")
            case .unreadable(let reason): denials.append(reason)
            }
        }
        guard denials.isEmpty else { throw Self.refusal("the file would be incomplete", denials) }
        return variables
    }

    private static func environmentFile(_ variables: [Variable], from location: SecretLocation) throws -> SecretBytes {
        var lines: [SecretBytes] = []
        var problems: [String] = []
        for variable in variables {
            do throws(InvalidValue) {
                lines.append(try ExportFile.environmentLine(name: variable.name, value: variable.value))
            } catch {
                // A secret that is named like its folder has an empty name within it.
                let name = variable.name.isEmpty && location.isFolder ? location.id : variable.name
                problems.append("'\(name)' \(error.reason)")
            }
        }
        guard problems.isEmpty else { throw refusal("a .env file cannot hold these, but --format json can", problems) }
        for variable in variables {
            if let member = variable.member, member.kind != .secret {
                warn("\(variable.name) is not a string, and becomes one; --format json keeps its type")
            }
            if VariableName.isProtected(variable.name) {
                warn("\(variable.name) can steer a program that loads this file")
            }
        }
        return SecretBytes(joining: lines)
    }

    private static func print(_ text: SecretBytes) throws {
        // The shell creates the file of a redirection with the user's umask, or keeps an old file's mode.
        var status = stat()
        if fstat(STDOUT_FILENO, &status) == 0, status.st_mode & S_IFMT == S_IFREG, status.st_mode & 0o077 != 0,
            fchmod(STDOUT_FILENO, 0o600) != 0
        {
            throw CommandFailure(attempt: "make the output file private")
        }
        try text.writeToStandardOutput()
    }

    private static func refusal(_ cause: String, _ details: [String]) -> CommandFailure {
        CommandFailure(description: "nothing was written: \(cause):" + details.map { "\n  " + $0.asOneLine }.joined())
    }

    private static func warn(_ message: String) { FileHandles.printToStandardError("Warning: \(message).") }
}
