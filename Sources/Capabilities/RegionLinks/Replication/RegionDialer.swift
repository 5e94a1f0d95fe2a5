internal import ByteCodec
internal import ClusterIdentity
internal import Crypto
package import Encodings
package import NIOCore
internal import PeerLinks
package import Replicas
internal import State
internal import TLS

/// Opens links to the nodes of another region. Thread-safe.
package struct RegionDialer: Sendable {
    static let responseTimeout = TimeAmount.seconds(30)

    package let localCluster: LocalClusterContext
    package let region: Region
    package let group: any EventLoopGroup

    package init(localCluster: LocalClusterContext, region: Region, group: any EventLoopGroup) {
        self.localCluster = localCluster
        self.region = region
        self.group = group
    }

    /// Tries the region's nodes in random order, and returns the first link on which a greeting succeeds.
    ///
    /// - Throws: The failure of the last node tried.
    package func connect() async throws -> (link: any RegionConnection, greeting: GreetingResponse) {
        let credential = try await localCluster.credential()
        guard let record = try localCluster.store.region(region.name) else { throw RegionLinkFailure.notPaired }
        let request = try localCluster.greetingRequest(to: record)
        var lastFailure = RegionLinkFailure.unreachable
        var random = localCluster.runtime.makeRandomGenerator()
        for endpoint in region.endpoints.shuffled(using: &random) {
            do throws(RegionLinkFailure) {
                let link = try await localCluster.runtime.connect(to: endpoint, of: record, as: credential, on: group)
                return (link, try await link.greet(with: request))
            } catch { lastFailure = error }
        }
        throw lastFailure
    }
}

extension RegionRecord {
    /// Whether a certificate belongs to one of the region's current nodes. The caller must verify that the region's CA
    /// issued it.
    func isCurrentNode(_ certificate: Certificate) -> Bool {
        guard let identity = PeerIdentity(certificate: certificate), identity.cluster == region.clusterID else {
            return false
        }
        return members.isCurrentNode(identity.node, issuedAt: ClusterAuthority.issueTime(of: certificate))
    }
}

extension [NodeAddress] {
    /// Appends these self-reported addresses to the ones that the operator configured. The configured ones come first,
    /// since they may be the only ones reachable from here.
    package func merged(with configuredAddresses: [NodeAddress]) -> [NodeAddress] {
        Array(
            (configuredAddresses + filter { !configuredAddresses.contains($0) }).prefix(StateLimits.regionEndpointsMax))
    }
}

extension RegionConnection {
    func greet(with request: GreetingRequest) async throws(RegionLinkFailure) -> GreetingResponse {
        let answer = try await send(RegionFrame(kind: .greet, body: request.body), within: .seconds(10))
        do throws(DecodingFailure) { return try GreetingResponse(decoding: answer.body) } catch { throw .malformed }
    }

    /// Sends a request, decodes the response with `read`, and wipes the response.
    func send<Answer>(
        _ kind: RegionFrameKind, _ body: ByteBuffer = ByteBuffer(), expecting expected: RegionFrameKind,
        _ read: (ByteBuffer) throws -> Answer
    ) async throws -> Answer {
        let answer = try await send(RegionFrame(kind: kind, body: body), within: RegionDialer.responseTimeout)
        defer { answer.body.wipe() }
        if answer.kind == .refusal { throw try RegionRefusal(decoding: answer.body) }
        guard answer.kind == expected else { throw DecodingFailure.unknownValue }
        return try read(answer.body)
    }
}
