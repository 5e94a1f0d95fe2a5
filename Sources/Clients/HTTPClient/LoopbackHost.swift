internal import Glibc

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
        var bytes = [UInt8](repeating: 0, count: 16)
        if inet_pton(AF_INET, host, &bytes) == 1 { return bytes.first == 127 }
        if inet_pton(AF_INET6, host, &bytes) == 1 { return bytes.dropLast().allSatisfy { $0 == 0 } && bytes.last == 1 }
        return host.lowercased() == "localhost"
    }

    private static func isPortSuffix(_ rest: Substring) -> Bool {
        rest.isEmpty
            || rest.first == ":" && rest.dropFirst().utf8.allSatisfy { (0x30...0x39).contains($0) }
                && UInt16(rest.dropFirst()) != nil
    }
}
