internal import Crypto
package import Encodings
internal import Glibc
package import Logging

/// Parsers and validators for setting values.
package enum SettingParser {
    private static let malformedAddressReason = "is not an address with a port, like 127.0.0.1:8443 or [::1]:8443"

    /// Parses a listen address: `host:port`, with an IPv6 address in brackets. Port 0 lets the system choose.
    package static func listenAddress(_ text: String) throws(InvalidValue) -> (host: String, port: Int) {
        let text = text.trimmed
        guard let colon = text.lastIndex(of: ":"), let port = UInt16(text[text.index(after: colon)...]) else {
            throw InvalidValue(malformedAddressReason)
        }
        let host = text[..<colon]
        // glibc's getaddrinfo(3) treats `*` as no name, which resolves to the loopback address.
        guard !host.isEmpty, host != "*" else {
            throw InvalidValue(
                "does not say where to listen; for every address of this machine write 0.0.0.0:\(port), or [::]:\(port) to have IPv6 as well"
            )
        }
        if host.hasPrefix("["), host.hasSuffix("]") { return (String(host.dropFirst().dropLast()), Int(port)) }
        guard !host.contains(":") else { throw InvalidValue(malformedAddressReason) }
        return (String(host), Int(port))
    }

    /// Parses an address that others connect to.
    package static func address(_ text: String) throws(InvalidValue) -> NodeAddress {
        guard let address = NodeAddress(text.trimmed) else {
            throw InvalidValue("is not an address with a port, like node-2.example:8444 or [::1]:8444")
        }
        guard !isWildcardAddress(address.host) else {
            throw InvalidValue(
                "stands for every address of a machine, and nobody can dial it; give one address or a name")
        }
        return address
    }

    /// Whether a host is the wildcard address: `0.0.0.0`, which may be written `0`, or `::`.
    package static func isWildcardAddress(_ host: String) -> Bool {
        var ipv4 = in_addr()
        return inet_aton(host, &ipv4) == 1 ? ipv4.s_addr == 0 : IPAddress(host)?.bits == 0
    }

    /// Validates a DNS name or an IP address for use in a certificate.
    package static func certificateName(_ text: String) throws(InvalidValue) -> String {
        guard SubjectAlternativeName(host: text) != nil else {
            throw InvalidValue(
                "is not a DNS name or an IP address; a name with other letters than a to z is written as DNS has it (xn--...)"
            )
        }
        return text
    }

    /// Throws if `region` is not a valid region name for a new cluster.
    package static func checkNewRegion(_ region: String) throws(CommandFailure) {
        guard RegionName.isValid(region) else {
            throw CommandFailure(
                "'\(region)' is not a region name: give 1 to 64 lower-case letters, digits and hyphens, like us-east-1")
        }
    }

    package static func path(_ text: String) throws(InvalidValue) -> String {
        guard !text.isEmpty else { throw InvalidValue("names no file; leave it out to have the default") }
        return text
    }

    /// Validates the path of an output file, which must not name a directory.
    package static func outputFile(_ text: String) throws(InvalidValue) -> String {
        guard !text.hasSuffix("/") else {
            throw InvalidValue("ends in '/', and so it names a directory; give the file's name, too")
        }
        return try path(text)
    }

    package static func number(in range: ClosedRange<Int>) -> (String) throws(InvalidValue) -> Int {
        { text throws(InvalidValue) in
            guard let number = Int(text.trimmed), range.contains(number) else {
                throw InvalidValue("is not a whole number from \(range.lowerBound) to \(range.upperBound)")
            }
            return number
        }
    }

    package static func flag(_ text: String) throws(InvalidValue) -> Bool {
        guard let flag = Bool(text.trimmed.lowercased()) else { throw InvalidValue("is neither true nor false") }
        return flag
    }

    package static func logLevel(_ text: String) throws(InvalidValue) -> Logger.Level {
        guard let level = Logger.Level(rawValue: text.trimmed.lowercased()) else {
            throw InvalidValue(
                "is not a log level; give \(Logger.Level.allCases.map(\.rawValue).joined(separator: ", "))")
        }
        return level
    }
}
