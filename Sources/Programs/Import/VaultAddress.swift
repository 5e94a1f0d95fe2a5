internal import CommandLine
internal import Encodings
internal import HTTPClient

/// The base URL of Vault's API: `https://HOST[:PORT][/PATH]`.
struct VaultAddress: Equatable {
    let endpoint: APIEndpoint
    /// The percent-encoded path before `/v1`: empty, or beginning with a slash.
    let path: String

    var url: String { endpoint.url + path }

    static func parse(_ text: String) throws(InvalidValue) -> VaultAddress {
        let text = text.trimmed
        let end = text.dropFirst("https://".count).firstIndex(of: "/") ?? text.endIndex
        guard text.isVisibleASCII, !text.contains(where: { $0 == "?" || $0 == "#" }),
            let endpoint = try? APIEndpoint.parse(String(text[..<end]))
        else { throw InvalidValue("is not an address like https://vault.example.org:8200") }
        return VaultAddress(endpoint: endpoint, path: text[end...].split(separator: "/").map { "/\($0)" }.joined())
    }

    /// Returns the API address that a redirect points to; nil if it points to an API path other than `resource`, which
    /// would be a different secret.
    ///
    /// - Parameter resource: The requested path, starting at `/v1`.
    /// - Throws: ``ClientFailure`` for a location to which the token must not be sent.
    func redirected(to location: String, for resource: String) throws(ClientFailure) -> VaultAddress? {
        var text = String(location.prefix { $0 != "?" && $0 != "#" })
        if text.hasPrefix("/") { text = (text.hasPrefix("//") ? "https:" : endpoint.url) + text }
        guard let redirectAddress = try? Self.parse(text) else {
            throw ClientFailure(
                "\(url) redirects to '\(text.prefix(200))', and the token goes only to https:// addresses; check Vault's api_addr, "
                    + "or give the address of the active node")
        }
        // Compare decoded segments, since Vault percent-encodes fewer characters than this client.
        let redirectSegments = redirectAddress.path.split(separator: "/")
        let requestedSegments = resource.split(separator: "/")
        guard
            redirectSegments.suffix(requestedSegments.count).map(\.percentDecoded)
                == requestedSegments.map(\.percentDecoded)
        else { return nil }
        let newAddress = VaultAddress(
            endpoint: redirectAddress.endpoint,
            path: redirectSegments.dropLast(requestedSegments.count).map { "/\($0)" }.joined())
        // Vault responds to a path with consecutive slashes by redirecting to the same server.
        return newAddress == self && resource.contains("//") ? nil : newAddress
    }
}
