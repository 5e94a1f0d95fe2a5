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
        // Other tools accept NAME=VALUE. Here that is a valid name, which would expose the value in every listing and
        // in the audit trail.
        guard !secret.contains("=") || generate || file ?? "-" != "-" || isatty(STDIN_FILENO) == 0 else {
            throw ValidationError(
                "the value is never an argument, so give the name alone; for a name with '=', use a pipe or --file")
        }
        guard file == nil || !generate else { throw ValidationError("give either --file or --generate") }
        guard length == nil || generate else { throw ValidationError("--length needs --generate") }
    }

    func run() async throws {
        var secret = try SingleSecretClient(self.secret, options)
        let bytes = try readOrGenerateValue()
        guard bytes.count > 0 else {
            throw CommandFailure(description: "the value is empty, and a secret needs at least one byte")
        }
        let (answer, isNew) = try await Self.store(
            FetchedSecretValue(isText: !binary && bytes.isUTF8, bytes: bytes), in: &secret)
        var outcome = SecretOutcome(try await secret.checkResponse(answer))
        outcome.created = isNew
        options.printResult(
            outcome, "\(isNew ? "Created" : "Updated") \(outcome.name), version \(outcome.versionId ?? "").\n")
        guard !binary, Self.looksLikeEchoOutput(bytes) else { return }
        if let file, file != "-" {
            FileHandles.printToStandardError(
                "The file '\(file.asOneLine)' ends with a line break, which is stored too.")
        } else {
            FileHandles.printToStandardError(
                "The value ends with a line break, which is stored too. To leave it out, use printf %s instead of echo."
            )
        }
    }

    private func readOrGenerateValue() throws -> SecretBytes {
        if generate {
            let count = try length.map {
                try RawSetting(text: $0, origin: "--length").parse(SettingParser.number(in: 1...4_096))
            }
            return ValueInput.generate(length: count ?? Self.defaultLength)
        }
        if let file, file != "-" { return try ValueInput.read(file: file) }
        if isatty(STDIN_FILENO) == 1 { return try HiddenPrompt.ask("Value of \(secret) (hidden): ") }
        return try ValueInput.read(STDIN_FILENO, named: "standard input")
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

    /// Whether the value is a single line with a trailing newline, as `echo` produces. JSON objects are exempt, since a
    /// newline after them is harmless.
    private static func looksLikeEchoOutput(_ value: SecretBytes) -> Bool {
        value.withUnsafeBytes { $0.firstIndex(of: UInt8(ascii: "\n")) == $0.count - 1 } && SecretObject(value) == nil
    }
}
