package import ClusterIdentity
internal import Crypto
internal import Encodings
package import Logging
internal import NIOCore
internal import NIOPosix
internal import PeerLinks
package import Raft
package import State

/// Finds out which other nodes answer, apart from this node's own links.
///
/// A node answers when it proves in a TLS handshake who it is. Nothing more is said, so it does not matter whether it would let this one in.
package enum PeerProbe {
    private static let timeout = TimeAmount.seconds(3)

    /// - Returns: Those of `nodes` that answered in time, by ascending id.
    package static func answering(among nodes: [NodeRecord], identity: NodeIdentity, version: String, logger: Logger) async throws -> [NodeID] {
        try await answering(at: nodes.map { ($0.id, $0.peerAddress) }, identity: identity, version: version, logger: logger)
    }

    /// - Parameter candidates: Where to try each node.
    static func answering(at candidates: [(NodeID, NodeAddress)], identity: NodeIdentity, version: String, logger: Logger) async throws -> [NodeID] {
        guard let name = PeerIdentity(cluster: identity.clusterID, node: identity.node) else {
            throw NodeProblem(description: "the cluster id '\(identity.clusterID)' cannot stand in a certificate")
        }
        let addresses = candidates.map { ($0, PeerAddress(host: $1.host, port: Int($1.port))) }
        guard !addresses.isEmpty else { return [] }
        // One that is never shut down: the look-up of a name may end after the answer.
        let eventLoop = MultiThreadedEventLoopGroup.singleton.next()
        let (transport, answers) = try await eventLoop.submit {
            let listener = ProbeListener(waitingFor: Set(addresses.map(\.0)), promise: eventLoop.makePromise())
            let transport = try PeerTransport(
                configuration: PeerTransportConfiguration(identity: name, listenHost: "127.0.0.1", listenPort: 0, buildVersion: version),
                credential: identity.credential, authoritiesPEM: identity.authorityPEM, eventLoop: eventLoop, logger: logger, handler: listener)
            eventLoop.assumeIsolated().scheduleTask(in: timeout) { listener.finish() }
            return (transport, listener.promise.futureResult)
        }.get()
        _ = try await transport.start()
        try await eventLoop.submit { transport.setPeers(Dictionary(uniqueKeysWithValues: addresses)) }.get()
        let answering = try await answers.get()
        await transport.shutdown()
        return answering
    }
}

/// Notes who has shown a certificate, and lets nobody further. Belongs to the event loop.
private final class ProbeListener: PeerTransportHandler {
    let promise: EventLoopPromise<[NodeID]>
    private var waitingFor: Set<NodeID>
    private var answering: Set<NodeID> = []
    private var isFinished = false

    init(waitingFor nodes: Set<NodeID>, promise: EventLoopPromise<[NodeID]>) {
        waitingFor = nodes
        self.promise = promise
    }

    func finish() {
        guard !isFinished else { return }
        isFinished = true
        promise.succeed(answering.sorted())
    }

    func standing(of node: NodeID, certificate: Certificate) -> PeerStanding {
        answering.insert(node)
        waitingFor.remove(node)
        if waitingFor.isEmpty { finish() }
        return .unknown
    }

    func received(_ message: Message) {}
    func connectionChanged(_ node: NodeID, isUp: Bool) {}
    func refused(by node: NodeID, _ end: LinkEnd) {}
    func answer(kind: UInt16, body: ByteBuffer, from node: NodeID) -> EventLoopFuture<PeerReply> {
        preconditionFailure("nobody is let in")
    }
}
