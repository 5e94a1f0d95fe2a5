internal import Encodings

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
        let address = IPAddress(host)
        return entries.contains { entry in
            let hostAndPort = NodeAddress(entry.hasPrefix("*.") ? String(entry.dropFirst()) : entry)
            if let hostAndPort, hostAndPort.port != port { return false }
            let pattern = hostAndPort?.host ?? entry
            if pattern == "*" { return true }
            if let address { return IPNetwork(pattern.filter { $0 != "[" && $0 != "]" })?.contains(address) ?? false }
            let domain = Self.withoutEmptyLabels(pattern.hasPrefix("*.") ? String(pattern.dropFirst()) : pattern)
            return !domain.isEmpty && (name == domain || name.hasSuffix("." + domain))
        }
    }

    private static func withoutEmptyLabels(_ name: String) -> String {
        name.split(separator: ".").joined(separator: ".")
    }
}
