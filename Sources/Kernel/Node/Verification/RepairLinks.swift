internal import ClusterIdentity
internal import Crypto
internal import Encodings
package import Logging
package import NIOCore
internal import PeerLinks
package import Raft
internal import State
internal import Synchronization
internal import WriteAheadLog

/// A node's peer links during its ``StateRepair``. They report the node as damaged, and drop all Raft messages.
///
/// Thread-safe.
package final class RepairLinks: Sendable {
    package struct Environment: Sendable {
        let eventLoop: any EventLoop
        let logger: Logger
        let onEnded: @Sendable (String) -> Void

        /// - Parameter onEnded: Called if the node was removed from the cluster, or another process has taken its
        ///   identity.
        package init(eventLoop: any EventLoop, logger: Logger, onEnded: @escaping @Sendable (String) -> Void) {
            self.eventLoop = eventLoop
            self.logger = logger
            self.onEnded = onEnded
        }
    }

    /// The state that the transport handler and the repair share.
    fileprivate final class SharedState: Sendable {
        let blockedReason = Mutex<String?>(nil)
        let chosenSource = Mutex<NodeID?>(nil)
    }

    private let transport: PeerTransport
    private let handler: NIOLoopBound<RepairHandler>
    private let shared: SharedState
    private let statusRequest: ByteBuffer
    private let environment: Environment

    private init(
        _ transport: PeerTransport, _ handler: RepairHandler, statusRequest: ByteBuffer, _ environment: Environment
    ) {
        self.transport = transport
        self.statusRequest = statusRequest
        self.environment = environment
        shared = handler.shared
        self.handler = NIOLoopBound(handler, eventLoop: environment.eventLoop)
    }

    static func start(
        _ configuration: ClusterMember.Configuration, log: RecoveredLog, damageCause: String, _ environment: Environment
    ) async throws -> RepairLinks {
        let identity = configuration.identity
        guard let peerIdentity = PeerIdentity(cluster: identity.clusterID, node: identity.node) else {
            throw NodeProblem(description: "the cluster id '\(identity.clusterID)' cannot stand in a certificate")
        }
        let nodes = try KnownNodesFile.read(configuration.knownNodesFile)
        let statusRequest = StatusQuestion(
            claim: IdentityClaims.Claim(
                incarnation: configuration.node.incarnation.raw, nonce: IdentityClaims.Claim.processNonce),
            reach: IdentityClaims.Reach(found: log.isDamaged ? .max : log.lastIndex.raw),
            address: configuration.peerAddress
        ).encode()
        let links = try await environment.eventLoop.submit {
            let handler = RepairHandler(
                configuration, nodes: nodes, term: log.hardState.term, damageCause: damageCause, environment)
            let transport = try PeerTransport(
                configuration: configuration.transport(as: peerIdentity),
                credential: identity.credential, authoritiesPEM: identity.authorityPEM,
                eventLoop: environment.eventLoop, logger: environment.logger,
                handler: handler)
            return RepairLinks(transport, handler, statusRequest: statusRequest, environment)
        }.get()
        _ = try await links.transport.start()
        return links
    }

    /// Sets why the repair is blocked. The peers show this reason to the operator.
    package func setBlockedReason(_ text: String?) { shared.blockedReason.withLock { $0 = text } }

    /// Returns the source node that an operator has chosen through a peer since the previous call, if any.
    package func takeChosenSource() -> NodeID? { shared.chosenSource.withLock { $0.take() } }

    package func close() async { await transport.shutdown() }

    /// Sends each peer a status request that identifies this process as this node, as a running node does.
    ///
    /// - Returns: The peers, followers first. `problem` says why a peer cannot be a repair source, and is nil if it
    ///   can.
    package func sourceCandidates() async -> [(peer: NodeID, problem: String?)] {
        let requests = try? await environment.eventLoop.submit { [self] in
            let addresses = handler.value.addresses
            transport.setPeers(addresses.mapValues { PeerAddress(host: $0.host, port: Int($0.port)) })
            return addresses.keys.sorted().map {
                (
                    $0,
                    transport.request(
                        to: $0, kind: PeerRequestKind.status.rawValue, body: statusRequest,
                        timeout: PeerDesk.requestTimeout)
                )
            }
        }.get()
        var results: [(peer: NodeID, problem: String?, isLeader: Bool)] = []
        for (peer, answer) in requests ?? [] {
            let reply = try? await answer.get()
            let refusal = reply.flatMap { IdentityClaims.Refusal(rawValue: $0.status) }
            if refusal == .olderLife { environment.onEnded(IdentityClaims.Refusal.olderLife.sentence) }
            let status = reply.flatMap { NodeStatus(decoding: Array($0.body.readableBytesView)) }
            let problem: String? =
                switch status {
                case nil: refusal == nil ? "does not answer" : "reports a duplicate of this node"
                case let status?: status.integrity.damage == nil ? nil : "is damaged too"
                }
            results.append((peer, problem, status?.leader == peer.raw))
        }
        return (results.filter { !$0.isLeader } + results.filter(\.isLeader)).map { ($0.peer, $0.problem) }
    }

    func sendRequest(_ peer: NodeID, _ kind: PeerRequestKind, _ body: ByteBuffer, timeout: TimeAmount) async throws
        -> ByteBuffer
    {
        try await environment.eventLoop.flatSubmit { [transport] in
            transport.request(to: peer, kind: kind.rawValue, body: body, timeout: timeout, isBulk: true).map(\.body)
        }.get()
    }
}

/// Handles peer requests during a repair. Confined to the event loop.
private final class RepairHandler: PeerTransportHandler {
    let shared = RepairLinks.SharedState()
    /// The peers' addresses, from the known-nodes file and from the peers' own status requests.
    private(set) var addresses: [NodeID: NodeAddress]

    private let configuration: ClusterMember.Configuration
    private let nodes: [NodeRecord]
    private let environment: RepairLinks.Environment
    private let term: Term
    private let damageCause: String

    init(
        _ configuration: ClusterMember.Configuration, nodes: [NodeRecord], term: Term, damageCause: String,
        _ environment: RepairLinks.Environment
    ) {
        self.configuration = configuration
        self.nodes = nodes
        self.term = term
        self.damageCause = damageCause
        self.environment = environment
        let peers = nodes.filter { $0.state == .active && $0.id != configuration.node.id }
        addresses = Dictionary(uniqueKeysWithValues: peers.map { ($0.id, $0.peerAddress) })
    }

    /// A node that joined after the known-nodes file was written is trusted on its certificate from the cluster's CA
    /// alone.
    func standing(of node: NodeID, certificate: Certificate) -> PeerStanding {
        guard let record = nodes.first(where: { $0.id == node }) else {
            return nodes.allSatisfy { $0.id < node } ? .member : .unknown
        }
        return record.state == .active && record.publicKeys.contains(certificate.publicKeySHA256) ? .member : .unknown
    }

    func answer(kind: UInt16, body: ByteBuffer, from node: NodeID) -> EventLoopFuture<PeerReply> {
        environment.eventLoop.makeSucceededFuture(reply(to: PeerRequestKind(rawValue: kind), body, from: node))
    }

    private func reply(to kind: PeerRequestKind?, _ body: ByteBuffer, from node: NodeID) -> PeerReply {
        switch kind {
        case .status:
            if let address = StatusQuestion(decoding: body)?.address { addresses[node] = address }
            return PeerReply(status: 0, body: ByteBuffer(bytes: status.encode()))
        // The peers derive the finding about the damage from this node's status.
        case .findings: return PeerReply(status: 0, body: ByteBuffer(string: "[]"))
        case .verify: return PeerReply(json: VerificationResult.damaged(cause: damageCause))
        case .close:
            let isClosed = body.getInteger(at: body.readerIndex, as: UInt64.self).map(configuration.closeNode) ?? false
            return PeerReply(status: 0, body: ByteBuffer(repeating: 1, count: isClosed ? 1 : 0))
        case .replaceState:
            guard let source = body.getInteger(at: body.readerIndex, as: UInt64.self) else { return .none }
            shared.chosenSource.withLock { $0 = NodeID(source) }
            return PeerReply(status: 0, body: ByteBuffer())
        default: return .none
        }
    }

    private var status: NodeStatus {
        var status = NodeStatus(
            NodeBoard.Facts(term: term), id: configuration.node.id, diskFreeByteCount: nil, isDiskLow: false,
            certificateNotAfter: (try? Certificate(pem: configuration.identity.certificatePEM))?.notAfter ?? 0,
            version: configuration.version,
            stateHashes: [])
        status.role = .damaged
        status.levelMax = configuration.node.raft.featureLevelMax
        status.integrity = NodeStatus.Integrity(
            damage: damageCause, blockedReason: shared.blockedReason.withLock { $0 })
        return status
    }

    func refused(by node: NodeID, _ end: LinkEnd, note: [UInt8]) {
        if end == .removed {
            environment.onEnded("node \(configuration.node.id) was removed from the cluster, as node \(node) says")
        }
    }

    func received(_ message: Message) {}
    func connectionChanged(_ node: NodeID, isUp: Bool) {}
}
