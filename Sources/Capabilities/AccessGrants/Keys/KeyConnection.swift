internal import AWSClient
internal import CommandLine
internal import Crypto
internal import Encodings
internal import HTTPClient
internal import Operator
internal import SignIn
internal import TLS

/// How the holder of a new key reaches the cluster: by the creator's own addresses, and with CAs that verify them.
struct KeyConnection {
    /// A CA file with more certificates is taken for a copy of the system's.
    private static let privateCACountMax = 16

    let region: String
    let endpoints: [APIEndpoint]
    private(set) var cas: [Certificate]
    /// Whether only the system's CAs verify the cluster.
    private(set) var needsSystemCAs = false
    private let hasStandby: Bool

    init(_ client: APIClient) async throws {
        let settings = client.settings
        try settings.requireEndpoint(of: .secretsManager)
        let configured = settings.endpoints(for: "secretsmanager")
        let context = try settings.tls().context()
        let (server, pem) = try await configured.firstResponse(retrying: .interactive) {
            endpoint async throws(ClientFailure) in
            (endpoint, try await endpoint.offeredCABundle(context: context) ?? "")
        }
        guard let offered = try? Certificate.bundle(pem: pem) else {
            throw CommandFailure(
                "nothing was changed, since \(server.url) offers no CA; check that it is a Conclave cluster")
        }
        region = settings.region
        cas = offered
        hasStandby = ClientCABundle.removingOtherRegions(from: pem) != pem
        endpoints = hasStandby ? await Self.withoutNodeList(configured, client) : configured
        if try await Self.verifies(ClientTLS(caPEM: pem), server) { return }
        if let ca = try await Self.privateCA(of: server, settings) { cas.append(ca) } else { needsSystemCAs = true }
    }

    /// What limits where or for how long the key's holder can connect.
    var notes: [String] {
        var notes: [String] = []
        if endpoints.allSatisfy({ LoopbackHost.isLoopback($0.address.host) }) {
            notes.append("That address works only on this machine. For another one, give --endpoint-url.")
        }
        if hasStandby {
            notes.append(
                endpoints.count == 1
                    ? "It follows a failover only if that is the name that you move; otherwise give that name with --endpoint-url."
                    : "It does not follow a failover, since it names this region's nodes. Give the name that you move with --endpoint-url."
            )
        }
        if needsSystemCAs {
            notes.append("The cluster has a certificate of another CA, which the application's system must trust.")
        }
        return notes
    }

    /// Keeps only the first address, unless that is a node's own. After a failover, a list of nodes beside a name that
    /// moves would lead back to the old primary and its outdated values.
    private static func withoutNodeList(_ endpoints: [APIEndpoint], _ client: APIClient) async -> [APIEndpoint] {
        guard endpoints.count > 1 else { return endpoints }
        let nodes = (try? await QueryTransport.api(client).send(DescribeSignIn()))?.endpoints ?? []
        return nodes.contains { (try? APIEndpoint.parse($0)) == endpoints[0] } ? endpoints : [endpoints[0]]
    }

    /// Finds the creator's CA that verifies a certificate of the operator's own. Returns nil for a public one.
    private static func privateCA(of server: APIEndpoint, _ settings: ClientSettings) async throws -> Certificate? {
        let fromFile = settings.caFile.flatMap { try? Certificate.bundle(pem: try TextFile.readPEM($0)) }
        let candidates = fromFile ?? settings.tokenCAs
        if candidates.count > privateCACountMax, try await verifies(ClientTLS(), server) { return nil }
        for ca in candidates where try await verifies(ClientTLS(caPEM: ca.pem), server) { return ca }
        return nil
    }

    /// - Throws: If the server does not answer.
    private static func verifies(_ tls: ClientTLS, _ server: APIEndpoint) async throws(ClientFailure) -> Bool {
        do throws(ClientFailure) {
            try await HTTPSConnection.open(server, tls: tls).close()
            return true
        } catch {
            guard error.certificateError != nil else { throw error }
            return false
        }
    }
}
