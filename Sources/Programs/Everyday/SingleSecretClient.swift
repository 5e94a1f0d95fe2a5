internal import AWSClient
internal import AgentConfig
internal import ArgumentParser
internal import CommandLine
internal import HTTPClient
internal import JSON
internal import SecretReader

/// Makes one command's API calls for one secret.
struct SingleSecretClient {
    static let notFoundCode = "ResourceNotFoundException"
    static let accessDeniedCode = "AccessDeniedException"

    /// The secret's name or ARN.
    var id: String
    var client: APIClient
    /// Whether the cluster has stored a value without comparing its login.
    private(set) var hasWrittenDuringLockout = false

    /// - Throws: `ValidationError` for a reference to a member, a version or a parameter, which this client does not take.
    init(_ id: String, _ options: ClientOptions) throws {
        let reference = try RawSetting(text: id, origin: "SECRET").parse(ValueReference.parse)
        guard reference.source.kind == .secret else {
            throw ValidationError("this command takes only secrets; for a parameter, use 'conclave with aws ssm'")
        }
        guard reference == ValueReference(id: id) else {
            throw ValidationError(
                "this command takes the name or ARN of a whole secret; to change one member, use 'conclave secret set NAME#member'"
                    + ", and to remove one, 'conclave secret edit NAME'"
            )
        }
        self.id = id
        client = try options.client()
    }

    init(id: String, client: APIClient) {
        self.id = id
        self.client = client
    }

    init(of reference: ValueReference, _ options: ClientOptions) throws {
        id = reference.source.id
        client = try options.client()
    }

    /// Sends a request for the secret. An error response is returned, not thrown.
    mutating func send(_ operation: String, _ write: (inout JSONWriter) -> Void = { _ in }) async throws
        -> SecretsAnswer
    {
        let answer = try await client.call(operation) { [id] json in
            json.member("SecretId", id)
            write(&json)
        }
        if answer.json?["DuringLockout"] != nil { hasWrittenDuringLockout = true }
        return answer
    }

    /// Sends a request for the secret and returns the response's JSON. An error response is thrown.
    @discardableResult
    mutating func call(_ operation: String, _ write: (inout JSONWriter) -> Void = { _ in }) async throws -> JSONValue {
        try await checkResponse(try await send(operation, write))
    }

    /// Returns the response's JSON. For an error response, throws a failure that has a hint where one applies.
    mutating func checkResponse(_ answer: SecretsAnswer) async throws -> JSONValue {
        if let refusal = LoginRefused(answer) { throw refusal }
        do throws(ClientFailure) { return try answer.successBody() } catch {
            throw await addingHint(error.withContext("'\(id)'"))
        }
    }

    mutating func read(_ reference: ValueReference) async throws -> FetchedVersion {
        let results = try await client.read([reference])
        do throws(ClientFailure) { return try results.version(of: reference) } catch {
            throw reference.source.kind == .secret
                ? await addingHint(error) : CommandFailure(error.description)
        }
    }

    /// Makes version `new` current, provided that `old` is still current. The cluster checks and updates atomically.
    mutating func moveCurrentLabel(from old: String, to new: String) async throws -> SecretsAnswer {
        try await send("UpdateSecretVersionStage") { json in
            json.member("VersionStage", VersionPlan.currentLabel)
            json.member("RemoveFromVersionId", old)
            json.member("MoveToVersionId", new)
        }
    }

    private mutating func addingHint(_ failure: ClientFailure) async -> CommandFailure {
        if failure.code == "InvalidRequestException", ErrorPhrase.secretDeleted.occurs(in: failure.description) {
            return CommandFailure(
                "\(failure)\n'conclave secret restore \(id)\(ConnectionFlags().suffix)' brings it back.")
        }
        // A caller whose access is limited to certain names gets AccessDeniedException for a mistyped one.
        guard failure.code == Self.notFoundCode || failure.code == Self.accessDeniedCode else {
            return CommandFailure(failure.description)
        }
        var lines = [failure.description]
        if id.hasSuffix("/") {
            lines.append(
                "This command takes one secret, not a folder; see 'conclave secret list --prefix \(id)\(ConnectionFlags().suffix)'."
            )
        }
        if let suggestion = await client.suggestion(for: id) { lines.append(suggestion) }
        return CommandFailure(lines.joined(separator: "\n"))
    }
}

/// The `--format json` output of a command that changes a secret.
struct SecretOutcome: Encodable {
    let name: String
    let arn: String
    var versionId: String?
    var created: Bool?
    var changed: Bool?
    /// True if an existing secret got a new member; otherwise absent.
    var added: Bool?
    /// True if a rollback has left the database login as it was; otherwise absent.
    var loginKept: Bool?
    var deletionDate: String?

    init(name: String, arn: String, versionId: String?) {
        self.name = name
        self.arn = arn
        self.versionId = versionId
    }

    init(_ answer: JSONValue) {
        self.init(
            name: answer["Name"]?.text ?? "", arn: answer["ARN"]?.text ?? "", versionId: answer["VersionId"]?.text)
        deletionDate = answer.time("DeletionDate")
    }
}
