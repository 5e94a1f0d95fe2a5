internal import CommandLine
internal import Crypto
internal import Encodings
internal import HTTPClient
internal import TLS

/// Finds out whether a URL leads to the cluster that a client calls, under whatever name. It sends no credentials.
///
/// A server is the cluster if it offers one of the cluster's CAs, as its nodes and its standby do. An address or a
/// certificate would not prove that, since an S3 store can share both with the cluster behind one proxy.
package struct ClusterRecognizer: Sendable {
    package enum Verdict: Sendable {
        case cluster, otherServer
        /// The server does not answer.
        case unknown
    }

    /// The longest delay that an unresponsive server causes.
    private static let timeout = Duration.seconds(3)

    private let nodes: [APIEndpoint]
    private let tls: ClientTLS

    package init(_ settings: ClientSettings) {
        nodes = settings.endpoints(for: AWSService.secretsManager.rawValue)
        tls = settings.tls()
    }

    /// Whether the URL has the host and port of a node that the settings list.
    package func isListed(_ url: String) -> Bool {
        Self.parse(url).map { server in nodes.contains { Self.parse($0.url)?.endpoint == server.endpoint } } ?? false
    }

    /// Asks the server, unless the URL alone decides.
    package func verdict(on url: String) async -> Verdict {
        if isListed(url) { return .cluster }
        guard let (endpoint, isPlainHTTP) = Self.parse(url), !AWSHost.isAWS(endpoint.address.host) else {
            return .otherServer
        }
        // No cluster answers plain HTTP, so such a URL can only be a node's with the wrong scheme.
        if isPlainHTTP, !nodes.contains(where: { $0.address.port == endpoint.address.port }) { return .otherServer }
        guard let isCluster = await Self.withTimeout({ try? await offersClusterCA(endpoint) }) else { return .unknown }
        return isCluster ? .cluster : .otherServer
    }

    /// Any certificate will do, since a proxy may end TLS with its own. The request has no credentials, and a server
    /// that offers a copy of the CA can only cause keys to be hidden.
    private func offersClusterCA(_ endpoint: APIEndpoint) async throws -> Bool {
        let context = try tls.context()
        let unverified = try TLSContext.unverifiedClient()
        let offered: [Certificate]
        do { offered = try await endpoint.offeredCAs(context: unverified) } catch {
            guard error.isResponseTooLong else { throw error }
            return false
        }
        guard !offered.isEmpty else { return false }
        let own = try await nodes.firstResponse { node async throws(ClientFailure) in
            try await node.offeredCAs(context: context)
        }
        return !Set(own.map(\.publicKeySHA256)).isDisjoint(with: offered.map(\.publicKeySHA256))
    }

    /// Accepts more than ``APIEndpoint/parse(_:)``, as SDKs do: any scheme, a user, a path, and a dot after the host.
    private static func parse(_ url: String) -> (endpoint: APIEndpoint, isPlainHTTP: Bool)? {
        let parts = url.trimmed.lowercased().split(separator: "://", maxSplits: 1)
        let authority = parts.last?.prefix { !"/?#".contains($0) }.split(separator: "@").last ?? ""
        let isPlainHTTP = parts.first == "http"
        guard let address = NodeAddress(String(authority)) ?? NodeAddress("\(authority):443") else { return nil }
        let host = address.host.hasSuffix(".") ? String(address.host.dropLast()) : address.host
        guard let canonical = NodeAddress(host: host, port: address.port),
            let endpoint = try? APIEndpoint.parse("https://\(canonical)")
        else { return nil }
        return (endpoint, isPlainHTTP)
    }

    /// Returns nil at the timeout. Unlike `withDeadline`, it does not wait for the work to end, since neither a lookup
    /// nor a handshake can be cancelled.
    private static func withTimeout(_ work: @escaping @Sendable () async -> Bool?) async -> Bool? {
        let (results, continuation) = AsyncStream.makeStream(of: Bool?.self)
        let worker = Task { continuation.yield(await work()) }
        let timer = Task {
            try await Task.sleep(for: timeout)
            continuation.finish()
        }
        defer {
            worker.cancel()
            timer.cancel()
        }
        for await result in results { return result }
        return nil
    }
}
