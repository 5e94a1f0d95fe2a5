internal import CommandLine
package import Crypto
internal import FoundationEssentials
package import HTTPClient

/// The request headers of the Standard Webhooks specification.
package enum StandardWebhook {
    /// Precedes the Base64 of a signing key.
    package static let keyPrefix = "whsec_"

    /// Returns the headers of a signed POST with a JSON body.
    ///
    /// - Parameter id: The same for every attempt to deliver a message.
    /// - Parameter time: The attempt's time, in seconds since 1970.
    package static func headers(to endpoint: APIEndpoint, id: String, time: Int64, body: String, key: HMACKey)
        -> [(name: String, value: String)]
    {
        let signedContent = SecretBytes(utf8: "\(id).\(time).\(body)")
        return [
            ("host", endpoint.hostHeader), ("content-type", "application/json"),
            ("user-agent", "conclave/\(Release.version)"),
            ("webhook-id", id), ("webhook-timestamp", "\(time)"),
            ("webhook-signature", "v1," + Data(key.authenticate(signedContent.bytes).bytes).base64EncodedString()),
        ]
    }
}
