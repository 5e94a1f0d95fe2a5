internal import Encodings
package import HTTPClient
package import NIOCore
internal import Processes
package import TLS

/// Keeps calls to configured URLs away from this machine and from cloud metadata services.
package enum AddressGuard {
    package enum Failure: Error, CustomStringConvertible {
        case unresolved(host: String, reason: String)
        case forbidden(host: String)

        package var description: String {
            switch self {
            case .unresolved(let host, let reason): "\(host) has no address: \(reason)"
            case .forbidden(let host): "\(host) leads to a loopback, link-local or reserved address"
            }
        }
    }

    /// Connects to exactly the addresses that were checked, since a second DNS lookup could return different ones.
    ///
    /// - Throws: ``Failure``, or the `ClientFailure` of the last address.
    package static func connect(
        to endpoint: APIEndpoint, context: TLSContext, advice: String = ClientTLS.clusterAdvice,
        responseTimeout: TimeAmount
    ) async throws -> HTTPSConnection {
        var failure: any Error = CancellationError()
        for address in try await allowedAddresses(of: endpoint.address.host) {
            try Task.checkCancellation()
            do {
                return try await HTTPSConnection.open(
                    endpoint, dialing: address, context: context, advice: advice, responseTimeout: responseTimeout)
            } catch { failure = error }
        }
        throw failure
    }

    /// Returns the host's IP addresses that may be called; at least one.
    ///
    /// - Throws: ``Failure``.
    package static func allowedAddresses(of host: String) async throws -> [String] {
        let addresses = try await runBlocking { try resolve(host) }.filter { canConnect($0, for: host) }
        guard !addresses.isEmpty else { throw Failure.forbidden(host: host) }
        return addresses
    }

    /// Blocks the calling thread.
    private static func resolve(_ host: String) throws(Failure) -> [String] {
        do { return try HostResolver.addresses(of: host) } catch {
            throw .unresolved(host: host, reason: error.description)
        }
    }

    /// Whether a connection to an address that `host` resolves to is allowed. A loopback address must be given
    /// literally, so that whoever controls a DNS name cannot direct the caller to its own machine.
    static func canConnect(_ address: String, for host: String) -> Bool {
        guard let address = destination(of: address) else { return false }
        if address.isLoopback { return destination(of: host) == address }
        return !forbiddenNetworks.contains { IPNetwork($0)?.contains(address) ?? true }
    }

    private static let forbiddenNetworks = [
        // Unspecified (which Linux treats as this machine), link-local, multicast and reserved addresses.
        "0.0.0.0/8", "::/96", "169.254.0.0/16", "fe80::/10", "224.0.0.0/3", "ff00::/8",
        // Cloud metadata services that are not link-local.
        "fd00:ec2::/32", "fd20:ce::254", "100.100.100.200", "168.63.129.16",
    ]

    /// Parses an address. One with NAT64's prefix, `64:ff9b::/96` (RFC 6052), leads to the IPv4 address at its end.
    private static func destination(of text: String) -> IPAddress? {
        guard let address = IPAddress(text) else { return nil }
        let isTranslated = IPNetwork("64:ff9b::/96")?.contains(address) == true
        return isTranslated ? IPAddress(v4: UInt32(truncatingIfNeeded: address.bits)) : address
    }
}
