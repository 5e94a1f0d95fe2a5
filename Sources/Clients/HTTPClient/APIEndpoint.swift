package import CommandLine
package import Encodings

/// The HTTPS address of a cluster's API.
package struct APIEndpoint: Equatable, Sendable {
    private static let scheme = "https://"
    private static let defaultPort: UInt16 = 443

    package let address: NodeAddress

    /// Parses `https://HOST` or `https://HOST:PORT`, with an IPv6 address in brackets.
    package static func parse(_ text: String) throws(InvalidValue) -> APIEndpoint {
        var text = text.trimmed
        guard text.lowercased().hasPrefix(scheme) else {
            throw InvalidValue("does not begin with https://, and the cluster answers nothing else")
        }
        text.removeFirst(scheme.count)
        if text.hasSuffix("/") { text.removeLast() }
        guard let address = NodeAddress(text) ?? NodeAddress("\(text):\(defaultPort)") else {
            throw InvalidValue("is not an address like https://conclave.example.org:8443")
        }
        return APIEndpoint(address: address)
    }

    /// The `Host` header as SDKs write it, without the default port.
    package var hostHeader: String {
        let text = address.description
        return address.port == Self.defaultPort ? String(text.dropLast(":\(Self.defaultPort)".count)) : text
    }

    package var url: String { Self.scheme + hostHeader }
}
