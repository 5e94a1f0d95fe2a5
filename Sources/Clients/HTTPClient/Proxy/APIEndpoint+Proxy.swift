internal import CommandLine
internal import Encodings

extension APIEndpoint {
    /// Whether `HTTPS_PROXY` applies to this endpoint.
    package var usesProxy: Bool {
        OutgoingProxy.choose(for: address, dialing: address.host, environmentValue: EnvironmentVariables.text) != nil
    }

    /// The `NO_PROXY` with which another program bypasses the proxy for this endpoint, as this process does. Programs
    /// differ on loopback addresses and networks.
    ///
    /// Nil if the inherited value needs no change.
    package var proxyExceptionsForOtherPrograms: String? {
        let variable = EnvironmentVariables.text
        let exceptions = variable("no_proxy") ?? variable("NO_PROXY")
        guard (variable("https_proxy") ?? variable("HTTPS_PROXY")) != nil, exceptions?.trimmed != "*", !usesProxy
        else { return nil }
        return [exceptions, address.host].compactMap(\.self).joined(separator: ",")
    }
}
