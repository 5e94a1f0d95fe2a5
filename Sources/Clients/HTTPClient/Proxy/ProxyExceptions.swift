internal import Encodings
internal import Glibc

/// The hosts that bypass the proxy: those in `NO_PROXY`, and this machine. Matching never resolves names.
///
/// The variable is not standardized. An entry matches here if it would in curl, Go or botocore, except that only whole
/// DNS labels match.
struct ProxyExceptions {
    /// Sent to a proxy, these would refer to the proxy's own machine.
    private static let localHosts = ["localhost", "127.0.0.0/8", "::1", "0.0.0.0", "::"]

    private let entries: [String]

    init(_ list: String) {
        entries = Self.localHosts + list.lowercased().split { $0 == "," || $0.isWhitespace }.map(String.init)
    }

    /// - Parameter host: A host name, or an IP address without brackets.
    func contains(_ host: String, port: UInt16) -> Bool {
        let name = Self.withoutEmptyLabels(host.lowercased())
        let address = Self.parseAddress(of: host)
        return entries.contains { entry in
            let hostAndPort = NodeAddress(entry.hasPrefix("*.") ? String(entry.dropFirst()) : entry)
            if let hostAndPort, hostAndPort.port != port { return false }
            let pattern = hostAndPort?.host ?? entry
            if pattern == "*" { return true }
            if let address { return Self.network(pattern, contains: address) }
            let domain = Self.withoutEmptyLabels(pattern.hasPrefix("*.") ? String(pattern.dropFirst()) : pattern)
            return !domain.isEmpty && (name == domain || name.hasSuffix("." + domain))
        }
    }

    /// - Parameter pattern: An address, or a network in CIDR notation.
    private static func network(_ pattern: String, contains address: UInt128) -> Bool {
        let parts = pattern.filter { $0 != "[" && $0 != "]" }.split(
            separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
        guard let start = parseAddress(of: String(parts[0])) else { return false }
        let width = parts[0].contains(":") ? 128 : 32
        guard let length = parts.count == 1 ? width : Int(parts[1]), (0...width).contains(length) else { return false }
        return (start ^ address) >> (width - length) == 0
    }

    /// Parses an IP address. An IPv4 address is returned in its IPv4-mapped IPv6 form.
    private static func parseAddress(of address: String) -> UInt128? {
        var bytes = [UInt8](repeating: 0, count: 16)
        guard inet_pton(AF_INET6, address.contains(":") ? address : "::ffff:" + address, &bytes) == 1 else {
            return nil
        }
        return bytes.reduce(UInt128(0)) { $0 << 8 | UInt128($1) }
    }

    private static func withoutEmptyLabels(_ name: String) -> String {
        name.split(separator: ".").joined(separator: ".")
    }
}
