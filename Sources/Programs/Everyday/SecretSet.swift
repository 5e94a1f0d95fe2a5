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
            The value comes from standard input; on a terminal, a hidden prompt asks for it. It is never an argument, because \
            other users and the shell's history see those. A text loses its byte order mark, and a text of one line also \
            its line end.

            NAME#member adds or changes one member of a JSON secret, and keeps the rest of its text. The member becomes \
            a string, unless it is a number, boolean, list or object and the new value is one too.

            The command refuses a likely mistake, such as plain text in place of a JSON object, an empty or mistyped \
            member, or a space around a password. Only --new-login replaces the server, user or password of a database \
            login that rotates.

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

    @Flag(help: "Keep every byte, and store a whole secret as SecretBinary. (default: only if it is not text)")
    var binary = false

    @Flag(help: "Store the value even if it or the name looks like a mistake.")
    var force = false

    @OptionGroup var login: NewLoginOption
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
            throw CommandFailure(name.masked(in: "\(error)"))
        }
    }

    private func set() async throws {
        let name = AssignmentLikeName(secret)
        let reference = try RawSetting(text: secret, origin: "SECRET").parse(ValueReference.parse)
        let isMember = reference == ValueReference(id: reference.source.id, member: reference.member ?? "")
        var client = try SingleSecretClient(isMember ? reference.source.id : secret, options)
        client.client.preparesWrites = true
        client.client.loginRule = login.rule
        let place = name?.maskedName ?? secret
        var doubts = Doubts()
        for cause in Self.nameDoubts(about: reference, isAssignment: name != nil) { doubts.add(cause, at: place) }
        // The audit trail records the name of every request, and nobody should type a value in vain.
        if name != nil || needsPrompt { try doubts.refuse(unlessForced: force) }
        let input = try readValue(named: place)
        let bytes = binary ? input : input.asEntered
        guard bytes.count > 0 || isMember else {
            throw CommandFailure("the value is empty, and a secret needs at least one byte")
        }
        func refuse(adding causes: [String]) throws(CommandFailure) {
            var all = doubts
            for cause in causes { all.add(cause, at: place) }
            try all.refuse(unlessForced: force)
        }
        let outcome: SecretOutcome
        if let member = reference.member {
            outcome = try await Self.store(bytes, as: member, in: &client) {
                try refuse(adding: $0.doubts(checksText: !binary))
            }
        } else {
            let value = FetchedSecretValue(isText: !binary && bytes.isUTF8, bytes: bytes)
            var valueDoubts = binary ? [] : ValueDoubt.all(for: bytes)
            if !force, !value.isJSONObject, try await Self.holdsObject(&client) { valueDoubts.append(.replacesObject) }
            try refuse(adding: valueDoubts.map(\.cause))
            outcome = try await Self.store(value, in: &client)
        }
        let subject = name?.maskedName ?? outcome.name + (reference.member.map { "#" + $0.asOneLine } ?? "")
        guard outcome.changed != false else {
            return try CommandReport(outcome, text: "\(subject) is unchanged.\n").print(as: options.format)
        }
        if outcome.created != true { await client.warnOfFollowers(of: outcome.name, arn: outcome.arn) }
        let verb = outcome.created == true ? "Created" : outcome.added == true ? "Added" : "Updated"
        let form = binary || bytes.isUTF8 ? "" : " as binary"
        try CommandReport(outcome, text: "\(verb) \(subject)\(form), version \(outcome.versionId ?? "").\n")
            .print(as: options.format)
    }

    private static func nameDoubts(about reference: ValueReference, isAssignment: Bool) -> [String] {
        guard !isAssignment else { return [AssignmentLikeName.doubt] }
        guard reference.source.id.hasSuffix("/") else {
            return ProjectNameCheck.doubt(about: reference).map { [$0] } ?? []
        }
        return [
            "the name ends with a slash, so it would be one secret that looks like a folder; add a name, since folders "
                + "need not be created"
        ]
    }

    /// Whether the current value is a JSON object. False for a caller who may not read it: such a caller cannot set a
    /// member, so replacing the whole value is all that they can mean.
    private static func holdsObject(_ secret: inout SingleSecretClient) async throws -> Bool {
        guard try await !secret.client.lacksPermission("secretsmanager:GetSecretValue", on: secret.id) else {
            return false
        }
        let reference = ValueReference(id: secret.id)
        let results = try await secret.client.read([reference])
        do throws(ClientFailure) { return try results.version(of: reference).value.isJSONObject } catch {
            // The write itself explains an invalid name or a deleted secret.
            let harmlessCodes = [
                SingleSecretClient.notFoundCode, SingleSecretClient.accessDeniedCode, "InvalidRequestException",
                "InvalidParameterException", "ValidationException",
            ]
            if harmlessCodes.contains(error.code ?? "") { return false }
            throw CommandFailure(
                "nothing was stored, since the current value cannot be read and may be a JSON object; "
                    + "add --force to replace it anyway (\(error))")
        }
    }

    private var needsPrompt: Bool { !generate && (file ?? "-") == "-" && isatty(STDIN_FILENO) == 1 }

    private func readValue(named name: String) throws -> SecretBytes {
        if needsPrompt { return try HiddenPrompt.ask("Value of \(name) (hidden): ") }
        if generate {
            let count = try length.map {
                try RawSetting(text: $0, origin: "--length").parse(SettingParser.number(in: 1...4_096))
            }
            return ValueInput.generate(length: count ?? Self.defaultLength)
        }
        if let file, file != "-" { return try ValueInput.read(file: file) }
        return try ValueInput.read(STDIN_FILENO, named: "standard input")
    }

    /// Sets one member, and creates the secret if there is none.
    ///
    /// - Parameter check: Is called before each attempt to write, and throws to prevent it.
    private static func store(
        _ bytes: SecretBytes, as member: String, in secret: inout SingleSecretClient,
        check: (MemberChange) throws -> Void
    ) async throws -> SecretOutcome {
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
        let firstChange = MemberChange(setting: member, to: bytes, in: SecretDocument())
        if ErrorPhrase.noValue.occurs(in: absence?.description) {
            try check(firstChange)
            if var outcome = try await secret.storeFirst(firstValue) {
                (outcome.created, outcome.changed, outcome.added) = (false, true, true)
                return outcome
            }
        } else if absence != nil, !name.hasPrefix("arn:") {
            try check(firstChange)
            let version = UUID().uuidString.lowercased()
            let creation = try await secret.client.call("CreateSecret") { json in
                json.member("Name", name)
                json.members(of: firstValue, version: version)
            }
            // Another caller may have created the secret in the meantime.
            if creation.code != "ResourceExistsException" {
                var outcome = SecretOutcome(try await secret.checkResponse(creation))
                (outcome.created, outcome.changed) = (true, true)
                return outcome
            }
        }
        let base = if let current { current } else { try await secret.read(reference) }
        var isAddition = false
        var outcome = try await secret.update(from: base) { version in
            let document = try SecretDocument(version)
            let change = MemberChange(setting: member, to: bytes, in: document)
            try check(change)
            isAddition = change.isAddition
            return try document.setting(path: member, to: change.value)
        }
        if isAddition { outcome.added = true }
        return outcome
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
