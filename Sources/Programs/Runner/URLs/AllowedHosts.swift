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

    /// Whether the runner may connect to an address that an allowed host resolves to. A loopback address must be
    /// allowed literally, so that whoever controls a DNS name cannot direct the runner to its own machine.
    static func canConnect(_ address: String, for host: String) -> Bool {
        guard let bits = bits(of: address) else { return false }
        func isIn(_ networks: [(String, Int)]) -> Bool {
            networks.contains { start, length in
                Self.bits(of: start).map { ($0 ^ bits) >> ((start.contains(":") ? 128 : 32) - length) == 0 } ?? true
            }
        }
        return isIn(loopbackNetworks) ? Self.bits(of: host) == bits : !isIn(forbiddenNetworks)
    }

    private static let loopbackNetworks = [("127.0.0.0", 8), ("::1", 128)]
    private static let forbiddenNetworks = [
        // Unspecified (which Linux treats as this machine), link-local, multicast and reserved addresses.
        ("0.0.0.0", 8), ("::", 96), ("169.254.0.0", 16), ("fe80::", 10), ("224.0.0.0", 3), ("ff00::", 8),
        // Cloud metadata services that are not link-local.
        ("fd00:ec2::", 32), ("fd20:ce::254", 128), ("100.100.100.200", 32), ("168.63.129.16", 32),
    ]

    /// Parses an IP address. An IPv4 address gives the same value whether it is plain, IPv4-mapped or NAT64-prefixed
    /// (RFC 6052).
    private static func bits(of address: String) -> UInt128? {
        var bytes = [UInt8](repeating: 0, count: 16)
        guard inet_pton(AF_INET6, address.contains(":") ? address : "::ffff:" + address, &bytes) == 1 else {
            return nil
        }
        let bits: UInt128 = bytes.reduce(0) { $0 << 8 | UInt128($1) }
        let isTranslated = bytes.starts(with: [0, 0x64, 0xFF, 0x9B, 0, 0, 0, 0, 0, 0, 0, 0])
        return isTranslated ? 0xFFFF_0000_0000 | bits & 0xFFFF_FFFF : bits
    }
}
