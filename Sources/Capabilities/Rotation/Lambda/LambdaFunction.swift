internal import API
internal import ByteCodec
internal import FoundationEssentials
package import JSON
package import Policies
internal import Secrets
package import State

/// A registered function.
package struct LambdaFunction: Sendable {
    /// The part of the function's row that is stored as JSON. A later release may add optional members.
    struct Content: Codable, Sendable {
        var name: String
        var role = ""
        var runtime = ""
        var handler = ""
        var description = ""
        var timeoutSeconds: Int64 = 3
        var memoryMegabytes: Int64 = 128
        var architecture = "x86_64"
        /// The plaintext variables. Empty if the variables are encrypted under ``environmentKey``.
        var environment: [String: String] = [:]
        var environmentKey: EnvironmentKey?
        /// Set only in a standby's copy whose variables are missing, because this KMS key is not usable.
        var missingKeyName: String?
        /// The region that this function was copied from; nil if it was created here.
        var sourceRegion: String?
        var inertSettings: InertSettings?
        var tags: [String: String] = [:]
        var permissions: [FunctionPermission] = []
        var codeByteCount: Int64 = 0
        /// SHA-256 of the zip file, in base64.
        var codeHash = ""
        /// Time of the last change, in milliseconds since 1970.
        var changedAt: Int64 = 0
    }

    var arn: FunctionARN
    var revision = VersionID.random()
    var code: CodeID?
    var content: Content
    /// The variables as a response shows them, decrypted if the function has an ``EnvironmentKey``. Never stored.
    var decryptedEnvironment: Result<[String: String], APIError>?

    /// Creates a new function with default settings.
    init(_ arn: FunctionARN) {
        self.arn = arn
        content = Content(name: arn.key.name)
    }

    init(_ stored: StoredFunction, of account: AccountID, in scope: ARNScope) throws {
        content = try JSONDecoder().decode(Content.self, from: Data(stored.content))
        arn = FunctionARN(FunctionKey(account: account, name: content.name), in: scope)
        revision = stored.revision
        code = stored.code
    }

    var stored: StoredFunction {
        // Encoding cannot fail, since the content holds only integers and strings.
        StoredFunction(
            revision: revision, code: code, content: (try? JSONEncoder().encode(content)).map { [UInt8]($0) } ?? [])
    }

    /// Returns the function's value for a policy condition key. Only resource tags are supported.
    package func condition(_ key: ConditionKey) -> ContextValue? {
        guard case .resourceTag(let name) = key else { return nil }
        return content.tags.value(ofTag: name)
    }
}

/// Writes Lambda's `FunctionConfiguration`. A function is ready as soon as the call that changes it returns, so its
/// state is never `Pending`.
extension LambdaFunction: OutputStructure {
    package func write(to json: inout JSONWriter) {
        json.member("FunctionName", content.name)
        json.member("FunctionArn", arn.qualified)
        json.member("Runtime", content.runtime)
        json.member("Role", content.role)
        json.member("Handler", content.handler)
        json.member("CodeSize", content.codeByteCount)
        json.member("CodeSha256", content.codeHash)
        json.member("Description", content.description)
        json.member("Timeout", content.timeoutSeconds)
        json.member("MemorySize", content.memoryMegabytes)
        let lastModified = Date(timeIntervalSince1970: Double(content.changedAt) / 1_000)
        json.member(
            "LastModified",
            String(Date.ISO8601FormatStyle(includingFractionalSeconds: true).format(lastModified).dropLast()) + "+0000")
        json.member("Version", FunctionARN.latest)
        json.member("RevisionId", revision.rawValue)
        json.member("State", "Active")
        json.member("LastUpdateStatus", "Successful")
        json.member("PackageType", "Zip")
        json.array("Architectures", [content.architecture]) { $0.string($1) }
        (content.inertSettings ?? .placeholder).write(ofFunction: content.name, to: &json)
        if let key = content.environmentKey { json.member("KMSKeyArn", key.arn) }
        switch decryptedEnvironment ?? .success(content.environment) {
        case .success(let variables):
            if !variables.isEmpty { json.object("Environment") { $0.member("Variables", variables) } }
        case .failure(let error):
            json.object("Environment") {
                $0.member("Error", ["ErrorCode": error.code.jsonForm.type, "Message": error.message ?? ""])
            }
        }
    }
}

extension FunctionQueries {
    /// Returns a function's ARN and its resource policy, from a decrypted row of ``TableDescription/functions``.
    ///
    /// - Returns: Nil if it has no policy. The policy's bytes are only for comparing.
    package func policy(inRow row: [UInt8], of account: AccountID) throws -> (arn: String, policy: [UInt8])? {
        let stored = try store.decode(store.tables[.functions]) { try StoredFunction(decoding: row.span.bytes) }
        let function = try LambdaFunction(stored, of: account, in: store.scope)
        guard !function.content.permissions.isEmpty else { return nil }
        let encoder = JSONEncoder()
        encoder.outputFormatting = .sortedKeys
        return (function.arn.qualified, [UInt8](try encoder.encode(function.content.permissions)))
    }

    package func function(_ arn: FunctionARN) throws -> LambdaFunction? {
        guard arn.qualifier ?? FunctionARN.latest == FunctionARN.latest else { return nil }
        return try function(arn.key).map { try LambdaFunction($0, of: arn.key.account, in: store.scope) }
    }
}
