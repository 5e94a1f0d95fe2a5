internal import CommandLine
internal import Encodings
internal import Glibc

/// The allowlist of hosts that URL functions may call. Does no DNS lookups or other I/O.
package struct AllowedHosts: Sendable {
    struct Entry: Sendable {
        let host: String
        /// Nil matches any port.
        let port: UInt16?
        /// Whether the entry is a wildcard that matches the subdomains of `host`.
        let isWildcard: Bool

        static func parse(_ text: String) throws(InvalidValue) -> Entry {
            let isWildcard = text.hasPrefix("*.")
            let rest = text.dropFirst(isWildcard ? 2 : 0).lowercased()
            if let address = NodeAddress(rest) {
                return Entry(host: address.host, port: address.port, isWildcard: isWildcard)
            }
            guard let address = NodeAddress(rest + ":443") else {
                throw InvalidValue("is not a host like rotate.example.org, rotate.example.org:8443 or *.example.org")
            }
            return Entry(host: address.host, port: nil, isWildcard: isWildcard)
        }
    }

    let entries: [Entry]

    func allows(_ target: NodeAddress) -> Bool {
        let host = target.host.lowercased()
        var parsedAddress = in_addr()
        let isDNSName = inet_aton(host, &parsedAddress) == 0 && !host.contains(":")
        return entries.contains {
            ($0.isWildcard ? isDNSName && host.hasSuffix("." + $0.host) : host == $0.host)
                && $0.port ?? target.port == target.port
        }
    }
}
