/// An OpenID Connect issuer as it appears in ARNs and condition keys: its URL without `https://`.
///
/// A trailing slash does not change the issuer. AWS keeps the slash and release 0.8.0 dropped it, so policies contain
/// both spellings.
package struct Issuer: Sendable {
    /// The normalized name, equal for all spellings: the lower-case host, the port unless it is 443, and the path
    /// without a trailing slash.
    package let name: String
    package let hasTrailingSlash: Bool
    package let hasPort: Bool

    private static let scheme = "https://"
    private static let arnResource = ":oidc-provider/"
    /// AWS supports Google without a registered provider, so policies name it by its host.
    static let google = "accounts.google.com"

    /// Fails unless the URL has the form `https://host:port/path`, where port and path are optional.
    package init?(url: String) {
        guard url.utf8.map(PolicyASCII.lowerCased).starts(with: Self.scheme.utf8) else { return nil }
        self.init(parsing: url.dropFirst(Self.scheme.count))
    }

    /// - Parameter provider: A provider's ARN, or just the issuer's name.
    package init?(provider: String) { self.init(parsing: Self.split(provider).name) }

    private init?(parsing text: Substring) {
        let authority = text.prefix { $0 != "/" }
        let path = text[authority.endIndex...]
        let host = authority.prefix { $0 != ":" }
        let port = authority[host.endIndex...]
        guard !host.isEmpty, host.utf8.allSatisfy({ PolicyASCII.isLetterOrDigit($0) || "-.".utf8.contains($0) }),
            port.isEmpty || UInt16(port.dropFirst()).map({ $0 > 0 && ":\($0)" == port }) == true,
            path.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F && !"?#".utf8.contains($0) })
        else { return nil }
        hasTrailingSlash = path.hasSuffix("/")
        hasPort = !port.isEmpty && port != ":443"
        name = "\(host.lowercased())\(hasPort ? port : "")\(path.dropLast(hasTrailingSlash ? 1 : 0))"
    }

    /// The name, with a trailing slash if the URL had one.
    package var nameAsWritten: String { hasTrailingSlash ? name + "/" : name }

    // MARK: Providers

    /// - Returns: In `head`, the part of an ARN before the issuer's name; empty if the text is not a provider ARN.
    private static func split(_ provider: String) -> (head: Substring, name: Substring) {
        let head = provider.prefix { $0 != "/" }
        guard head.hasPrefix("arn:"), "\(head)/".hasSuffix(arnResource) else { return ("", provider[...]) }
        return (provider.prefix(head.count + 1), provider.dropFirst(head.count + 1))
    }

    /// Whether a `Federated` principal refers to the provider with that ARN.
    static func isProvider(_ arn: String, namedBy principal: String) -> Bool {
        if principal.isSame(as: arn) { return true }
        let head = split(principal).head
        guard head.isEmpty || head == split(arn).head, let issuer = Issuer(provider: principal) else { return false }
        return issuer.name == Issuer(provider: arn)?.name
    }

    /// All values of `aws:FederatedProvider` that refer to the provider with that ARN.
    static func spellings(ofProvider arn: String) -> [String] {
        guard let name = Issuer(provider: arn)?.name else { return [arn] }
        let head = split(arn).head
        return [arn, "\(head)\(name)", "\(head)\(name)/"] + (name == google ? [name] : [])
    }

    // MARK: Condition keys

    /// Prefixes of condition keys that services supply. An issuer may have such a host name, but its claims must not be
    /// able to spoof those keys.
    private static let servicePrefixes: Set<String> = [
        "aws:", "cloudtrail:", "ec2:", "iam:", "kms:", "lambda:", "organizations:", "s3:", "saml:", "secretsmanager:",
        "signin:", "ssm:", "sts:",
    ]
    /// Claims that are exempt from `servicePrefixes`: no service here has keys with these names, and stored policies
    /// may rely on them for any issuer.
    private static let basicClaims: Set<String> = ["sub", "aud", "amr"]

    /// Returns the claim of this issuer's tokens that a condition key refers to: `ref` for `gitlab.com:ref`.
    ///
    /// - Returns: The claim's name in lower case, or nil if the key belongs to a service or another issuer.
    package func claim(referencedBy key: ConditionKey) -> String? {
        guard case .other(let key) = key else { return nil }
        let name = name.lowercased()
        let authority = name.prefix { $0 != "/" }
        let names = hasPort ? [name] : ["\(authority):443\(name[authority.endIndex...])", name]
        guard let prefix = names.flatMap({ ["\($0):", "\($0)/:"] }).first(where: { key.utf8.starts(with: $0.utf8) })
        else { return nil }
        let claim = String(decoding: key.utf8.dropFirst(prefix.utf8.count), as: UTF8.self)
        if Self.servicePrefixes.contains(prefix), !Self.basicClaims.contains(claim) { return nil }
        // `host:8443:sub` belongs to the issuer on that port.
        let port = claim.utf8.prefix(while: PolicyASCII.isDigit)
        let isForOtherPort =
            !hasPort && prefix == "\(authority):" && !port.isEmpty && claim.utf8.contains(UInt8(ascii: ":"))
        return isForOtherPort && ":/".utf8.contains(claim.utf8[port.endIndex]) ? nil : claim
    }
}
