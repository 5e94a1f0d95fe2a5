package import Crypto
internal import Encodings
package import HTTPClient
package import JSON

/// A response from Secrets Manager or Parameter Store, whether from a cluster or from AWS.
package struct SecretsAnswer: Sendable {
    /// A page of secrets with 50 tags each exceeds the JSON reader's default limit.
    private static let jsonValuesMax = 100_000
    private static let secretMembers = ["SecretString", "SecretBinary", "RandomPassword"]

    package let status: Int
    /// The parsed body, or nil if it is not JSON.
    package let json: JSONValue?
    /// The region that has answered, if it did so for another one.
    package let answeringRegion: String?
    private let advice: String?

    /// - Parameter hasParameters: Whether `Value` members hold parameter values, which are secret, rather than tag
    ///   values.
    package init(_ answer: ClientResponse, hasParameters: Bool = false) {
        status = answer.status
        answeringRegion = answer.answeringRegion
        advice = answer.advice
        var limits = JSONLimits()
        limits.values = Self.jsonValuesMax
        json = try? JSONReader.read(
            answer.body.bytes, secretMembers: hasParameters ? ["Value"] : Self.secretMembers, limits: limits)
    }

    init(_ answer: ClientResponse, to operation: String, of service: String) {
        self.init(answer, hasParameters: service == ParameterEntry.service && operation.hasPrefix("GetParameter"))
    }

    /// Whether a region has answered for another one.
    package var isFailover: Bool { answeringRegion != nil }

    /// The error code, if the response is an error.
    package var code: String? { json?["__type"]?.text.map { String($0.split(separator: "#").last ?? "") } }
    package var message: String? {
        ClientResponse.message((json?["Message"] ?? json?["message"])?.text, advice: advice)
    }

    /// The service's error code and message, for display.
    package var refusal: String { (code ?? "status \(status)") + (message.map { ": \($0)" } ?? "") }

    /// - Throws: ``ClientFailure`` with the service's code and message, unless the call succeeded.
    @discardableResult
    package func successBody() throws(ClientFailure) -> JSONValue {
        guard status < 300 else { throw ClientFailure(status: status, code: code, message: message) }
        return json ?? .null
    }

    package var value: FetchedSecretValue? { json.flatMap(Self.value) }

    /// - Parameter entry: A response to GetSecretValue, or an entry of a batch.
    package static func value(in entry: JSONValue) -> FetchedSecretValue? {
        if case .secret(let text)? = entry["SecretString"] { return FetchedSecretValue(isText: true, bytes: text) }
        if case .secret(let text)? = entry["SecretBinary"] {
            return Base64.decode(text).map { FetchedSecretValue(isText: false, bytes: $0) }
        }
        return nil
    }
}

/// The value of a secret version: UTF-8 text or binary data.
package struct FetchedSecretValue: Sendable, Equatable {
    package let isText: Bool
    package let bytes: SecretBytes

    package init(isText: Bool, bytes: SecretBytes) {
        self.isText = isText
        self.bytes = bytes
    }

    package static func == (left: FetchedSecretValue, right: FetchedSecretValue) -> Bool {
        left.isText == right.isText
            && left.bytes.withUnsafeBytes { left in right.bytes.withUnsafeBytes { left.elementsEqual($0) } }
    }
}
