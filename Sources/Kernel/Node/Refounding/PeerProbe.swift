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
        try await dial(candidates, identity: identity, version: version, logger: logger).keys.sorted()
    }

    /// Also sends each node a hello with `note`, if it shows one of its keys.
    ///
    /// - Returns: The note of each node that answered the hello; empty if it has none.
    static func exchange(_ note: [UInt8], with nodes: [NodeRecord], identity: NodeIdentity, version: String, logger: Logger) async throws -> [NodeID: [UInt8]] {
        try await dial(nodes.map { ($0.id, $0.peerAddress) }, greeting: nodes, with: note, identity: identity, version: version, logger: logger)
    }

    private static func dial(
        _ candidates: [(NodeID, NodeAddress)], greeting greeted: [NodeRecord] = [], with note: [UInt8] = [], identity: NodeIdentity, version: String,
        logger: Logger
    ) async throws -> [NodeID: [UInt8]] {
        guard let name = PeerIdentity(cluster: identity.clusterID, node: identity.node) else {
            throw NodeProblem(description: "the cluster id '\(identity.clusterID)' cannot stand in a certificate")
        }
        let addresses = candidates.map { ($0, PeerAddress(host: $1.host, port: Int($1.port))) }
        guard !addresses.isEmpty else { return [:] }
        // One that is never shut down: the look-up of a name may end after the answer.
        let eventLoop = MultiThreadedEventLoopGroup.singleton.next()
        let (transport, answers) = try await eventLoop.submit {
            let listener = ProbeListener(waitingFor: Set(addresses.map(\.0)), greeting: greeted, with: note, promise: eventLoop.makePromise())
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

/// Notes who has shown a certificate, or has answered a hello. Belongs to the event loop.
private final class ProbeListener: PeerTransportHandler {
    let promise: EventLoopPromise<[NodeID: [UInt8]]>
    let helloNote: [UInt8]
    private let greeted: [NodeRecord]
    private var waitingFor: Set<NodeID>
    private var answers: [NodeID: [UInt8]] = [:]
    private var isFinished = false

    init(waitingFor nodes: Set<NodeID>, greeting greeted: [NodeRecord], with note: [UInt8], promise: EventLoopPromise<[NodeID: [UInt8]]>) {
        waitingFor = nodes
        self.greeted = greeted
        helloNote = note
        self.promise = promise
    }

    func finish() {
        guard !isFinished else { return }
        isFinished = true
        promise.succeed(answers)
    }

    private func record(_ note: [UInt8], of node: NodeID) {
        answers[node] = note
        waitingFor.remove(node)
        if waitingFor.isEmpty { finish() }
    }

    func standing(of node: NodeID, certificate: Certificate) -> PeerStanding {
        if greeted.isEmpty { record([], of: node) }
        return greeted.contains { $0.id == node && $0.publicKeys.contains(certificate.publicKeySHA256) } ? .member : .unknown
    }

    func received(_ message: Message) {}
    func connectionChanged(_ node: NodeID, isUp: Bool) { if isUp { record([], of: node) } }
    func refused(by node: NodeID, _ end: LinkEnd, note: [UInt8]) { record(note, of: node) }
    func answer(kind: UInt16, body: ByteBuffer, from node: NodeID) -> EventLoopFuture<PeerReply> {
        promise.futureResult.eventLoop.makeSucceededFuture(.none)
    }
}
