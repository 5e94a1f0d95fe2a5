internal import CommandLine
internal import Encodings

extension APIEndpoint {
    /// The `NO_PROXY` with which another program bypasses the proxy for this endpoint, as this process has. Programs
    /// differ on loopback addresses and networks, and do not fall back to a direct connection.
    ///
    /// Nil if the inherited value needs no change.
    package var proxyExceptionsForOtherPrograms: String? {
        let variable = EnvironmentVariables.text
        let exceptions = variable("no_proxy") ?? variable("NO_PROXY")
        guard (variable("https_proxy") ?? variable("HTTPS_PROXY")) != nil, exceptions?.trimmed != "*" else {
            return nil
        }
        let proxy = OutgoingProxy.choose(for: address, dialing: address.host, environmentValue: variable)
        guard proxy == nil || ProxyFallback.prefersDirect(address) else { return nil }
        return [exceptions, address.host].compactMap(\.self).joined(separator: ",")
    }
}
