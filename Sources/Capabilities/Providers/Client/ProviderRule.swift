internal import Encodings
internal import HTTPClient
internal import Policies

/// What the operator allows for one issuer: which addresses nodes may connect to for it, and how.
///
/// Prevents server-side request forgery: an account administrator can register any issuer, and a discovery document can
/// list any URL, but only the operator can change this allowlist.
struct ProviderRule: Codable, Equatable, Sendable {
    /// Maximum number of allowed issuers in a region.
    static let countMax = 100
    static let refreshSecondsDefault: Int64 = 300
    static let hostCountMax = 16
    static let issuerByteCountMax = 255
    /// Maximum size of a URL, host or file path.
    static let textByteCountMax = 1_024
    static let caByteCountMax = 256 << 10

    /// The provider's URL.
    var issuer: String
    /// Allowed `HOST:PORT` addresses, in addition to those of ``issuer`` and ``keysURL``.
    var hosts: [String] = []
    /// The CA certificates in PEM format; nil uses the system's CAs. The property's name is also its JSON key.
    var authorities: String?
    /// The path of a bearer token file on every node. The token is sent only with requests for this issuer's discovery
    /// document and keys.
    var tokenFile: String?
    /// The URL of the key set. If it is set, discovery is skipped.
    var keysURL: String?
    var refreshSeconds = refreshSecondsDefault
    /// Whether the rule was created for sign-in, not by the operator. Such a rule is removed when sign-in no longer
    /// uses the issuer. The property's name is also its JSON key.
    var isImplied = false
    /// The names of the files of `conclave apply` that declare the rule.
    var managedBy: [String]?

    /// The canonical name of an issuer, which is the same for all its spellings; nil if the issuer is invalid or too
    /// long.
    static func canonicalName(of issuer: String) -> String? {
        issuer.utf8.count <= issuerByteCountMax ? Issuer(url: issuer)?.name : nil
    }

    /// Parses `HOST` or `HOST:PORT`.
    static func parseAddress(_ text: String) -> NodeAddress? {
        NodeAddress(text.lowercased()) ?? NodeAddress("\(text.lowercased()):443")
    }

    var discoveryURL: String { "\(issuer.dropLast(issuer.hasSuffix("/") ? 1 : 0))/.well-known/openid-configuration" }

    /// Where the fetch of the keys begins, and so where the token of ``tokenFile`` goes.
    var keysAddress: NodeAddress? { HTTPSURL(keysURL ?? issuer)?.endpoint.address }

    /// All addresses that nodes may connect to, without duplicates.
    var addresses: [NodeAddress] {
        let issuerAddresses = [issuer, keysURL].compactMap { $0.flatMap { HTTPSURL($0) }?.endpoint.address.description }
        var seen: Set<NodeAddress> = []
        return (issuerAddresses + hosts).compactMap(Self.parseAddress).filter { seen.insert($0).inserted }
    }

    /// Returns the URL if nodes may call it. Hosts are compared as text: names are not resolved, and a name does not
    /// cover its subdomains.
    func requireAllowed(_ text: String) throws(ProviderFailure) -> HTTPSURL {
        guard text.utf8.count <= Self.textByteCountMax, let url = HTTPSURL(text),
            let address = Self.parseAddress(url.endpoint.address.description)
        else {
            throw ProviderFailure(
                .notAllowed, "\(issuer) names '\(text.prefix(200))', which is not a URL like https://HOST:PORT/PATH")
        }
        guard addresses.contains(address) else {
            // The option replaces the whole list.
            let options = (["\(address)"] + hosts).map { "--allow-host \($0)" }.joined(separator: " ")
            throw ProviderFailure(
                .notAllowed, "\(issuer) names the host \(address), which is not allowed; add \(options)")
        }
        return url
    }

    /// - Parameter allowsShortIntervals: Allows refresh intervals below one minute, for testing.
    /// - Returns: What is wrong with the rule, in terms of the command-line flags; nil if the rule is valid.
    func validationError(allowsShortIntervals: Bool) -> String? {
        guard Self.canonicalName(of: issuer) != nil, issuer.hasPrefix("https://"), HTTPSURL(issuer) != nil else {
            return "the issuer must be a URL of at most 255 characters without a query, like https://gitlab.example.org"
        }
        if let host = hosts.first(where: { Self.parseAddress($0) == nil }) {
            return
                "--allow-host takes HOST or HOST:PORT, without https:// and without wildcards, not '\(host.prefix(100))'"
        }
        if hosts.count > Self.hostCountMax {
            return "an issuer can have at most \(Self.hostCountMax) hosts of --allow-host"
        }
        if let keysURL, keysURL.utf8.count > Self.textByteCountMax || HTTPSURL(keysURL) == nil {
            return "--keys-url must be a URL like https://kubernetes.default.svc/openid/v1/jwks"
        }
        if let tokenFile, !tokenFile.hasPrefix("/") || tokenFile.utf8.count > Self.textByteCountMax {
            return "--token-file must be an absolute path, which every node reads"
        }
        if authorities?.utf8.count ?? 0 > Self.caByteCountMax {
            return "--ca-file has more than 256 KiB; give the provider's CA alone"
        }
        return ((allowsShortIntervals ? 1 : 60)...86_400).contains(refreshSeconds)
            ? nil : "--every must be between 1m and 24h"
    }
}
