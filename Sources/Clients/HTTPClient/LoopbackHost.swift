internal import Encodings

/// Recognizes host names and addresses that can only refer to this machine.
package enum LoopbackHost {
    /// Whether a `Host` header names this machine, with or without a port.
    ///
    /// Guards against DNS rebinding: a web page whose name resolves to 127.0.0.1 would send its own name.
    package static func isNamed(by header: String) -> Bool {
        if header.hasPrefix("["), let end = header.firstIndex(of: "]") {
            return isLoopback(String(header[..<end].dropFirst())) && isPortSuffix(header[header.index(after: end)...])
        }
        let host = header.prefix { $0 != ":" }
        return !host.contains("[") && isLoopback(String(host)) && isPortSuffix(header[host.endIndex...])
    }

    /// Whether only this machine can reach a host: `localhost`, 127.0.0.0/8 or `::1`, without brackets.
    package static func isLoopback(_ host: String) -> Bool {
        guard let address = IPAddress(host) else { return host.lowercased() == "localhost" }
        let isMapped = address.isV4 && host.contains(":")
        return address.isLoopback && !isMapped
    }

    private static func isPortSuffix(_ rest: Substring) -> Bool {
        rest.isEmpty
            || rest.first == ":" && rest.dropFirst().utf8.allSatisfy { (0x30...0x39).contains($0) }
                && UInt16(rest.dropFirst()) != nil
    }
}
