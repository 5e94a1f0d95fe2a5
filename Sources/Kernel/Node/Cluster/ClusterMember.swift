package import ClusterIdentity
package import Crypto
package import Encodings
internal import Keyring
package import Logging
package import NIOCore
internal import PeerLinks
package import Raft
package import State
internal import Synchronization
package import TLS
internal import Telemetry

/// A running cluster node: the ``Node`` itself, its links to peers, its registry entry, and the background work that
/// maintains them.
///
/// Thread-safe.
package final class ClusterMember: Sendable {
    package struct Configuration: Sendable {
        package var node: NodeSettings
        /// This node's identity. It is stored in `identityFile`.
        package var identity: NodeIdentity
        package var identityFile: String
        /// Nil for an in-memory keyring, which never gets new keys.
        package var keyringFile: String?
        /// The file that stores the known nodes across restarts.
        package var knownNodesFile: String
        /// The file that stores the ``UpgradeHold`` across restarts.
        package var upgradeHoldFile: String
        /// The path of the ``ClockJumpFile``. Nil makes the node accept every jump of the clocks.
        package var clockJumpFile: String?
        /// The file that stores a ``LogConflict`` across restarts.
        package var logConflictFile: String?
        /// A marker file that exists while this node's state differs from the majority's
        /// (``NodeStatus/Integrity/isOutvoted``).
        package var divergenceMarkerFile: String?
        package var verificationInterval = Duration.seconds(86_400)
        /// Called when the state must be replaced and no longer serves clients. `source` is the node whose state the
        /// operator has chosen, if any. The callback may block.
        package var onDamage: @Sendable (StateDamage, _ source: NodeID?) -> Void = { _, _ in }
        /// The addresses to probe for peers that do not respond at their known addresses.
        package var joinAddresses: [NodeAddress] = []
        package var listenHost: String
        /// 0 lets the system choose.
        package var listenPort: Int
        /// The address that other nodes dial; nil to use the listen address.
        package var peerAddress: NodeAddress?
        package var version: String
        /// Additional protocols that the peer listener serves, by ALPN name.
        package var protocols: [String: @Sendable (any Channel) -> EventLoopFuture<Void>] = [:]
        /// The entry of ``protocols``, if any, that serves nodes of other clusters.
        package var crossClusterProtocol: ExternalPeerProtocol?
        /// Closes this node for the close request with that number, so that it stays sealed until an operator opens it.
        /// Returns whether that was persisted.
        package var closeNode: @Sendable (UInt64) -> Bool = { _ in false }
        /// Updates the trust bundle and the API certificate for the current phase of a ``CARotation``. Returns whether
        /// the update is complete.
        package var updateClientTrust: @Sendable (ClusterRecord) async throws -> Bool = { _ in true }
        /// Handles another node's ``ClusterMember/queryAudit(of:_:)``.
        package var auditQueryHandler: @Sendable (ByteBuffer) async -> ByteBuffer = { _ in ByteBuffer() }
        /// Handles another node's ``ClusterMember/queryFindings(refreshing:)``. Called off the event loop.
        package var findingsQueryHandler: @Sendable (_ isRefreshing: Bool) async -> ByteBuffer = { _ in ByteBuffer() }
        /// Provides ``NodeStatus/apiCertificate``. Called on the event loop.
        package var apiCertificate: @Sendable () -> NodeStatus.APICertificate? = { nil }
        /// Nil refuses every node that joins without a join token.
        package var joinAuthenticator: (any JoinAuthenticator)?

        package init(
            node: NodeSettings, identity: NodeIdentity, identityFile: String, knownNodesFile: String,
            upgradeHoldFile: String, listenHost: String,
            listenPort: Int, peerAddress: NodeAddress?, version: String
        ) {
            self.node = node
            self.identity = identity
            self.identityFile = identityFile
            self.knownNodesFile = knownNodesFile
            self.upgradeHoldFile = upgradeHoldFile
            self.listenHost = listenHost
            self.listenPort = listenPort
            self.peerAddress = peerAddress
            self.version = version
        }

        /// The settings of the links, which refuse the nodes of releases that cannot reach the oldest served level.
        func transport(as identity: PeerIdentity) -> PeerTransportConfiguration {
            var transport = PeerTransportConfiguration(
                identity: identity, listenHost: listenHost, listenPort: listenPort, buildVersion: version)
            transport.acceptsBuildVersion = { FeatureLevel.oldestServed.isSupported(to: $0) }
            return transport
        }
    }

    package let node: Node
    /// The address on which this node listens for peers.
    package let address: SocketAddress
    let peerService: NIOLoopBound<PeerDesk>
    let transport: PeerTransport
    let verifier: StateVerifier
    let store: StateStore
    private let latestView: LatestView
    private let stopDiskWatchdog: @Sendable () -> Void

    private init(
        node: Node, address: SocketAddress, peerService: NIOLoopBound<PeerDesk>, transport: PeerTransport,
        latestView: LatestView, store: StateStore,
        verifier: StateVerifier, logger: Logger
    ) {
        self.verifier = verifier
        self.latestView = latestView
        self.node = node
        stopDiskWatchdog = DiskWatchdog.start(watching: node, into: latestView, logger)
        self.address = address
        self.peerService = peerService
        self.transport = transport
        self.store = store
    }

    /// Opens the node's data, listens for peers, and connects to them.
    ///
    /// - Parameters:
    ///   - eventLoop: The event loop for the Raft core and the peer links. Nothing else should run on it.
    ///   - fatal: Called when the process must exit without acknowledging anything more.
    ///   - ended: Called when the node was removed from the cluster, or stopped for another valid reason. The process
    ///     should then exit.
    /// - Throws: The errors of ``Node/start(_:store:eventLoop:logger:listener:fatal:peers:)``, or a system error about
    ///   the listen address.
    package static func start(
        _ configuration: Configuration, store: StateStore, eventLoop: any EventLoop, logger: Logger,
        fatal: @escaping @Sendable (String) -> Void, ended: @escaping @Sendable (String) -> Void
    ) async throws -> ClusterMember {
        let hashes = StateHashes()
        let peerServiceBox = NIOLoopBoundBox.makeEmptyBox(valueType: PeerDesk.self, eventLoop: eventLoop)
        let verifier = StateVerifier(store: store, interval: configuration.verificationInterval, logger: logger) {
            configuration.onDamage($0, nil)
        }
        var isStarted = false
        defer { if !isStarted { verifier.close() } }
        var listener = Node.Listener { reason in
            switch reason {
            case .retired(let generation):
                ended(
                    "this node was removed from the cluster (membership generation \(generation)); its data may be deleted"
                )
            case .storage(let fault):
                fatal("the log cannot be written (\(fault)); check the disk, then start the node again")
            case .violation(.unsupportedFeatureLevel): fatal(OpenedLog.newerLevel)
            case .violation(.committedEntryRewritten(let index)):
                peerServiceBox.value?.record(LogConflict(index: index.raw))
            case .violation(let violation):
                fatal("the node found that its data contradicts the cluster's (\(violation)); replace this node")
            }
        }
        listener.handleApplyFailure = { verifier.checkForDamage(applyFailure: $0) }
        let node = try await Node.start(
            configuration.node, store: store, eventLoop: eventLoop, logger: logger, listener: listener, hashes: hashes,
            fatal: fatal
        ) { node in
            let desk = try PeerDesk(
                configuration, node: node, store: store, hashes: hashes, verifier: verifier, logger: logger,
                fatal: fatal, ended: ended)
            peerServiceBox.value = desk
            return desk
        }
        let (desk, transport, latest) = try await eventLoop.submit {
            guard let desk = peerServiceBox.value else { preconditionFailure("the node made it a moment ago") }
            return (NIOLoopBound(desk, eventLoop: eventLoop), desk.transport, desk.latest)
        }.get()
        let address = try await transport.start()
        try await eventLoop.submit { desk.value.begin(listeningAt: address) }.get()
        isStarted = true
        return ClusterMember(
            node: node, address: address, peerService: desk, transport: transport, latestView: latest, store: store,
            verifier: verifier,
            logger: logger)
    }

    /// Gives access to the state for work that the cluster does on its own behalf, timed by the wall clock.
    package var stateHandle: StateHandle { node.handle }

    // MARK: The registry

    /// Proposes a cluster-wide command, such as a change of the node registry. Returns once it is applied and visible
    /// on this node.
    package func proposeAndWait(_ command: State.Command) async throws -> Outcome {
        try await node.handle.proposeAndWait(command)
    }

    /// Returns the TLS credential that this node currently presents to others.
    package func credential() async throws -> Credential {
        try await node.eventLoop.submit { [peerService] in peerService.value.shownIdentity.credential }.get()
    }

    /// Returns the issue time for a certificate that cannot wait, in seconds since 1970. Until a majority agrees on the
    /// time, this is the issue time of this node's own certificate, which a majority once confirmed.
    package func certificateTime() async throws -> Int64 {
        if let now = node.clock.trustedNow { return now.millisecondsSince1970 / 1_000 }
        return ClusterAuthority.issueTime(of: try Certificate(pem: try await credential().certificatePEM))
    }

    package func registry() throws -> ClusterRegistry? { try store.clusterRegistry() }

    /// Whether the state is still being migrated to the layout of the cluster's feature level.
    package func isMigrating() throws -> Bool { try store.isMigrating() }

    /// Publishes the API address for clients in this node's registry record, and returns once that is applied here and
    /// stored in the ``KnownNodesFile``. After a failure, the node tries again every second by itself.
    package func register(apiAddress: NodeAddress) async throws {
        let news = try await node.eventLoop.submit { [peerService] () -> UpdateNode? in
            let desk = peerService.value
            desk.apiAddress = apiAddress
            return desk.conflict == nil ? desk.ownNews : nil
        }.get()
        guard let news else { return }
        try await proposeAndWait(.cluster(.updateNode(news))).throwIfRefused()
        try await node.eventLoop.submit { [peerService] in peerService.value.refreshRegistryIfRunning() }.get()
    }

    // MARK: Peer queries

    /// Requests every peer's status, and returns the resulting view once each request has completed or failed.
    package func refreshView() async throws -> ClusterView {
        try await node.eventLoop.flatSubmit { [peerService] in
            peerService.value.askStatuses().map { peerService.value.view() }
        }.get()
    }

    /// Asks all peers to commit the entries that they have applied, and returns at once.
    package func requestCommits() { node.eventLoop.execute { [peerService] in peerService.value.requestCommits() } }

    /// Asks a peer to stay sealed until an operator opens it. This needs no quorum.
    ///
    /// - Parameter closeNumber: Identifies the operator's close request.
    /// - Returns: Whether the peer has persisted the request.
    package func closePeer(_ peer: NodeID, closing closeNumber: UInt64) async -> Bool {
        let answer = try? await node.eventLoop.flatSubmit { [peerService] in
            peerService.value.sendRequest(peer, .close, ByteBuffer(integer: closeNumber))
        }.get()
        return answer?.readableBytes == 1
    }

    /// Queries a peer's audit trail.
    package func queryAudit(of peer: NodeID, _ query: ByteBuffer) async throws -> ByteBuffer {
        try await node.eventLoop.flatSubmit { [transport] in
            transport.request(to: peer, kind: PeerRequestKind.audit.rawValue, body: query, timeout: .seconds(20)).map(
                \.body)
        }.get()
    }

    /// Returns the findings of each peer that responds, by node ID.
    ///
    /// - Parameter isRefreshing: Whether each peer runs its checks first.
    package func queryFindings(refreshing isRefreshing: Bool) async throws -> [UInt64: ByteBuffer] {
        try await node.eventLoop.flatSubmit { [peerService] in
            peerService.value.queryFindings(refreshing: isRefreshing)
        }.get()
    }

    /// Whether the disk was hung at the latest sample of ``DiskWatchdog``.
    package var isDiskHanging: Bool { latestView.isDiskHanging.load(ordering: .relaxed) }
    package var isDiskSlow: Bool { latestView.isDiskSlow.load(ordering: .relaxed) }

    /// Queries the audit trail copies that a peer holds. The request is sent as bulk traffic, apart from Raft messages.
    package func queryAuditCopies(_ peer: NodeID, _ query: ByteBuffer, timeoutSeconds: Int64) async throws -> ByteBuffer
    {
        try await node.eventLoop.flatSubmit { [transport] in
            transport.request(
                to: peer, kind: PeerRequestKind.auditCopies.rawValue, body: query, timeout: .seconds(timeoutSeconds),
                isBulk: true
            ).map(\.body)
        }.get()
    }

    /// Sets the handler for other nodes' ``queryAuditCopies(_:_:seconds:)``.
    package func handleAuditCopyQueries(with handler: @escaping @Sendable (ByteBuffer) async -> ByteBuffer) {
        node.eventLoop.execute { [peerService] in peerService.value.answerCopyQuestion = handler }
    }

    /// Queries all peers about the clients that call them regularly. A nil element stands for a peer that did not
    /// respond.
    package func queryWorkers(_ query: ByteBuffer) async throws -> [ByteBuffer?] {
        try await node.eventLoop.flatSubmit { [peerService] in peerService.value.queryWorkers(query) }.get()
    }

    /// Adds a handler for other nodes' ``queryWorkers(_:)``. It returns no bytes for a query that is not its own.
    package func handleWorkerQueries(with handler: @escaping @Sendable (ByteBuffer) async -> ByteBuffer) {
        node.eventLoop.execute { [peerService] in peerService.value.workerQueryHandlers.append(handler) }
    }

    /// The cached view of the cluster, at most a second old. Nil during the first second.
    package var lastView: ClusterView? { latestView.withLock { $0 } }

    /// Transfers the leadership, from whichever node currently leads.
    ///
    /// - Returns: Nil on success; otherwise an error message.
    package func transferLeadership(to target: NodeID?) async throws -> String? {
        try await node.eventLoop.flatSubmit { [peerService] in peerService.value.transferLeadership(to: target) }.get()
    }

    /// Sets whether the cluster stays at its feature level until the operator releases it. Returns once all responding
    /// nodes have received the change.
    ///
    /// - Returns: Nil on success; otherwise an error message.
    package func holdUpgrade(_ isHeld: Bool) async throws -> String? {
        let hold = try await node.eventLoop.submit { [peerService] in
            try peerService.value.setUpgradeHold(isHeld)
            return peerService.value.hold.latest
        }.get()
        // Peers pick up the change with their status request, once a second.
        for _ in 0..<25 {
            try await Task.sleep(for: .milliseconds(200))
            if try await refreshView().peerStatuses.allSatisfy({ $0.upgradeHold ?? hold == hold }) { return nil }
        }
        return "this node has noted it, but not every other node has heard of it yet; run the command again"
    }

    /// Generates the keys of a key term. Called on the leader that reserved the term; see ``Rekeying``.
    func makeKeys(term: UInt32) async throws {
        guard
            let path = try await node.eventLoop.submit({ [peerService] in peerService.value.configuration.keyringFile })
                .get()
        else {
            throw NodeProblem(description: "this node has no keyring file")
        }
        try store.keyring.generateKeys(term: term, at: path)
    }

    /// Transfers the leadership away before this node stops, if it leads and another voter exists.
    package func resignLeadership() async {
        guard node.board.facts.role == .leader, node.board.facts.membership.membership.voters.count > 1 else { return }
        // The node stops whether or not the transfer succeeds.
        _ = try? await node.eventLoop.flatSubmit { [peerService] in peerService.value.handOver(to: nil) }.get()
    }

    package func close() async {
        stopDiskWatchdog()
        verifier.close()
        try? await node.eventLoop.submit { [peerService] in peerService.value.end() }.get()
        await transport.shutdown()
        await node.close()
    }
}

extension Node {
    /// How many seconds a node must be silent before another node may replace it without an operator. This is longer
    /// than a restart takes.
    private static let lostNodeTimeoutSeconds = 10

    /// Watches for ``lostNodeTimeoutSeconds``, and returns whether the peer stayed unreachable from all nodes.
    func isLost(_ peer: NodeID, by latestView: LatestView) async -> Bool {
        for _ in 0..<Self.lostNodeTimeoutSeconds {
            let voters = board.facts.membership.membership.allVoters
            guard let view = latestView.withLock({ $0 }), view.isUnreachable(peer, for: voters) else { return false }
            guard (try? await Task.sleep(for: .seconds(1))) != nil else { return false }
        }
        return true
    }
}

/// The latest view of the cluster and of the disk's health, for threads other than the node's event loop.
final class LatestView: Sendable {
    /// When the node's event loop last ticked, by ``Telemetry/MonotonicClock``.
    private let lastTickAt = Atomic<UInt64>(MonotonicClock.nanoseconds)
    let isDiskHanging = Atomic(false)
    let isDiskSlow = Atomic(false)

    func recordTick() { lastTickAt.store(MonotonicClock.nanoseconds, ordering: .relaxed) }
    var secondsSinceTick: Double { Double(MonotonicClock.nanoseconds &- lastTickAt.load(ordering: .relaxed)) / 1e9 }

    private let view = Mutex<ClusterView?>(nil)

    func withLock<Result: Sendable>(_ body: (inout sending ClusterView?) -> sending Result) -> Result {
        view.withLock(body)
    }
}
