internal import ByteCodec
internal import ClusterIdentity
internal import Crypto
internal import Encodings
internal import Logging
internal import NIOCore
internal import PeerLinks
internal import Raft
internal import Requests
internal import State

/// What a node does about other nodes: it lets them in or not, answers them, keeps the links to those of the registry, and, when it leads, brings
/// the membership in line with the registry.
///
/// Belongs to the node's event loop.
final class PeerDesk: PeerSender {
    let transport: PeerTransport
    private let handler: PeerHandler
    let node: Node
    let store: StateStore
    let logger: Logger
    let hashes: StateHashes
    let verifier: StateVerifier
    let admission: PeerAdmission
    let configuration: ClusterMember.Configuration
    let fatal: @Sendable (String) -> Void
    let ended: @Sendable (String) -> Void
    var identity: NodeIdentity { didSet { certificate = try? Certificate(pem: identity.certificatePEM) } }
    /// That of ``identity``, parsed once: each status and each check for a renewal needs it.
    private(set) var certificate: Certificate?
    /// Shown in place of ``certificate`` while that is about to expire, or is not valid.
    var extendedCertificate: Certificate?
    /// Why the last extension of the certificate failed, so that each cause is logged once.
    var extensionFailure: String?
    var identityFile: String { configuration.identityFile }
    var apiAddress: NodeAddress?
    private(set) var peerAddress: NodeAddress?

    private(set) var nodes: [NodeRecord]
    private(set) var linked: [NodeID: NodeAddress] = [:]
    var moves = PeerMoves()
    var statuses: [NodeID: (status: NodeStatus, at: NIODeadline)] = [:]
    let latest: LatestView
    var claims = IdentityClaims()
    let claim: IdentityClaims.Claim
    /// Nil until this node asks for it.
    var confirmation: IdentityConfirmation?
    var clocks = ClockLogState()
    var clockJumpFile: ClockJumpFile?
    let startedAt = NIODeadline.now()
    private var beat: RepeatedTask?
    private var beats = 0
    private var isChangingMembership = false
    private var replacementsRefused = 0
    private var isAnnouncing = false
    var isHandingOver = false
    var isSearching = false
    var conflict: LogConflict?
    var recovery: RecoveryState
    /// The last comparison of this node's state with each peer's.
    var comparisons: [NodeID: StateHashes.Comparison] = [:]
    /// See ``NodeStatus/Integrity/isOutvoted``.
    var isOutvoted = false
    /// The operator has chosen another node's state, and this process is about to restart.
    var isBeingReplaced = false
    /// The peers for whose repair an image is being made.
    var pendingImagePeers: Set<NodeID> = []
    /// Changed by ``setUpgradeHold(_:)`` and ``mergeUpgradeHold(_:)`` only.
    var hold: UpgradeHoldStore
    var isRenewing = false
    var renewal: Renewal?
    var authority = CARotationState()
    /// Gives an empty answer until the node has started to copy.
    var answerCopyQuestion: @Sendable (ByteBuffer) async -> ByteBuffer = { _ in ByteBuffer() }
    var workerQueryHandlers: [@Sendable (ByteBuffer) async -> ByteBuffer] = []

    static let beatMilliseconds: Int64 = 200
    private static let beatsPerSecond = 5
    /// Longer than a ``PeerProbe`` takes, so that a peer that it finds has time to answer.
    private static let beatsPerSearch = 25
    /// Replacements that are tried before a voter is removed without one, in beats: ten seconds.
    private static let replacementsMax = 50
    static let requestTimeout = TimeAmount.seconds(3)

    init(
        _ configuration: ClusterMember.Configuration, node: Node, store: StateStore, hashes: StateHashes, verifier: StateVerifier,
        logger: Logger, fatal: @escaping @Sendable (String) -> Void, ended: @escaping @Sendable (String) -> Void
    ) throws {
        self.configuration = configuration
        self.node = node
        self.store = store
        self.hashes = hashes
        self.verifier = verifier
        latest = LatestView()
        self.logger = logger
        self.fatal = fatal
        self.ended = ended
        identity = configuration.identity
        certificate = try? Certificate(pem: identity.certificatePEM)
        hold = try UpgradeHoldStore(path: configuration.upgradeHoldFile)
        recovery = try RecoveryState(configuration.node, store)
        claim = IdentityClaims.Claim(incarnation: configuration.node.incarnation.raw, nonce: IdentityClaims.Claim.processNonce)
        admission = PeerAdmission(ownNode: node.id)
        if let registry = try store.clusterRegistry(), admission.refresh(from: registry) {
            nodes = registry.nodes
        } else {
            nodes = try KnownNodesFile.read(configuration.knownNodesFile)
        }
        handler = PeerHandler()
        guard let name = PeerIdentity(cluster: identity.clusterID, node: identity.node) else {
            throw NodeProblem(description: "the cluster id '\(identity.clusterID)' cannot stand in a certificate")
        }
        let joins = ClusterJoinService(
            store: store, logger: logger, now: { [clock = node.clock] in clock.now }, level: { [board = node.board] in board.featureLevel },
            isLost: { [weak node, latest] peer in await node?.isLost(peer, by: latest) ?? false }, joinAuthenticator: configuration.joinAuthenticator,
            catchUp: { [weak node] in try await node?.handle.catchUp() }
        ) {
            [weak node, handler = NIOLoopBound(handler, eventLoop: node.eventLoop)] command in
            guard let node else { throw ProposalFailure.stopping }
            // The new node is given the registry, and finds this node by it.
            if let news = try await node.eventLoop.submit({ handler.value.desk?.ownNews }).get() {
                _ = try await node.handle.proposeAndWait(.cluster(.updateNode(news)))
            }
            return try await node.handle.proposeAndWait(command)
        }
        let throttle = JoinThrottle()
        transport = try PeerTransport(
            configuration: configuration.transport(as: name),
            credential: identity.credential, authoritiesPEM: identity.authorityPEM,
            additionalProtocols: configuration.protocols.merging([
                JoinProtocol.name: { channel in
                    channel.eventLoop.makeCompletedFuture {
                        try channel.pipeline.syncOperations.addHandler(JoinServerHandler(service: joins, throttle: throttle, logger: logger))
                    }
                }
            ]) { $1 }, guests: configuration.crossClusterProtocol, eventLoop: node.eventLoop, logger: logger, handler: handler)
        handler.desk = self
        node.clock.updateMembership(.none)
        startSteadyClock()
    }

    private var takesPart: Bool { confirmation?.isGiven ?? false }

    func send(_ message: Message) {
        if takesPart, !startsCampaignWithWrongClock(message) { transport.send(message) }
    }

    func receive(_ message: Message) {
        if takesPart, !startsCampaignWithWrongClock(message) { node.receive(message) }
    }

    // MARK: Beginning and end

    func begin(listeningAt address: SocketAddress) {
        peerAddress = configuration.peerAddress ?? address.port.flatMap { port in
            NodeAddress(host: configuration.listenHost, port: UInt16(port))
        }
        restoreConflict()
        restoreOutvoted()
        extendCertificateIfDue()
        linkPeers()
        checkClock()
        let bound = NIOLoopBound(self, eventLoop: node.eventLoop)
        confirmation = IdentityConfirmation(awaiting: linked.keys, at: .now())
        let interval = TimeAmount.milliseconds(Self.beatMilliseconds)
        beat = node.eventLoop.scheduleRepeatedTask(initialDelay: interval, delay: interval) { _ in bound.value.beatOnce() }
    }

    func end() {
        beat?.cancel()
        beat = nil
        updateSteadyClock()
        node.clock.close()
    }

    private func beatOnce() {
        beats += 1
        confirmation?.forgetAbsent(at: .now())
        latest.recordTick()
        refreshRegistry()
        followRecoveries()
        linkPeers()
        checkClock()
        handOverIfUnfit()
        if node.board.facts.role == .leader { reconcileMembership() }
        advanceRekeying()
        guard beats % Self.beatsPerSecond == 0 else { return }
        exchangeStatuses()
        node.probeBarrier()
        extendCertificateIfDue()
        if beats % Self.beatsPerSearch == Self.beatsPerSecond {
            discoverPeers()
            callFormerMembers()
        }
        guard conflict == nil else { return }
        announce()
        if node.clock.isPlausible { renewIfDue() }
    }

    // MARK: The registry

    /// Reads the registry without waiting for the next beat. Does nothing after ``end()``, when the store may be closed.
    func refreshRegistryIfRunning() {
        if beat != nil { refreshRegistry() }
    }

    private func refreshRegistry() {
        do {
            guard let record = try store.clusterRecord(), record.generation > admission.generation, let registry = try store.clusterRegistry(),
                admission.refresh(from: registry)
            else { return }
            nodes = registry.nodes
            try KnownNodesFile.write(nodes, to: configuration.knownNodesFile)
        } catch {
            logger.error("the registry of nodes cannot be read or kept", metadata: ["error": "\(error)"])
        }
    }

    /// Active nodes, those that the membership still names, as a removed node must hear of it, and newcomers.
    private func linkPeers() {
        let membership = node.board.facts.membership.membership
        var wanted = moves.newcomers.filter { isNewcomer($0.key) }
        for record in nodes where record.id != node.id && (record.state == .active || membership.contains(record.id)) {
            wanted[record.id] = moves.address(of: record)
        }
        guard wanted != linked else { return }
        linked = wanted
        transport.setPeers(wanted.mapValues { PeerAddress(host: $0.host, port: Int($0.port)) })
    }

    /// Whether the peer joined after the registry as this node knows it: ids only grow, and those of removed nodes are kept.
    private func isNewcomer(_ peer: NodeID) -> Bool { nodes.allSatisfy { $0.id < peer } }

    /// Members that a cluster lost before it was made anew of one survivor, which may never have heard of them, are older than the removal of the others.
    private func isYoungerThanRemovals(_ certificate: Certificate) -> Bool {
        nodes.allSatisfy { record in
            guard case .removed(let time) = record.state else { return true }
            return ClusterAuthority.issueTime(of: certificate) >= time.millisecondsSince1970 / 1_000
        }
    }

    /// By this cluster's registry as last known. Newcomers are let in for their certificates, which are of this cluster's authority: while this node
    /// was away, one of them may have become the leader, and only a leader has the registry's news.
    func standing(of peer: NodeID, _ certificate: Certificate) -> PeerStanding {
        if admission.generation > 0, admission.isAllowed(peer, publicKey: certificate.publicKeySHA256) { return .member }
        guard let record = nodes.first(where: { $0.id == peer }) else {
            return isNewcomer(peer) && isYoungerThanRemovals(certificate) ? .member : .unknown
        }
        guard record.publicKeys.contains(certificate.publicKeySHA256) else { return .unknown }
        return record.state == .active || node.board.facts.membership.membership.contains(peer) ? .member : .removed
    }

    // MARK: What the registry does not know yet

    /// What this node's record should say and does not; nil when it is right.
    var ownNews: UpdateNode? {
        guard let own = nodes.first(where: { $0.id == node.id }), own.state == .active else { return nil }
        let news = UpdateNode(id: node.id, peerAddress: peerAddress, apiAddress: apiAddress, version: configuration.version)
        let isKnown =
            own.peerAddress == news.peerAddress ?? own.peerAddress && own.apiAddress == news.apiAddress ?? own.apiAddress
            && own.version == configuration.version
        return isKnown ? nil : news
    }

    /// Puts into the registry where this node is, and where those peers are that have told this node and may not reach the leader themselves.
    private func announce() {
        let news = [ownNews].compactMap { $0 } + moves.news(nodes)
        guard !isAnnouncing, !news.isEmpty else { return }
        isAnnouncing = true
        let bound = NIOLoopBound(self, eventLoop: node.eventLoop)
        let member = node
        let task = PeriodicTask("register the addresses and releases of nodes", store, logger)
        Task {
            // Refused or not in time: the next second tries again.
            await task.runOnce {
                try await news.attemptEach { try await member.handle.proposeAndWait(.cluster(.updateNode($0))).throwIfRefused() }
            }
            member.eventLoop.execute { bound.value.isAnnouncing = false }
        }
    }

    // MARK: The membership

    private func reconcileMembership() {
        let record = node.board.facts.membership
        let insists = replacementsRefused < Self.replacementsMax
        let answering = freshStatuses().filter(\.isWorking).map { NodeID($0.id) }
        let silent = Set(linked.keys).subtracting(answering)
        guard !isChangingMembership,
            let change = MembershipPlan.next(record.membership, nodes, silent: silent, insistsOnReplacement: insists, level: targetLevel)
        else { return }
        isChangingMembership = true
        let isOwnRemoval = change.remove.contains(node.id)
        let command = isOwnRemoval ? node.transferLeadership(to: nil) : node.change(change)
        command.assumeIsolated().whenComplete { [self] result in
            isChangingMembership = false
            let outcome = (try? result.get()) ?? .unknown
            if case .membershipRefused(.notCaughtUp) = outcome, !change.remove.isEmpty { replacementsRefused += 1 } else { replacementsRefused = 0 }
            logger.log(
                level: outcome == .done ? .notice : .debug, "membership change",
                metadata: [
                    "add_learners": "\(change.addLearners)", "promote": "\(change.promote)", "remove": "\(change.remove)",
                    "feature_level": "\(change.featureLevel.map { "\($0)" } ?? "as it is")", "outcome": "\(outcome)",
                ])
        }
    }
}

/// What the transport calls. Apart from the desk, which owns the transport.
private final class PeerHandler: PeerTransportHandler {
    weak var desk: PeerDesk?

    func received(_ message: Message) { desk?.receive(message) }
    func connectionChanged(_ node: NodeID, isUp: Bool) { desk?.connectionChanged(node, isUp: isUp) }
    func peerIsUnreachable(_ node: NodeID) { desk?.node.peerIsUnreachable(node) }
    func standing(of node: NodeID, certificate: Certificate) -> PeerStanding { desk?.standing(of: node, certificate) ?? .unknown }
    func refused(by node: NodeID, _ end: LinkEnd, note: [UInt8]) { desk?.refused(by: node, end, note: note) }
    var helloNote: [UInt8] { desk?.recoveryNote.encoded ?? [] }

    func refusalNote(for node: NodeID, certificate: Certificate, note: [UInt8]) -> [UInt8]? {
        desk?.refusalNote(for: node, certificate, note: note)
    }

    func answer(kind: UInt16, body: ByteBuffer, from node: NodeID) -> EventLoopFuture<PeerReply> {
        guard let desk else { preconditionFailure("the transport is shut down before the desk goes") }
        return desk.handleRequest(kind, body, from: node)
    }
}
