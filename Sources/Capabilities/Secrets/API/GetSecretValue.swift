package import API
internal import Access
package import Crypto
package import JSON
package import Keyring
package import NIOCore
package import Policies
package import State

/// GetSecretValue (behaviour 3.2): the hot path.
package enum GetSecretValue: ReadOperation, SecretIDOperation {
    package typealias Output = ByteBuffer

    package static let name = "GetSecretValue"

    package struct Input: SecretInput {
        package let secretID: String
        let selector: VersionSelector
        /// Conclave's own member, which asks for `CanBatch` in the response.
        let checksBatch: Bool
        /// Conclave's own members, which ask for `RotatingLogin` in the response.
        let checksLogin: Bool
        let passwordDigest: String?

        package init(reading members: inout Members) {
            secretID = members.required("SecretId", Shapes.secretID)
            selector = VersionSelector(
                id: members.optional("VersionId", Shapes.versionID).map { VersionID($0) },
                label: members.optional("VersionStage", Shapes.versionStage).map { StagingLabel($0) })
            checksBatch = members.flag("CheckBatch")
            checksLogin = members.flag("CheckLogin")
            var digest = StringShape(64...64)
            digest.isSensitive = true
            passwordDigest = members.optional("PasswordDigest", digest)
        }
    }

    package static func condition(_ key: ConditionKey, of input: Input) -> ContextValue? {
        input.selector.condition(key)
    }

    package static func resourceKey(of input: Input, _ call: Call) -> ResourceKey? { call.secret.address?.key.resource }

    package static func read(_ input: Input, _ call: Call, _ permissions: CallerPermissions) throws(APIError)
        -> ByteBuffer
    {
        let canBatch = input.checksBatch && call.canBatchSecrets(permissions)
        if input.checksLogin {
            let value = try call.value(ofSecret: input.secretID, input.selector, permissions)
            var output = try SecretValueOutput(describing: value, passwordDigest: input.passwordDigest, call)
            output.canBatch = canBatch
            return output.encoded
        }
        return try call.readValue(call.secret, id: input.secretID, input.selector, permissions) {
            stored, value, material in
            let name = stored.arn.name.rawValue
            let context = stored.context
            var json = JSONWriter(
                capacity: answerByteCountHint(name: name, valueByteCount: value.plaintextByteCountMax))
            json.beginObject()
            json.beginValue(arn: context.arn, name: name, versionID: context.versionID, stored.kind)
            try call.store.secrets.valueCipher.write(value, for: context, under: material, to: &json)
            json.endValue(labels: stored.labels, createdAt: stored.createdAt)
            if canBatch { json.member("CanBatch", true) }
            json.endObject()
            return json.finish()
        }
    }
}

extension Call {
    /// Whether the caller may call BatchGetSecretValue. Responses report it, so that a client need not find out by a
    /// refusal. Unlike an ``AccessCheck``, this attributes the call to no approved request.
    package func canBatchSecrets(_ permissions: CallerPermissions) -> Bool {
        let attributes = RequestAttributes(call: self, permissions: permissions, resource: nil) { _ in nil }
        let request = AccessRequest(
            caller: permissions.caller, action: Action("secretsmanager:BatchGetSecretValue"),
            resource: .any(in: principal.account))
        let decision = permissions.policies.decide(request) { attributes.value($0) }
        guard let failover else { return decision.isAllowed }
        return failover.restrict(decision) { variant in
            permissions.policies.decide(request) { attributes.value($0, in: variant) }
        }.isAllowed
    }
}

extension VersionSelector {
    /// Returns the selector's value for a condition key. The stage is a single value, so that both single-valued and
    /// set operators can test it.
    func condition(_ key: ConditionKey) -> ContextValue? {
        switch key {
        case .known(.versionID): id.map { .text($0.rawValue) }
        case .known(.versionStage): label.map { .text($0.rawValue) }
        default: nil
        }
    }

    /// ``condition(_:)`` as a closure. For the usual, empty selector it captures nothing, and so is not allocated.
    var conditions: ConditionValues {
        if id == nil, label == nil { return { _ in nil } }
        return { condition($0) }
    }
}

extension Action {
    package static let getSecretValue = Action("secretsmanager:GetSecretValue")
}

/// A value and its version, in the shape of GetSecretValue's response. Used for the entries of BatchGetSecretValue's
/// response.
package struct SecretValueOutput: OutputStructure {
    package let arn: String
    package let name: String
    package let versionID: String
    package let kind: ValueKind
    package let value: SecretBytes
    /// Sorted. Empty for an unlabelled version, whose VersionStages member is omitted.
    package let labels: [StagingLabel]
    /// When the version was created, not the secret.
    package let createdAt: Timestamp
    var login: ClosureOutput?
    var canBatch = false

    package func write(to json: inout JSONWriter) {
        json.beginValue(arn: arn, name: name, versionID: versionID, kind)
        switch kind {
        case .string: json.string(value)
        case .binary: json.base64(value)
        }
        json.endValue(labels: labels, createdAt: createdAt)
        if let login { json.object("RotatingLogin", login.write) }
        if canBatch { json.member("CanBatch", true) }
    }

    package var capacityHint: Int { answerByteCountHint(name: name, valueByteCount: value.count) }
}

extension SecretValueOutput {
    package init(_ value: DecryptedValue) {
        let stored = value.stored
        self.init(
            arn: stored.arn.description, name: stored.arn.name.rawValue, versionID: stored.versionID.rawValue,
            kind: stored.kind, value: value.bytes,
            labels: stored.labels, createdAt: stored.createdAt)
    }
}

/// Estimates the response size: enough for the value in base64, or for text in which one character in three needs an
/// escape. Anything larger makes the buffer grow once.
private func answerByteCountHint(name: String, valueByteCount: Int) -> Int {
    328 + 2 * name.utf8.count + valueByteCount / 3 * 4
}

extension JSONWriter {
    /// Writes the members that precede the value, and the name of the value's member.
    fileprivate mutating func beginValue(arn: String, name: String, versionID: String, _ kind: ValueKind) {
        member("ARN", arn)
        member("Name", name)
        member("VersionId", versionID)
        self.name(kind == .string ? "SecretString" as StaticString : "SecretBinary")
    }

    fileprivate mutating func endValue(labels: [StagingLabel], createdAt: Timestamp) {
        if !labels.isEmpty { member("VersionStages", texts: labels) }
        member("CreatedDate", createdAt)
    }
}
