package import API
package import JSON
internal import Keyring
package import NIOCore
package import Policies
package import State

/// GetSecretValue (behaviour 3.2): the hot path.
package enum GetSecretValue: ReadOperation {
    package typealias Output = ByteBuffer

    package static let name = "GetSecretValue"

    package struct Input: InputStructure {
        let secretID: String
        let selector: VersionSelector

        package init(reading members: inout Members) {
            secretID = members.required("SecretId", Shapes.secretID)
            selector = VersionSelector(
                id: members.optional("VersionId", Shapes.versionID).map { VersionID($0) },
                label: members.optional("VersionStage", Shapes.versionStage).map { StagingLabel($0) })
        }

        init(secretID: String, _ selector: VersionSelector) { (self.secretID, self.selector) = (secretID, selector) }
    }

    package static func resource(of input: Input, _ call: Call) throws(APIError) -> Resource {
        .secret(try call.target(input.secretID), id: input.secretID)
    }

    package static func condition(_ key: ConditionKey, of input: Input) -> ContextValue? { input.selector.condition(key) }

    package static func key(of input: Input, _ call: Call) -> ResourceKey? { call.secret.address?.key.resource }

    package static func read(_ input: Input, _ call: Call, _ rights: CallerRights) throws(APIError) -> ByteBuffer {
        let stored = try call.allowedValue(of: call.secret, id: input.secretID, input.selector, rights)
        var json = JSONWriter(capacity: stored.answerByteCountHint)
        json.beginObject()
        stored.writeHead(to: &json)
        try call.write(stored, to: &json)
        stored.writeTail(to: &json)
        json.endObject()
        return json.finish()
    }
}

extension VersionSelector {
    /// A call has one stage, so that conditions for one value and for several can ask for it.
    func condition(_ key: ConditionKey) -> ContextValue? {
        switch key {
        case .known(.versionID): id.map { .text($0.rawValue) }
        case .known(.versionStage): label.map { .text($0.rawValue) }
        default: nil
        }
    }
}

extension Action {
    static let getSecretValue = Action("secretsmanager:GetSecretValue")
}

/// A value with its version, as GetSecretValue answers: an entry of BatchGetSecretValue's answer.
package struct SecretValueOutput: OutputStructure {
    private let value: OpenValue

    package init(_ value: OpenValue) { self.value = value }

    package func write(to json: inout JSONWriter) {
        value.stored.writeHead(to: &json)
        switch value.stored.kind {
        case .string: json.string(value.bytes)
        case .binary: json.base64(value.bytes)
        }
        value.stored.writeTail(to: &json)
    }

    package var capacityHint: Int { value.stored.answerByteCountHint }
}

extension StoredValue {
    /// What stands before the value.
    fileprivate func writeHead(to json: inout JSONWriter) {
        json.member("ARN", arn.description)
        json.member("Name", arn.name.rawValue)
        json.member("VersionId", versionID.rawValue)
        json.name(kind == .string ? "SecretString" as StaticString : "SecretBinary")
    }

    /// What stands behind the value. The date is that of the version, not of the secret.
    fileprivate func writeTail(to json: inout JSONWriter) {
        if !labels.isEmpty { json.member("VersionStages", texts: labels) }
        json.member("CreatedDate", createdAt)
    }

    /// Room for the value as base64, and for a text in which one character in three needs an escape; more makes the buffer grow once.
    fileprivate var answerByteCountHint: Int { 288 + 2 * arn.name.rawValue.utf8.count + value.ciphertext.count / 3 * 4 }
}
