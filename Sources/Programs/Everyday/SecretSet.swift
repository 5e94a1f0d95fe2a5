internal import AWSClient
internal import ArgumentParser
internal import CommandLine
internal import Crypto
internal import FoundationEssentials
internal import Glibc
internal import JSON
internal import SecretReader

struct SecretSet: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "set", abstract: "Create a secret, or store a new version of it.",
        discussion: """
            The value is the exact bytes of standard input; on a terminal, a hidden prompt asks for it. It is never an argument, because \
            other users and the shell's history see those.

            Example:
              conclave secret set prod/api-key --generate
            """)
    private static let defaultLength = 32

    @Argument(help: "Name or ARN of the secret.", completion: .secretName)
    var secret: String

    @Option(help: "Read the value from this file.", completion: .file())
    var file: String?

    @Flag(help: "Store random letters and digits, and do not print them.")
    var generate = false

    @Option(help: "How many characters --generate makes. (default: \(defaultLength))")
    var length: String?

    @Flag(help: "Store the value as SecretBinary. (default: only if it is not UTF-8)")
    var binary = false

    @OptionGroup var options: ClientOptions

    /// Captures extra arguments, because ArgumentParser's own error would quote them and one may be the secret value.
    @Argument(parsing: .allUnrecognized, help: .private)
    var unexpected: [String] = []

    func validate() throws {
        guard unexpected.isEmpty else {
            throw ValidationError(
                "unknown option or extra argument; the value is never an argument, so give it on standard input, at the prompt, or with --file"
            )
        }
        guard AssignmentLikeName(secret)?.isValidName != false else { throw AssignmentLikeName.usageError }
        guard file == nil || !generate else { throw ValidationError("give either --file or --generate") }
        guard length == nil || generate else { throw ValidationError("--length needs --generate") }
    }

    func run() async throws {
        do { try await set() } catch let error where !(error is ValidationError) {
            guard let name = AssignmentLikeName(secret) else { throw error }
            throw CommandFailure(description: name.masked(in: "\(error)"))
        }
    }

    private func set() async throws {
        let name = AssignmentLikeName(secret)
        var client = try SingleSecretClient(secret, options)
        // Read a pipe before asking, since the program that writes it may use the terminal too.
        let suppliedValue = try readOrGenerateValue()
        try name?.confirmOrWarn(mayAsk: options.format == .text || suppliedValue == nil)
        let bytes = try suppliedValue ?? HiddenPrompt.ask("Value of \(name?.maskedName ?? secret) (hidden): ")
        guard bytes.count > 0 else {
            throw CommandFailure(description: "the value is empty, and a secret needs at least one byte")
        }
        let (answer, isNew) = try await Self.store(
            FetchedSecretValue(isText: !binary && bytes.isUTF8, bytes: bytes), in: &client)
        var outcome = SecretOutcome(try await client.checkResponse(answer))
        outcome.created = isNew
        options.printResult(
            outcome,
            "\(isNew ? "Created" : "Updated") \(name?.maskedName ?? outcome.name), version \(outcome.versionId ?? "").\n"
        )
        guard !binary else { return }
        for warning in ValueWarning.all(for: bytes) {
            FileHandles.printToStandardError(warning.message(file: file == "-" ? nil : file))
        }
    }

    /// Returns nil if the value must be asked for at the prompt.
    private func readOrGenerateValue() throws -> SecretBytes? {
        if generate {
            let count = try length.map {
                try RawSetting(text: $0, origin: "--length").parse(SettingParser.number(in: 1...4_096))
            }
            return ValueInput.generate(length: count ?? Self.defaultLength)
        }
        if let file, file != "-" { return try ValueInput.read(file: file) }
        return isatty(STDIN_FILENO) == 1 ? nil : try ValueInput.read(STDIN_FILENO, named: "standard input")
    }

    /// Updates or creates the secret. The caller needs permission only for the operation that ends up being used.
    private static func store(_ value: FetchedSecretValue, in secret: inout SingleSecretClient) async throws -> (
        answer: SecretsAnswer, isNew: Bool
    ) {
        let name = secret.id
        let version = UUID().uuidString.lowercased()
        let update = try await secret.send("PutSecretValue") { $0.members(of: value, version: version) }
        guard update.code == SingleSecretClient.notFoundCode || update.code == SingleSecretClient.accessDeniedCode,
            !name.hasPrefix("arn:")
        else { return (update, false) }
        let creation = try await secret.client.call("CreateSecret") { json in
            json.member("Name", name)
            json.members(of: value, version: version)
        }
        if update.code == SingleSecretClient.accessDeniedCode, creation.status != 200 { return (update, false) }
        guard creation.code == "ResourceExistsException" else { return (creation, true) }
        // Another caller has created the secret in the meantime.
        return (try await secret.send("PutSecretValue") { $0.members(of: value, version: version) }, false)
    }
}
