internal import HTTPClient
package import JSON

/// A provider's discovery document (OpenID Connect Discovery 1.0, section 3). Its URLs have not been checked against
/// the allowlist.
package struct DiscoveryDocument: Sendable {
    static let byteCountMax = 64 << 10

    package let members: JSONValue
    package let keysURL: String
    let text: String

    /// - Throws: If the document is malformed or names a different issuer (section 4.3).
    init(_ text: String, of rule: ProviderRule) throws(ProviderFailure) {
        func failure(_ problem: String) -> ProviderFailure {
            ProviderFailure(.badAnswer, "\(rule.discoveryURL) \(problem)")
        }
        guard text.utf8.count <= Self.byteCountMax else {
            throw failure("answers with more than \(Self.byteCountMax >> 10) KiB")
        }
        guard let members = try? JSONReader.read(text.utf8.span.bytes), let issuer = members["issuer"]?.text else {
            throw failure("is no JSON object with an 'issuer'; check the issuer's URL")
        }
        guard ProviderRule.canonicalName(of: issuer) == ProviderRule.canonicalName(of: rule.issuer) else {
            throw failure("names another issuer, '\(issuer.prefix(255))'; give the URL that the provider's tokens have")
        }
        guard let keysURL = members["jwks_uri"]?.text else { throw failure("has no 'jwks_uri'") }
        self.members = members
        self.keysURL = keysURL
        self.text = text
    }

    package var authorizationEndpoint: String? { url("authorization_endpoint") }
    package var tokenEndpoint: String? { url("token_endpoint") }
    package var userinfoEndpoint: String? { url("userinfo_endpoint") }

    /// Returns the strings of an array member, or nil if the document has no such array.
    package func stringArray(_ name: String) -> [String]? {
        if case .array(let values)? = members[name] { values.compactMap(\.text) } else { nil }
    }

    /// Returns the member if it is an HTTPS URL, and otherwise nil.
    private func url(_ name: String) -> String? { members[name]?.text.flatMap { HTTPSURL($0) == nil ? nil : $0 } }
}
