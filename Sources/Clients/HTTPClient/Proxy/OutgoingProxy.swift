internal import CommandLine
internal import Encodings
internal import FoundationEssentials

/// An HTTP CONNECT proxy, as configured by `HTTPS_PROXY`.
struct OutgoingProxy: Sendable {
    let address: NodeAddress
    /// Whether the connection to the proxy itself uses TLS.
    let hasTLS: Bool
    /// The value of `Proxy-Authorization`. Secret.
    let authorization: String?

    /// Returns the proxy for a connection, or nil for a direct one. Depends only on `environmentValue` and performs no
    /// I/O.
    ///
    /// - Parameter host: The host to dial: the name in `target`, or an address that the caller has resolved for it.
    /// - Returns: A failure if the variable does not name a usable proxy. The error never quotes the variable's value.
    static func choose(for target: NodeAddress, dialing host: String, environmentValue: (String) -> String?) -> Result<
        OutgoingProxy, InvalidValue
    >? {
        // The lower-case variable takes precedence, as in curl and botocore.
        guard let text = (environmentValue("https_proxy") ?? environmentValue("HTTPS_PROXY"))?.trimmed, !text.isEmpty
        else {
            return nil
        }
        let exceptions = ProxyExceptions(environmentValue("no_proxy") ?? environmentValue("NO_PROXY") ?? "")
        if [target.host, host].contains(where: { exceptions.contains($0, port: target.port) }) { return nil }
        do throws(InvalidValue) { return .success(try parse(text)) } catch { return .failure(error) }
    }

    /// `[http[s]://][USER[:PASSWORD]@]HOST[:PORT][/]`
    private static func parse(_ text: String) throws(InvalidValue) -> OutgoingProxy {
        let scheme = ["http://", "https://"].first { text.lowercased().hasPrefix($0) }
        let rest = text.dropFirst(scheme?.count ?? 0)
        let hasTLS = scheme == "https://"
        // Split at the last @, since people forget to encode an @ in a password.
        let atSign = rest.lastIndex(of: "@")
        var hostAndPort = atSign.map { rest[$0...].dropFirst() } ?? rest
        if hostAndPort.hasSuffix("/") { hostAndPort.removeLast() }
        guard !rest.contains("://"),
            let address = NodeAddress(String(hostAndPort)) ?? NodeAddress("\(hostAndPort):\(hasTLS ? 443 : 80)")
        else {
            throw InvalidValue(
                "HTTPS_PROXY is not an address like http://proxy.example.org:3128; SOCKS is not supported")
        }
        let userInfo = atSign.map { rest[..<$0] }.map {
            $0.percentDecoded + ($0.contains(":") ? [] : [UInt8(ascii: ":")])
        }
        return OutgoingProxy(
            address: address, hasTLS: hasTLS, authorization: userInfo.map { "Basic " + Data($0).base64EncodedString() })
    }
}
