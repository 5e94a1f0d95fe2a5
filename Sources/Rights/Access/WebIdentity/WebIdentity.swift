internal import JSON

/// A subject authenticated by an identity provider, after the token's signature has been verified.
package struct WebIdentity: Hashable, Sendable {
    /// The provider's URL.
    package let issuer: String
    /// The provider's identifier for the subject: `<issuer without https://>:sub`.
    package let subject: String
    /// The client that the token was issued to: `<issuer>:aud`.
    package let audience: String
    /// The condition keys `<issuer>:<claim>` of trust policies.
    package let claims: Claims
    package let tags: [SessionTag]
    package let transitiveTagKeys: [String]
    package let sourceIdentity: String?
    /// ARNs of the roles that the provider allows the subject to assume; nil if only the roles' trust policies decide.
    package let allowedRoleARNs: [String]?
    /// The pod that a Kubernetes service-account token is bound to.
    package let pod: Pod?

    package struct Pod: Hashable, Sendable {
        package let name: String
        /// Differs between pods that reuse the same name.
        package let uid: String
    }

    /// - Throws: ``WebIdentityFailure/invalid`` or ``WebIdentityFailure/malformedTags`` for malformed claims, or
    ///   ``WebIdentityFailure/ambiguousClaims``.
    init(_ claims: JSONValue, issuer: String, audience: String) throws(WebIdentityFailure) {
        switch claims["sub"] {
        case .string(let text): subject = text
        case .number(let number): subject = number.text
        default: throw .invalid
        }
        self.issuer = issuer
        self.audience = audience
        self.claims = try Claims(claims, audience: audience)
        (tags, transitiveTagKeys) = try Self.parseTags(claims)
        let sourceIdentity = claims["https://aws.amazon.com/source_identity"]
        guard sourceIdentity == nil || sourceIdentity?.text != nil else { throw .invalid }
        self.sourceIdentity = sourceIdentity?.text
        allowedRoleARNs = Self.parseRoles(claims["https://aws.amazon.com/roles"])
        let pod = claims["kubernetes.io"]?["pod"]
        if let name = pod?["name"]?.text, let uid = pod?["uid"]?.text {
            self.pod = Pod(name: name, uid: uid)
        } else {
            self.pod = nil
        }
    }

    /// Rejects a role that the token's roles claim does not list, regardless of the role's trust policy.
    package func checkIsAllowed(role arn: String) throws(WebIdentityFailure) {
        guard allowedRoleARNs?.contains(arn) ?? true else { throw .roleNotListed }
    }

    // MARK: AWS-specific claims

    private static let tagsClaim = "https://aws.amazon.com/tags"

    /// Parses session tags in the nested format, where each value is a one-element list, or in the flat format for
    /// providers that cannot nest claims (IAM User Guide, "Pass session tags in AWS STS").
    private static func parseTags(_ claims: JSONValue) throws(WebIdentityFailure) -> (
        [SessionTag], transitiveKeys: [String]
    ) {
        guard case .object(let members) = claims else { throw .invalid }
        var tags: [SessionTag] = []
        var transitiveKeys: [String] = []
        let flatPrefix = tagsClaim + "/principal_tags/"
        for member in members where member.name.hasPrefix(flatPrefix) {
            guard let value = member.value.text else { throw .malformedTags }
            tags.append(SessionTag(key: String(member.name.dropFirst(flatPrefix.count)), value: value))
        }
        let nestedClaim = claims[tagsClaim]
        if let nestedClaim, nestedClaim.kind != .object { throw .malformedTags }
        switch nestedClaim?["principal_tags"] {
        case nil: break
        case .object(let members):
            for member in members {
                guard case .array(let values) = member.value, values.count == 1, let value = values[0].text else {
                    throw .malformedTags
                }
                tags.append(SessionTag(key: member.name, value: value))
            }
        default: throw .malformedTags
        }
        for keys in [claims[tagsClaim + "/transitive_tag_keys"], nestedClaim?["transitive_tag_keys"]] {
            guard let keys else { continue }
            guard let keys = keys.texts else { throw .malformedTags }
            transitiveKeys += keys
        }
        return (tags, transitiveKeys)
    }

    /// Parses the roles claim: a list, or a semicolon-separated string. Any other form allows no role.
    private static func parseRoles(_ claim: JSONValue?) -> [String]? {
        switch claim {
        case nil, .null: return nil
        case .string(let text): return text.split(separator: ";").map(trimmed)
        case .array(let values): return values.compactMap { $0.text.map { trimmed($0[...]) } }
        default: return []
        }
    }

    private static func trimmed(_ text: Substring) -> String {
        var text = text.drop(while: \.isWhitespace)
        while text.last?.isWhitespace ?? false { text.removeLast() }
        return String(text)
    }
}

extension JSONValue {
    /// The value as a list, if it is a string or a list of strings; otherwise nil.
    var texts: [String]? {
        switch self {
        case .string(let text): return [text]
        case .array(let values):
            let texts = values.compactMap(\.text)
            return texts.count == values.count ? texts : nil
        default: return nil
        }
    }
}
