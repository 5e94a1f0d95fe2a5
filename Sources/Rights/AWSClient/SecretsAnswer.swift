package import Crypto
internal import Encodings
package import JSON

/// What Secrets Manager or Parameter Store answers: that of a cluster, or AWS's.
package struct SecretsAnswer: Sendable {
    /// A page of secrets, each with 50 tags, has more than the reader takes by itself.
    private static let valuesMax = 100_000
    private static let secretMembers = ["SecretString", "SecretBinary", "RandomPassword"]

    package let status: Int
    /// Nil for what is no JSON.
    package let members: JSONValue?

    /// - Parameter hasParameters: Whether a member `Value` is that of a parameter, and not of a tag.
    package init(_ answer: ClusterAnswer, hasParameters: Bool = false) {
        status = answer.status
        var limits = JSONLimits()
        limits.values = Self.valuesMax
        members = try? JSONReader.read(answer.body.bytes, secretMembers: hasParameters ? ["Value"] : Self.secretMembers, limits: limits)
    }

    /// Of an error.
    package var code: String? { members?["__type"]?.text.map { String($0.split(separator: "#").last ?? "") } }
    package var message: String? { (members?["Message"] ?? members?["message"])?.text }

    /// Why a call was refused, in the service's own words.
    package var refusal: String { (code ?? "status \(status)") + (message.map { ": \($0)" } ?? "") }

    /// Whether the service wants fewer requests.
    package var isThrottled: Bool { status == 429 || code == "ThrottlingException" }

    package var value: SecretValue? {
        if case .secret(let text)? = members?["SecretString"] { return SecretValue(isText: true, bytes: text) }
        if case .secret(let text)? = members?["SecretBinary"] { return Base64.decode(text).map { SecretValue(isText: false, bytes: $0) } }
        return nil
    }
}

/// The value of a version: a text in UTF-8, or bytes.
package struct SecretValue: Sendable, Equatable {
    package let isText: Bool
    package let bytes: SecretBytes

    package init(isText: Bool, bytes: SecretBytes) {
        self.isText = isText
        self.bytes = bytes
    }

    package static func == (left: SecretValue, right: SecretValue) -> Bool {
        left.isText == right.isText && left.bytes.withUnsafeBytes { left in right.bytes.withUnsafeBytes { left.elementsEqual($0) } }
    }
}
