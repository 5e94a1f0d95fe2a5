internal import API
internal import Crypto
internal import JSON
internal import State

/// AWS's `Parameter`: one version with its value.
struct ParameterOutput: Sendable {
    let name: String
    let arn: String
    let selector: String?
    let version: ParameterVersion
    let value: SecretBytes

    var capacityHint: Int { 256 + 2 * arn.utf8.count + value.count }

    func write(to json: inout JSONWriter) {
        json.beginObject()
        json.member("ARN", arn)
        json.member("DataType", version.settings.dataType.name)
        json.member("LastModifiedDate", version.createdAt)
        json.member("Name", name)
        if let selector { json.member("Selector", ":" + selector) }
        json.member("Type", version.settings.type.name)
        json.member("Value", secretText: value)
        json.member("Version", version.number)
        json.endObject()
    }
}

extension JSONWriter {
    /// Writes the members that AWS's `ParameterMetadata` and `ParameterHistory` share.
    mutating func metadataMembers(describing version: ParameterVersion, of name: ParameterName) {
        member("AllowedPattern", ifPresent: version.settings.allowedPattern)
        member("DataType", version.settings.dataType.name)
        member("Description", ifPresent: version.description?.isEmpty == false ? version.description : nil)
        member("KeyId", ifPresent: version.settings.keyID)
        member("LastModifiedDate", version.createdAt)
        member("LastModifiedUser", version.author)
        member("Name", name.displayName)
        array("Policies", version.policies) { json, policy in
            json.object {
                $0.member("PolicyStatus", policy.isFinished ? "Finished" : "Pending")
                $0.member("PolicyText", policy.text)
                $0.member("PolicyType", policy.rule.typeName)
            }
        }
        member("Tier", version.settings.tier.name)
        member("Type", version.settings.type.name)
        member("Version", version.number)
    }

    /// Writes a string array, even if it is empty.
    mutating func list(_ name: StaticString, _ texts: [String]) { array(name, texts) { $0.string($1) } }
}
