internal import API
internal import Crypto
internal import JSON
internal import Keyring
internal import NIOCore
internal import Policies
internal import Secrets
internal import State
internal import TLS

/// A Parameter Store reference to a secret: `/aws/reference/secretsmanager/NAME`, optionally followed by `:LABEL` or
/// `:VERSION`.
struct SecretParameter: Sendable {
    private static let prefix = "/aws/reference/secretsmanager/"

    /// The name including the prefix, without the selector.
    let name: String
    /// A label or a version id.
    let selector: String?

    var secretID: String { String(name.dropFirst(Self.prefix.count)) }

    /// - Returns: Nil for an ordinary parameter.
    init?(_ text: String) {
        guard text.utf8.starts(with: Self.prefix.utf8), text.utf8.count > Self.prefix.utf8.count else { return nil }
        // Secret names cannot contain a colon.
        let parts = text.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
        name = String(parts[0])
        selector = parts.count > 1 ? String(parts[1]) : nil
    }

    /// The ARN against which reads are authorized. It covers all versions.
    func arn(_ call: Call) -> String { call.services.scope.parameterARN(account: call.account, name) }

    func key(_ call: Call) -> ResourceKey? { call.key(ofSecret: secretID) }

    /// Reads the value. The caller must be allowed to read both the parameter and the secret.
    func read(for action: Action, decrypts: Bool, by reader: ParameterReader) throws(APIError) -> SecretParameterOutput
    {
        try reader.require(action, on: arn(reader.call), ParameterAccessAttributes())
        guard decrypts else {
            throw .invalid("WithDecryption flag must be True for retrieving a Secret Manager secret.")
        }
        let value: DecryptedValue
        do throws(APIError) {
            value = try reader.call.value(ofSecret: secretID, versionSelector, reader.permissions)
        } catch {
            throw parameterError(error)
        }
        // Checked last, so that only a caller who may read the secret learns that it is a standby replica.
        if let region = value.stored.standbyPrimaryRegion {
            try reader.require(action, on: arn(reader.call), ParameterAccessAttributes(primaryRegion: region))
        }
        return SecretParameterOutput(self, value, reader.call)
    }

    private var versionSelector: VersionSelector {
        guard let selector else { return VersionSelector() }
        // SDKs generate version IDs as UUIDs, and none of AWS's labels looks like one.
        let isID = selector.utf8.count == 36 && selector.utf8.count { $0 == UInt8(ascii: "-") } == 4
        return isID ? VersionSelector(id: VersionID(selector)) : VersionSelector(label: StagingLabel(selector))
    }

    private func parameterError(_ error: APIError) -> APIError {
        switch error.code {
        case .accessDenied: APIError(.validation, "An error occurred while calling one AWS dependency service.")
        case .resourceNotFound, .validation:
            APIError(
                .parameterNotFound,
                "An error occurred (ParameterNotFound) when referencing Secrets Manager: Secret \(name.dropFirst()) not found. "
                    + (error.message ?? "Secrets Manager can't find the specified secret."))
        default: error
        }
    }
}

/// A secret as AWS's `Parameter`.
struct SecretParameterOutput: Sendable {
    let parameter: SecretParameter
    let value: SecretValueOutput
    private let arn: String

    init(_ parameter: SecretParameter, _ value: DecryptedValue, _ call: Call) {
        self.parameter = parameter
        self.value = SecretValueOutput(value)
        arn = call.inSignedRegion(self.value.arn)
    }

    var capacityHint: Int { 1_024 + 3 * value.capacityHint }

    func write(to json: inout JSONWriter) {
        json.beginObject()
        json.member("ARN", arn)
        json.member("LastModifiedDate", value.createdAt)
        json.member("Name", parameter.name)
        if let selector = parameter.selector { json.member("Selector", ":\(selector)") }
        json.name("SourceResult")
        json.string(sourceResult)
        json.member("Type", "SecureString")
        json.name("Value")
        writeValue(to: &json)
        json.member("Version", Int64(0))
        json.endObject()
    }

    private func writeValue(to json: inout JSONWriter) {
        switch value.kind {
        case .string: json.string(value.value)
        case .binary: json.base64(value.value)
        }
    }

    /// The `SourceResult` member: the secret again, as a string that contains JSON.
    private var sourceResult: SecretBytes {
        var json = JSONWriter(capacity: value.capacityHint)
        json.beginObject()
        json.member("ARN", arn)
        json.member("name", value.name)
        json.member("versionId", value.versionID)
        json.name(value.kind == .string ? "secretString" : "secretBinary")
        writeValue(to: &json)
        json.member("versionStages", texts: value.labels)
        json.member("createdDate", JavaDate.text(value.createdAt))
        json.endObject()
        let text = json.finish()
        defer { text.wipe() }
        return text.readableBytesView.withUnsafeBytes { SecretBytes(copying: RawSpan(_unsafeBytes: $0)) }
    }
}
