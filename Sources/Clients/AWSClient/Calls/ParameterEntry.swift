internal import Crypto
package import JSON

/// One version of a parameter, as returned by the calls that read values.
package struct ParameterEntry: Sendable {
    /// Parameter Store's `X-Amz-Target` prefix.
    package static let service = "AmazonSSM"

    package let name: String
    package let type: String
    package let version: Int
    package let value: FetchedSecretValue

    package init?(_ entry: JSONValue) {
        guard let name = entry["Name"]?.text, let type = entry["Type"]?.text,
            let version = entry["Version"]?.integer(in: 1...Int.max),
            case .secret(let text)? = entry["Value"]
        else { return nil }
        self.name = name
        self.type = type
        self.version = version
        value = FetchedSecretValue(isText: true, bytes: text)
    }
}
