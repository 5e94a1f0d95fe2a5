internal import Encodings
internal import ValueScanning

/// One server: a name or an IP address, and a port.
package struct LoginServer: Equatable, Sendable, CustomStringConvertible {
    /// An IPv6 address has no brackets.
    package let host: String
    /// Nil for the engine's usual port.
    package var port: UInt16?

    init(host: String, port: UInt16?) {
        self.host = host
        self.port = port
    }

    /// Parses `HOST`, `[ADDRESS]`, or either with `:PORT`.
    package init?(_ text: String) {
        let isBracketed = text.hasPrefix("[")
        let host = isBracketed ? text.dropFirst().prefix { $0 != "]" } : text.prefix { $0 != ":" }
        var rest = text[host.endIndex...]
        if isBracketed {
            guard rest.popFirst() == "]", Self.isIPv6(host) else { return nil }
        } else {
            guard (1...253).contains(host.count),
                host.utf8.allSatisfy({ $0.isASCIIAlphanumeric || $0.isAny(of: ".-_") })
            else { return nil }
        }
        guard [nil, ":"].contains(rest.popFirst()), rest.utf8.allSatisfy(\.isDigit) else { return nil }
        self.init(host: String(host), port: UInt16(rest))
        guard rest.isEmpty || port ?? 0 > 0 else { return nil }
    }

    static func isIPv6(_ text: Substring) -> Bool {
        text.count <= 45 && text.count { $0 == ":" } >= 2
            && text.allSatisfy { $0.isASCII && $0.isHexDigit || ":.".contains($0) }
    }

    package var description: String { (host.contains(":") ? "[\(host)]" : host) + (port.map { ":\($0)" } ?? "") }

    var isLocalhost: Bool { host.lowercased() == "localhost" }

    /// Whether both may be the same server. All usual names of the loopback address count as one.
    func mayBe(_ other: LoginServer, _ engine: LoginEngine) -> Bool {
        let hosts = [host.lowercased(), other.host.lowercased()]
        return (hosts[0] == hosts[1] || hosts.allSatisfy(["localhost", "127.0.0.1", "::1"].contains))
            && port ?? engine.defaultPort == other.port ?? engine.defaultPort
    }
}

/// How a function encrypts its connection. Without a mode it verifies TLS, but also accepts a loopback server without it.
package enum TLSMode: String, CaseIterable, Sendable {
    case verify
    /// Verifies the certificate's authority, but not its host name.
    case verifyCA = "verify-ca"
    case off

    /// Reads an `sslmode` of any driver. A mode that demands TLS is verified, even if the application verifies nothing.
    init?(sslMode: String) {
        switch sslMode.lowercased().replacing("_", with: "-") {
        case "disable", "disabled": self = .off
        case "verify-ca": self = .verifyCA
        case "require", "required", "trust", "no-verify", "verify-full", "verify-identity": self = .verify
        default: return nil
        }
    }
}
