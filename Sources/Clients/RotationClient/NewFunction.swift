package import AWSClient
internal import Crypto
internal import Encodings
internal import HTTPClient
package import JSON
internal import NIOHTTP1

/// A rotation function to create, with its role and the permission for Secrets Manager to invoke it.
package struct NewFunction {
    package static let defaultTimeoutSeconds: Int64 = 30
    package static let defaultMemoryMiB: Int64 = 256

    package let name: String
    package var runtime = "provided.al2023"
    package var handler: String
    /// The zip file in Base64; nil for a built-in function.
    package var code: String?
    package var variables: [String: String] = [:]
    package var timeoutSeconds = defaultTimeoutSeconds
    package var memoryMiB = defaultMemoryMiB
    /// The ARN of an existing role. If nil, a ``RotationRole`` is created for the secrets below.
    package var role: String?
    package let rotatedSecrets: [String]
    package let readSecrets: [String]

    package init(name: String, handler: String, rotating: [String], reading: [String]) {
        self.name = name
        self.handler = handler
        rotatedSecrets = rotating
        readSecrets = reading
    }

    /// Returns the name of the function that rotates one secret. The ARN's random suffix keeps secrets with similar names
    /// apart, and the length leaves room in the role's name, which adds the region and has at most 64 characters.
    ///
    /// - Parameter details: What sets this function apart from the secret's others, if anything.
    package static func generatedName(for secret: String, arn: String, details: [String] = []) -> String {
        let digest =
            details.isEmpty
            ? "" : "-" + SHA256.hash(Array(details.joined(separator: "\n").utf8).span.bytes).hex.prefix(6)
        let stem = secret.map { $0.isLetter || $0.isNumber ? $0 : "-" }.suffix(28 - digest.count)
        return String(stem.drop { $0 == "-" }) + arn.suffix(7) + digest
    }

    package static func isGeneratedName(_ name: String, for secret: String, arn: String) -> Bool {
        name == generatedName(for: secret, arn: arn)
            || name.dropLast(6) == generatedName(for: secret, arn: arn, details: [""]).dropLast(6)
    }

    private var path: String { "/" + name.percentEncoded }
    private var followers: [LoginFollowers.Secret] { (try? LoginShape(variables: variables))?.followers?.secrets ?? [] }

    /// Returns the function that has this name already, if any.
    package func existing(using client: APIClient) async throws -> FunctionView? {
        let answer = try await client.lambda(.GET, path + "/configuration")
        return answer.status == 404 ? nil : FunctionView(try answer.successBody())
    }

    /// Creates everything, and removes it again if a step fails.
    package func create(using client: APIClient) async throws -> FunctionView {
        let generatedRole = RotationRole(function: name, client: client)
        do {
            let role =
                if let role { role } else {
                    try await generatedRole.create(rotating: rotatedSecrets, reading: readSecrets, followers: followers)
                }
            let view = FunctionView(try await client.lambda(.POST, body: requestBody(role: role)).successBody())
            do { try await addInvokePermission(using: client).successBody() } catch {
                _ = try? await client.lambda(.DELETE, path)
                throw error
            }
            return view
        } catch {
            // Ignore cleanup errors, and report the original error.
            if role == nil, (try? await client.lambda(.GET, path + "/configuration"))?.status == 404 {
                try? await generatedRole.remove()
            }
            throw error
        }
    }

    /// Like ``create(using:)``, but completes the function that an interrupted attempt has left.
    package func createOrComplete(using client: APIClient) async throws -> FunctionView {
        guard let view = try await existing(using: client) else { return try await create(using: client) }
        let generatedRole = RotationRole(function: name, client: client)
        guard BuiltInFunction.prefix + view.kind == handler, generatedRole.matches(arn: view.role),
            (try? LoginShape(variables: view.variables)) == (try? LoginShape(variables: variables))
        else {
            throw ClientFailure("another function is called '\(name)'; delete it, or choose one with --function")
        }
        _ = try await generatedRole.create(rotating: rotatedSecrets, reading: readSecrets, followers: followers)
        let permission = try await addInvokePermission(using: client)
        // A conflict means that the permission exists.
        if permission.status != 409 { try permission.successBody() }
        return view
    }

    /// Deletes the function and its generated role.
    package func remove(using client: APIClient) async throws {
        try await client.lambda(.DELETE, path).successBody()
        try await RotationRole(function: name, client: client).remove()
    }

    private func addInvokePermission(using client: APIClient) async throws -> SecretsAnswer {
        let permission =
            #"{"StatementId":"rotation","Action":"lambda:InvokeFunction","Principal":"secretsmanager.amazonaws.com"}"#
        return try await client.lambda(.POST, path + "/policy", body: permission)
    }

    private func requestBody(role: String) -> String {
        JSONWriter.text { json in
            json.member("FunctionName", name)
            json.member("Role", role)
            json.member("Runtime", runtime)
            json.member("Handler", handler)
            json.member("Timeout", timeoutSeconds)
            json.member("MemorySize", memoryMiB)
            json.object("Environment") { $0.member("Variables", variables) }
            json.object("Code") { $0.member("ZipFile", ifPresent: code) }
        }
    }
}

/// A function as the commands print it.
package struct FunctionView: Encodable {
    package let name: String
    package let arn: String
    package let kind: String
    package let role: String
    package let variables: [String: String]
    /// Names a setting that is stored without any effect.
    package let note: String?

    private enum CodingKeys: CodingKey { case name, arn, kind, role, note }

    package init(_ json: JSONValue) {
        func text(_ name: String) -> String { json[name]?.text ?? "" }
        name = text("FunctionName")
        arn = text("FunctionArn")
        role = text("Role")
        note = json["StateReason"]?.text
        variables = json["Environment"]?["Variables"]?.textMembers ?? [:]
        kind = BuiltInFunction(handler: text("Handler"))?.rawValue ?? text("Runtime")
    }
}

extension JSONValue {
    /// The members of an object that are strings.
    package var textMembers: [String: String] {
        guard case .object(let members) = self else { return [:] }
        return Dictionary(members.compactMap { member in member.value.text.map { (member.name, $0) } }) { first, _ in
            first
        }
    }
}
