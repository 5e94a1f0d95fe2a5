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

/// A node with its links to the others, its place in the registry, and what it does by itself to keep both in order.
///
/// Safe from any thread.
package final class ClusterMember: Sendable {
    package struct Configuration: Sendable {
        package var node: NodeSettings
        /// Who this node is, and the file that says so.
        package var identity: NodeIdentity
        package var identityFile: String
        /// Nil for a keyring that is in memory only, and gets no new keys.
        package var keyringFile: String?
        /// Where the nodes that are known are kept for the next start.
        package var knownNodesFile: String
        /// Where ``UpgradeHold`` is kept for the next start.
        package var upgradeHoldFile: String
        /// Where a ``LogConflict`` is kept for the next start.
        package var logConflictFile: String?
        /// Exists while ``NodeStatus/Integrity/isOutvoted``.
        package var outvotedFile: String?
        package var verificationInterval = Duration.seconds(86_400)
        /// The state must be replaced, and answers no client any more. The node is that whose state the operator has chosen. It may block.
        package var onDamage: @Sendable (StateDamage, _ source: NodeID?) -> Void = { _, _ in }
        /// Where peers may be that do not answer at their known addresses.
        package var joinAddresses: [NodeAddress] = []
        package var listenHost: String
        /// 0 lets the system choose.
        package var listenPort: Int
        /// What other nodes dial; nil for where this node listens.
        package var peerAddress: NodeAddress?
        package var version: String
        /// What else the listener for nodes serves, by the names of ALPN.
        package var protocols: [String: @Sendable (any Channel) -> EventLoopFuture<Void>] = [:]
        /// The one of ``protocols`` that is for nodes of other clusters, if there is one.
        package var guests: GuestProtocol?
        /// Closes this node for the closing of that number, and says whether it will stay so.
        package var close: @Sendable (UInt64) -> Bool = { _ in false }
        /// Brings what clients see in line with a phase of an ``AuthorityRotation``, and says whether that is done.
        package var updateClients: @Sendable (ClusterRecord) async throws -> Bool = { _ in true }
        /// Answers what another node asks by ``ClusterMember/askAudit(of:_:)``.
        package var answerAudit: @Sendable (ByteBuffer) async -> ByteBuffer = { _ in ByteBuffer() }
        /// Answers ``ClusterMember/askFindings()``, off the event loop.
        package var answerFindings: @Sendable () -> ByteBuffer = { ByteBuffer() }
        let fetchedKeys = FetchedKeys()

        package init(
            node: NodeSettings, identity: NodeIdentity, identityFile: String, knownNodesFile: String, upgradeHoldFile: String, listenHost: String,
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
    }

    package let node: Node
    /// Where this node listens for others.
    package let address: SocketAddress
    /// What the tokens of joining pods are checked with, unless the operator has given the keys.
    package let fetchedKeys: FetchedKeys
    let desk: NIOLoopBound<PeerDesk>
    let transport: PeerTransport
    let verifier: StateVerifier
    let store: StateStore
    private let latest: LatestView
    private let endDiskWatch: @Sendable () -> Void

    private init(
        node: Node, address: SocketAddress, desk: NIOLoopBound<PeerDesk>, transport: PeerTransport, latest: LatestView, store: StateStore,
        verifier: StateVerifier, fetchedKeys: FetchedKeys, logger: Logger
    ) {
        self.verifier = verifier
        self.fetchedKeys = fetchedKeys
        self.latest = latest
        self.node = node
        endDiskWatch = DiskWatch.start(watching: node, into: latest, logger)
        self.address = address
        self.desk = desk
        self.transport = transport
        self.store = store
    }

    /// Opens the node's data, listens for peers and calls them.
    ///
    /// - Parameters:
    ///   - eventLoop: Where the core and the links live; nothing else should.
    ///   - fatal: The process must end without another acknowledgement.
    ///   - ended: The node was removed from the cluster, or stopped for another good reason; the process should end.
    /// - Throws: As ``Node/start(_:store:eventLoop:logger:listener:fatal:peers:)``; what the system says about the address.
    package static func start(
        _ configuration: Configuration, store: StateStore, eventLoop: any EventLoop, logger: Logger,
        fatal: @escaping @Sendable (String) -> Void, ended: @escaping @Sendable (String) -> Void
    ) async throws -> ClusterMember {
        let hashes = StateHashes()
        let box = NIOLoopBoundBox.makeEmptyBox(valueType: PeerDesk.self, eventLoop: eventLoop)
        let verifier = StateVerifier(store: store, interval: configuration.verificationInterval, logger: logger) { configuration.onDamage($0, nil) }
        var isStarted = false
        defer { if !isStarted { verifier.close() } }
        var listener = Node.Listener { reason in
            switch reason {
            case .retired(let generation):
                ended("this node was removed from the cluster (membership generation \(generation)); its data may be deleted")
            case .storage(let fault): fatal("the log cannot be written (\(fault)); check the disk, then start the node again")
            case .violation(.unsupportedFeatureLevel): fatal(OpenedLog.newerLevel)
            case .violation(.committedEntryRewritten(let index)): box.value?.record(LogConflict(index: index.raw))
            case .violation(let violation): fatal("the node found that its data contradicts the cluster's (\(violation)); replace this node")
            }
        }
        listener.handleApplyFailure = { verifier.handle(applyFailure: $0) }
        let node = try await Node.start(
            configuration.node, store: store, eventLoop: eventLoop, logger: logger, listener: listener, hashes: hashes, fatal: fatal
        ) { node in
            let desk = try PeerDesk(
                configuration, node: node, store: store, hashes: hashes, verifier: verifier, logger: logger, fatal: fatal, ended: ended)
            box.value = desk
            return desk
        }
        let (desk, transport, latest) = try await eventLoop.submit {
            guard let desk = box.value else { preconditionFailure("the node made it a moment ago") }
            return (NIOLoopBound(desk, eventLoop: eventLoop), desk.transport, desk.latest)
        }.get()
        let address = try await transport.start()
        try await eventLoop.submit { desk.value.begin(listeningAt: address) }.get()
        isStarted = true
        return ClusterMember(
            node: node, address: address, desk: desk, transport: transport, latest: latest, store: store, verifier: verifier,
            fetchedKeys: configuration.fetchedKeys, logger: logger)
    }

    /// For work in the cluster's own name, by the wall clock.
    package var handle: StateHandle { node.handle }

    // MARK: The registry

    /// Changes the registry of nodes. Returns when the change is applied and visible here.
    package func change(_ command: State.Command) async throws -> Outcome { try await node.handle.change(command) }

    /// What this node shows to others now.
    package func credential() async throws -> Credential { try await node.eventLoop.submit { [desk] in desk.value.shownCredential }.get() }

    /// The date for a certificate that cannot wait, in seconds since 1970. While no majority has agreed on the time, it is the date of this node's
    /// own certificate, which a majority once confirmed.
    package func certificateTime() async throws -> Int64 {
        if let now = node.clock.trustedNow { return now.millisecondsSince1970 / 1_000 }
        return ClusterAuthority.issueTime(of: try Certificate(pem: try await credential().certificatePEM))
    }

    package func registry() throws -> ClusterRegistry? { try store.clusterRegistry() }

    package func podTrust() throws -> PodTrust? { try store.podTrust() }

    /// Whether the state still comes to the layout of the cluster's level.
    package func isMigrating() throws -> Bool { try store.isMigrating() }

    /// This node's own record says what clients should call.
    package func announce(apiAddress: NodeAddress) {
        node.eventLoop.execute { [desk] in desk.value.apiAddress = apiAddress }
    }

    // MARK: What is known

    /// Asks every peer how it stands, and waits until each has answered or failed to.
    package func look() async throws -> ClusterView {
        try await node.eventLoop.flatSubmit { [desk] in desk.value.askStatuses().map { desk.value.view() } }.get()
    }

    /// Tells a peer to close, which takes no majority; see ``Configuration/close``.
    package func close(_ peer: NodeID, closing number: UInt64) async -> Bool {
        let answer = try? await node.eventLoop.flatSubmit { [desk] in desk.value.ask(peer, .close, ByteBuffer(integer: number)) }.get()
        return answer?.readableBytes == 1
    }

    /// Asks a peer about its audit trail. One of a release without a trail answers nothing.
    package func askAudit(of peer: NodeID, _ question: ByteBuffer) async throws -> ByteBuffer {
        try await node.eventLoop.flatSubmit { [transport] in
            transport.request(to: peer, kind: PeerQuestion.audit.rawValue, body: question, timeout: .seconds(20)).map(\.body)
        }.get()
    }

    /// What needs attention, by the peers that answer.
    package func askFindings() async throws -> [UInt64: ByteBuffer] {
        try await node.eventLoop.flatSubmit { [desk] in desk.value.askFindings() }.get()
    }

    /// As ``DiskWatch`` has last seen it.
    package var isDiskHanging: Bool { latest.isDiskHanging.load(ordering: .relaxed) }
    package var isDiskSlow: Bool { latest.isDiskSlow.load(ordering: .relaxed) }

    /// Asks a peer about the audit trails that it has, beside the messages of the core.
    package func askAboutCopies(_ peer: NodeID, _ question: ByteBuffer, seconds: Int64) async throws -> ByteBuffer {
        try await node.eventLoop.flatSubmit { [transport] in
            transport.request(to: peer, kind: PeerQuestion.auditCopies.rawValue, body: question, timeout: .seconds(seconds), isBulk: true).map(\.body)
        }.get()
    }

    /// Says how ``askAboutCopies(_:_:seconds:)`` of other nodes is answered from now on.
    package func answerCopyQuestions(with answer: @escaping @Sendable (ByteBuffer) async -> ByteBuffer) {
        node.eventLoop.execute { [desk] in desk.value.answerCopyQuestion = answer }
    }

    /// Asks all peers about the clients that ask them for work. Nil stands for a peer that does not answer, or may not know the question.
    package func askAboutWorkers(_ question: ByteBuffer) async throws -> [ByteBuffer?] {
        try await node.eventLoop.flatSubmit { [desk] in desk.value.askAboutWorkers(question) }.get()
    }

    /// Says how ``askAboutWorkers(_:)`` of other nodes is answered from now on.
    package func answerWorkerQuestions(with answer: @escaping @Sendable (ByteBuffer) -> ByteBuffer) {
        node.eventLoop.execute { [desk] in desk.value.answerWorkerQuestion = answer }
    }

    /// What was seen at most a second ago, without waiting; nil in the first second.
    package var lastView: ClusterView? { latest.withLock { $0 } }

    /// Hands the leadership over, whoever leads.
    ///
    /// - Returns: Nil when done, else a sentence.
    package func transferLeadership(to target: NodeID?) async throws -> String? {
        try await node.eventLoop.flatSubmit { [desk] in desk.value.transferLeadership(to: target) }.get()
    }

    /// Whether the cluster stays at its level until the operator says otherwise. Returns when the nodes that answer have heard of it.
    ///
    /// - Returns: Nil when done, else a sentence.
    package func holdUpgrade(_ isHeld: Bool) async throws -> String? {
        let hold = try await node.eventLoop.submit { [desk] in
            try desk.value.setHold(isHeld)
            return desk.value.hold.latest
        }.get()
        // They ask once a second.
        for _ in 0..<25 {
            try await Task.sleep(for: .milliseconds(200))
            if try await look().others.allSatisfy({ $0.upgradeHold ?? hold == hold }) { return nil }
        }
        return "this node has noted it, but not every other node has heard of it yet; run the command again"
    }

    /// For the leader that has reserved the term; see ``Rekeying``.
    func makeKeys(term: UInt32) async throws {
        guard let path = try await node.eventLoop.submit({ [desk] in desk.value.configuration.keyringFile }).get() else {
            throw NodeProblem(description: "this node has no keyring file")
        }
        try store.keyring.makeKeys(term: term, at: path)
    }

    /// Before the node stops: somebody else leads, if somebody else can.
    package func handOver() async {
        guard node.board.facts.role == .leader, node.board.facts.membership.membership.voters.count > 1 else { return }
        // Whatever comes of it, the node stops.
        _ = try? await node.eventLoop.flatSubmit { [desk] in desk.value.handOver(to: nil) }.get()
    }

    package func close() async {
        endDiskWatch()
        verifier.close()
        try? await node.eventLoop.submit { [desk] in desk.value.end() }.get()
        await transport.shutdown()
        await node.close()
    }
}

extension Node {
    /// How long a node must have been silent until another one may take its place without an operator, in seconds: longer than a restart takes.
    private static let silenceSeconds = 10

    /// Looks for so long whether a node stays silent for everybody.
    func isLost(_ peer: NodeID, by latest: LatestView) async -> Bool {
        for _ in 0..<Self.silenceSeconds {
            let voters = board.facts.membership.membership.allVoters
            guard let view = latest.withLock({ $0 }), view.isSilent(peer, for: voters) else { return false }
            guard (try? await Task.sleep(for: .seconds(1))) != nil else { return false }
        }
        return true
    }
}

/// What was last known of the cluster, for threads other than the node's.
final class LatestView: Sendable {
    /// When the node's event loop was last at work, by ``Telemetry/MonotonicClock``.
    private let beatAt = Atomic<UInt64>(MonotonicClock.nanoseconds)
    let isDiskHanging = Atomic(false)
    let isDiskSlow = Atomic(false)

    func noteBeat() { beatAt.store(MonotonicClock.nanoseconds, ordering: .relaxed) }
    var secondsSinceBeat: Double { Double(MonotonicClock.nanoseconds &- beatAt.load(ordering: .relaxed)) / 1e9 }

    private let view = Mutex<ClusterView?>(nil)

    func withLock<Result: Sendable>(_ body: (inout sending ClusterView?) -> sending Result) -> Result { view.withLock(body) }
}
