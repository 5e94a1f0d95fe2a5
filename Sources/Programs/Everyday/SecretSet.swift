internal import AWSClient
internal import AgentConfig
internal import ArgumentParser
internal import CommandLine
internal import Crypto
internal import FoundationEssentials
internal import Glibc
internal import HTTPClient
internal import Import
internal import JSON
internal import SecretReader

struct SecretSet: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "set", abstract: "Create a secret, or store a new value for it or for one member.",
        discussion: """
            The value is the exact bytes of standard input; on a terminal, a hidden prompt asks for it. It is never an argument, because \
            other users and the shell's history see those.

            NAME#member adds or changes one member of a JSON secret, and keeps the rest of its text. The member becomes \
            a string, unless it is a number, boolean, list or object and the new value is one too. A warning names \
            a changed type, an emptied member, and a new name that resembles an existing one.

            Example:
              conclave secret set prod/shop/API_KEY --generate
            """)
    private static let defaultLength = 32

    @Argument(help: "Name or ARN of the secret; NAME#member for one member.", completion: .secretName)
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
        guard !binary || !secret.contains("#") else { throw ValidationError("a member cannot be --binary") }
        guard file == nil || !generate else { throw ValidationError("give either --file or --generate") }
        guard length == nil || generate else { throw ValidationError("--length needs --generate") }
    }

    func run() async throws {
        do { try await set() } catch let error where !(error is ValidationError) {
            guard let name = AssignmentLikeName(secret) else { throw error }
            throw CommandFailure(name.masked(in: "\(error)"))
        }
    }

    private func set() async throws {
        let name = AssignmentLikeName(secret)
        let reference = try RawSetting(text: secret, origin: "SECRET").parse(ValueReference.parse)
        let isMember = reference == ValueReference(id: reference.source.id, member: reference.member ?? "")
        var client = try SingleSecretClient(isMember ? reference.source.id : secret, options)
        // Read a pipe before asking, since the program that writes it may use the terminal too.
        let suppliedValue = try readOrGenerateValue()
        try name?.confirmOrWarn(mayAsk: options.format == .text || suppliedValue == nil)
        // The warning precedes the prompt, so that the user can still cancel.
        if name == nil, let warning = OutsideProjectWarning.message(for: reference) {
            FileHandles.printToStandardError(warning)
        }
        let bytes = try suppliedValue ?? HiddenPrompt.ask("Value of \(name?.maskedName ?? secret) (hidden): ")
        guard bytes.count > 0 || isMember else {
            throw CommandFailure("the value is empty, and a secret needs at least one byte")
        }
        let rotationWarning = try await client.rotationWarning(writing: bytes, to: reference.member)
        let (outcome, change): (SecretOutcome, MemberChange?) =
            if let member = reference.member {
                try await Self.store(bytes, as: member, in: &client)
            } else {
                (
                    try await Self.store(
                        FetchedSecretValue(isText: !binary && bytes.isUTF8, bytes: bytes), in: &client), nil
                )
            }
        let subject = name?.maskedName ?? outcome.name + (reference.member.map { "#" + $0.asOneLine } ?? "")
        guard outcome.changed != false else { return options.printResult(outcome, "\(subject) is unchanged.\n") }
        let verb = outcome.created == true ? "Created" : outcome.added == true ? "Added" : "Updated"
        options.printResult(outcome, "\(verb) \(subject), version \(outcome.versionId ?? "").\n")
        if let warning = change?.warning {
            let text = "Warning: \(warning). To undo that: conclave secret rollback \(outcome.name)".asOneLine
            FileHandles.printToStandardError(text)
        }
        if let rotationWarning { FileHandles.printToStandardError(rotationWarning) }
        if bytes.count == 0 { FileHandles.printToStandardError("The value is empty, and is stored that way.") }
        if outcome.created == true { SecretImporter.warnIfNamedLikeFolder(name?.maskedName ?? outcome.name) }
        // Input that was parsed as JSON has lost the white space around it.
        guard !binary, (change?.value.kind ?? .secret) == .secret else { return }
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

    /// Sets one member, and creates the secret if there is none.
    ///
    /// - Returns: `change` is nil if this is the secret's first value.
    private static func store(_ bytes: SecretBytes, as member: String, in secret: inout SingleSecretClient)
        async throws -> (outcome: SecretOutcome, change: MemberChange?)
    {
        guard bytes.isUTF8 else {
            throw CommandFailure("the value is not UTF-8, which a member must be; store it as Base64")
        }
        let name = secret.id
        let reference = ValueReference(id: name)
        let results = try await secret.client.read([reference])
        var current: FetchedVersion?
        var absence: ClientFailure?
        do throws(ClientFailure) { current = try results.version(of: reference) } catch {
            if error.code == SingleSecretClient.notFoundCode { absence = error }
        }
        let firstValue = JSONValue.object([JSONMember(name: member, value: .secret(bytes))]).asValue
        if ErrorPhrase.noValue.occurs(in: absence?.description) {
            if var outcome = try await secret.storeFirst(firstValue) {
                (outcome.created, outcome.changed, outcome.added) = (false, true, true)
                return (outcome, nil)
            }
        } else if absence != nil, !name.hasPrefix("arn:") {
            let version = UUID().uuidString.lowercased()
            let creation = try await secret.client.call("CreateSecret") { json in
                json.member("Name", name)
                json.members(of: firstValue, version: version)
            }
            // Another caller may have created the secret in the meantime.
            if creation.code != "ResourceExistsException" {
                var outcome = SecretOutcome(try await secret.checkResponse(creation))
                (outcome.created, outcome.changed) = (true, true)
                return (outcome, nil)
            }
        }
        let base = if let current { current } else { try await secret.read(reference) }
        var storedChange: MemberChange?
        var outcome = try await secret.update(from: base) { version in
            let document = try SecretDocument(version)
            let change = MemberChange(setting: member, to: bytes, in: document)
            storedChange = change
            return try document.setting(path: member, to: change.value)
        }
        if storedChange?.isAddition == true { outcome.added = true }
        return (outcome, storedChange)
    }

    private static func store(_ value: FetchedSecretValue, in secret: inout SingleSecretClient) async throws
        -> SecretOutcome
    {
        let (answer, isNew) = try await putOrCreate(value, in: &secret)
        var outcome = SecretOutcome(try await secret.checkResponse(answer))
        outcome.created = isNew
        return outcome
    }

    /// Updates or creates the secret. The caller needs permission only for the operation that ends up being used.
    private static func putOrCreate(_ value: FetchedSecretValue, in secret: inout SingleSecretClient) async throws -> (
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
