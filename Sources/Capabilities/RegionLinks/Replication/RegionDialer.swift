internal import ByteCodec
internal import ClusterIdentity
package import Crypto
package import Encodings
package import NIOCore
internal import PeerLinks
internal import Raft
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

    /// Tries the region's nodes in random order, and returns the first link to the cluster that serves the region.
    ///
    /// - Throws: ``RegionLinkFailure/levelTooLow`` if any node gives it; otherwise the failure of the last node tried.
    package func connect() async throws -> (link: any RegionConnection, greeting: GreetingResponse) {
        let peer = try await connectPreferringIncumbent()
        guard peer.remote.verdict == .accepted else { throw RegionLinkFailure.notSuccessor }
        return (peer.link, peer.greeting)
    }

    /// Sends one request outside any session, which works while the link is paused. The channel's ``ChannelAccess``
    /// must allow that.
    package func ask(_ kind: Delivery.Kind, _ request: SecretBytes) async throws -> [UInt8] {
        let delivery = Delivery(session: ReadOnlyOutbox.session, kind: kind, batch: request)
        return try await connect().link.send(.deliver, delivery.body, expecting: .delivered) {
            Array($0.readableBytesView)
        }
    }

    /// Like ``connect()``, but returns a link to a copy if no other node answers.
    func connectPreferringIncumbent() async throws -> GreetedLink {
        let credential = try await localCluster.credential()
        let record = try currentRecord()
        var result = Result<GreetedLink, RegionLinkFailure>.failure(.unreachable)
        var random = localCluster.runtime.makeRandomGenerator()
        for endpoint in region.endpoints.shuffled(using: &random) {
            do {
                let peer = try await exchangeGreetings(
                    over: localCluster.runtime.connect(to: endpoint, of: record, as: credential, on: group))
                if peer.remote.verdict == .accepted { return peer }
                guard peer.remote.verdict == nil else { throw RegionLinkFailure.notSuccessor }
                result = .success(peer)
            } catch let failure as RegionLinkFailure {
                result = result.mapError { $0 == .levelTooLow ? $0 : failure }
            }
        }
        return try result.get()
    }

    /// Greets and judges the remote cluster. Unless that is an accepted original, a second greeting tells it the verdict.
    func exchangeGreetings(over link: any RegionConnection) async throws -> GreetedLink {
        let greeting = try await link.greet(with: localCluster.greetingRequest(to: currentRecord()))
        let remote = try await SuccessionArbiter(
            localCluster: localCluster, group: group, region: region.name, certificate: link.certificate,
            introduction: greeting.introduction
        ).judge()
        try localCluster.predecessorTracker.recordGreeting(
            greeting.introduction, from: region.name, in: localCluster.store)
        if remote.verdict != .accepted || greeting.introduction.timeline.role != .original {
            _ = try await link.greet(with: localCluster.greetingRequest(to: currentRecord(), judging: remote))
        }
        return GreetedLink(link: link, greeting: greeting, remote: remote)
    }

    /// Greets the other clusters of a region that cannot dial this one, since they would otherwise get no verdict: the
    /// last predecessor, and any claimant at the region's addresses. Normally there is none, so failures are ignored.
    func greetOtherClusters() async throws {
        guard let record = try localCluster.store.replicas.region(region.name), record.configuredEndpoints.local == [],
            try localCluster.claimsRegion(towards: record),
            case let succession = try localCluster.store.replicas.succession(ofRegion: region.name),
            succession.timeline != nil
        else { return }
        // The arbiter checks each certificate against the members of its own cluster.
        var anyNode = record
        anyNode.members = RegionMembership()
        let credential = try await localCluster.credential()
        for endpoint in (succession.predecessors.last?.endpoints ?? []).merged(with: record.region.endpoints) {
            // Error ignored: usually no cluster listens there any more, and the greeting is repeated.
            _ = try? await exchangeGreetings(
                over: localCluster.runtime.connect(to: endpoint, of: anyNode, as: credential, on: group))
        }
    }

    func currentRecord() throws -> RegionRecord {
        guard let record = try localCluster.store.replicas.region(region.name) else {
            throw RegionLinkFailure.notPaired
        }
        return record
    }
}

/// An outbound link, and the result of its last greeting.
struct GreetedLink: Sendable {
    let link: any RegionConnection
    let greeting: GreetingResponse
    let remote: RemoteCluster
}

extension RegionRecord {
    /// Whether a certificate belongs to one of the region's current nodes. The caller must verify that the region's CA
    /// issued it.
    func isCurrentNode(_ certificate: Certificate) -> Bool {
        guard let node = node(of: certificate) else { return false }
        return members.isCurrentNode(node, issuedAt: ClusterAuthority.issueTime(of: certificate))
    }

    /// Returns nil for a certificate with another cluster ID.
    func node(of certificate: Certificate) -> NodeID? {
        PeerIdentity(certificate: certificate).flatMap { $0.cluster == region.clusterID ? $0.node : nil }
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
        let decoded: GreetingResponse?
        do throws(DecodingFailure) { decoded = try GreetingResponse.decode(answer.body) } catch { throw .malformed }
        guard let greeting = decoded else { throw .levelTooLow }
        return greeting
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
