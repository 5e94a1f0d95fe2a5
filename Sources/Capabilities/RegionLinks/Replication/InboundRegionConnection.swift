internal import ByteCodec
internal import ClusterIdentity
internal import Crypto
internal import Logging
internal import NIOCore
internal import NIOPosix
internal import Replicas
internal import Requests
internal import State
internal import Synchronization
internal import TLS

/// An inbound connection from a node of another region. Handles its requests one at a time.
///
/// Every request checks again that the region is paired and the certificate is valid, so a link ends soon after its
/// region is removed.
final class InboundRegionConnection: Sendable {
    /// Maximum size of a request or response, in bytes. A batch is much smaller.
    static let frameBytesMax = 1 << 20
    /// How long to wait for the next request. An idle caller sends greetings more often than this.
    static let idleTimeout = TimeAmount.seconds(60)
    /// How long a fetch long-polls while nothing is pending.
    private static let longPollTimeout = Duration.seconds(10)

    private let localCluster: LocalClusterContext
    private let certificate: Certificate
    /// The inputs of the certificate's last successful verification, which is too costly to repeat for each request.
    private let lastVerified = Mutex<(caPEM: String, second: Int64)?>(nil)
    /// The outbox that the caller fetches from, and the mode that it was made for; nil until it opens a session.
    private let outbox = Mutex<(source: any DeliverySource, mode: LinkMode)?>(nil)
    /// The caller's cluster. It has no rights until a greeting is judged.
    private let remote = Mutex(RemoteCluster(verdict: .refused))

    init(_ certificate: Certificate, of localCluster: LocalClusterContext) {
        self.certificate = certificate
        self.localCluster = localCluster
    }

    deinit { localCluster.senderTracker.remove(ObjectIdentifier(self)) }

    /// - Returns: Nil if the caller is no longer authorized.
    func answer(_ request: RegionFrame) async -> RegionFrame? {
        defer { request.body.wipe() }
        guard let caller = authenticatedRegion(isGreeting: request.kind == .greet) else { return nil }
        do {
            return try await answer(request, from: caller)
        } catch RegionLinkFailure.wrongCluster {
            return nil
        } catch let refusal as RegionRefusal {
            return refusal.frame
        } catch is DecodingFailure {
            return RegionRefusal.malformed.frame
        } catch {
            localCluster.logger.debug(
                "cannot serve a request from a region",
                metadata: ["region": "\(caller.region.name)", "reason": "\(error)"])
            return RegionRefusal.unavailable.frame
        }
    }

    /// Returns the paired region of the certificate's cluster, provided that this same region's CA verifies the
    /// certificate.
    ///
    /// A node that is no member may only greet, to get its verdict. If its cluster is approved, it may also compare.
    private func authenticatedRegion(isGreeting: Bool = false) -> RegionRecord? {
        do {
            let store = localCluster.store
            guard let record = try store.replicas.regions().first(where: { $0.node(of: certificate) != nil }) else {
                return nil
            }
            if !isGreeting, !record.isCurrentNode(certificate) {
                guard let id = remote.withLock({ $0.timeline }),
                    try store.replicas.succession(ofRegion: record.region.name).isApproved(id, at: localCluster.clock())
                else { return nil }
            }
            let inputs = (caPEM: record.region.caPEM, second: localCluster.clock().millisecondsSince1970 / 1_000)
            if lastVerified.withLock({ $0.map { $0 != inputs } ?? true }) {
                try certificate.verify(
                    against: record.region.caCertificates, for: .clientAuthentication, now: inputs.second,
                    ignoresAuthorityDates: true)
                lastVerified.withLock { $0 = inputs }
            }
            return record
        } catch {
            return nil
        }
    }

    /// Stores each part of a greeting independently, since a cluster with a low disk may accept only some.
    private func store(_ greeting: GreetingRequest, of caller: RegionRecord) async {
        let region = caller.region
        func task(_ part: String) -> PeriodicTask {
            PeriodicTask("store the \(part) of region \(region.name)", localCluster.store, localCluster.logger)
        }
        await task("nodes").runOnce { try await localCluster.updateMembership(greeting.members, of: caller) }
        await task("release").runOnce { try await localCluster.updateLevel(greeting.level, ofRegion: region.name) }
        await task("authority").runOnce {
            try await localCluster.applyCAUpdate(greeting.caUpdate, of: region, from: certificate)
        }
    }

    /// Responds even if this cluster cannot write, so that the caller sees it is alive. The next greeting repeats the
    /// information.
    private func respond(to greeting: GreetingRequest, from region: String) async throws -> GreetingResponse {
        var judged: RemoteCluster?
        do {
            judged = try await SuccessionArbiter(
                localCluster: localCluster, group: MultiThreadedEventLoopGroup.singleton, region: region,
                certificate: certificate, introduction: greeting.introduction
            ).judge()
            try localCluster.predecessorTracker.recordGreeting(
                greeting.introduction, from: region, in: localCluster.store)
        } catch is ProposalFailure {
            judged = nil
        }
        remote.withLock { $0 = judged ?? RemoteCluster(verdict: .refused) }
        if let judged, try localCluster.isIncumbent(judged, of: region),
            let caller = try localCluster.store.replicas.region(region)
        {
            await store(greeting, of: caller)
        }
        guard let caller = try localCluster.store.replicas.region(region) else { throw RegionRefusal.unavailable }
        var introduction = try localCluster.introduction(to: caller, judging: judged)
        guard caller.isCurrentNode(certificate) else {
            // Tells a node that may be stolen nothing about this cluster's nodes.
            introduction.members = RegionMembership()
            introduction.endpoints = []
            return GreetingResponse(
                dialsCaller: true, endpoints: [], members: RegionMembership(), level: try localCluster.store.level(),
                introduction: introduction)
        }
        if greeting.introduction.isProbe {
            var hasQuorum = true
            do { try await localCluster.handle.catchUpUnlessStalled() } catch { hasQuorum = error == .diskFull }
            // A lagging node of a reverted cluster would otherwise pass for its original.
            introduction = try localCluster.introduction(to: caller, judging: judged)
            if !hasQuorum { introduction.claimsRegion = false }
        }
        let isLinked = localCluster.senderTracker.hasSender(in: region, at: localCluster.runtime.now)
        return GreetingResponse(
            dialsCaller: !caller.region.endpoints.isEmpty,
            endpoints: try localCluster.store.replicas.deliveryPermission(to: region).isAllowed
                ? caller.configuredEndpoints.local ?? localCluster.endpoints() : [],
            members: try localCluster.membership(for: caller), level: try localCluster.store.level(),
            caUpdate: try localCluster.caUpdate(for: caller), introduction: introduction,
            senderStatus: caller.session == 0 ? .noSession : isLinked ? .mayBeLinked : .notLinkedToThisNode)
    }

    private func answer(_ request: RegionFrame, from caller: RegionRecord) async throws -> RegionFrame {
        let region = caller.region.name
        let remote = remote.withLock { $0 }
        if request.kind != .greet { try await answerChallenge(to: caller) }
        switch request.kind {
        case .greet:
            guard let greeting = try GreetingRequest.decode(request.body) else {
                return try await refuseLevel(of: caller)
            }
            // A caller that has noticed its revert keeps its link, but is no longer the cluster that is challenged.
            if greeting.introduction.timeline.id == remote.timeline { try await answerChallenge(to: caller) }
            let response = try await respond(to: greeting, from: region)
            return RegionFrame(kind: .greeted, body: response.body)
        case .beginSession:
            try localCluster.checkMayReceive(from: remote, of: caller)
            return RegionFrame(kind: .sessionBegun, body: try await localCluster.beginSession(from: region).body)
        case .deliver:
            let delivery = try Delivery(decoding: request.body)
            let answer = try await localCluster.answer(delivery, from: remote, of: caller)
            // A cluster that still yields only reads the checkpoint, and nobody must yield to it.
            if delivery.session != ReadOnlyOutbox.session, delivery.kind != .checkpoint {
                localCluster.senderTracker.recordDelivery(
                    from: region, over: ObjectIdentifier(self), at: localCluster.runtime.now)
            }
            return RegionFrame(kind: .delivered, body: answer)
        case .openSession, .fetch:
            // Least privilege: a region that can be dialled has no need to fetch, so it may not.
            guard caller.region.endpoints.isEmpty else { throw RegionRefusal.malformed }
            guard try localCluster.maySend(to: remote, of: caller) else { throw RegionRefusal.sessionEnded }
            if request.kind == .fetch { return try await fetch(after: request.body, for: region) }
            let (start, mode) = (try SessionStart(decoding: request.body), try localCluster.linkMode(for: caller))
            let source: any DeliverySource =
                if mode.isPaused || start.number == ReadOnlyOutbox.session {
                    ReadOnlyOutbox(to: region, in: mode, of: localCluster)
                } else {
                    try await Outbox(start, to: region, of: localCluster)
                }
            outbox.withLock { $0 = (source, mode) }
            return RegionFrame(kind: .sessionOpened, body: ByteBuffer())
        case .refusal, .pair, .paired, .greeted, .sessionBegun, .delivered, .sessionOpened, .fetched:
            throw RegionRefusal.malformed
        }
    }

    /// A cluster below `FeatureLevel.oldestServed` gets no rights. It still counts as alive, so that no successor takes
    /// its place.
    private func refuseLevel(of caller: RegionRecord) async throws -> RegionFrame {
        let region = caller.region.name
        if caller.isCurrentNode(certificate), try localCluster.store.replicas.succession(ofRegion: region).isChallenged
        {
            _ = try await localCluster.handle.proposeAndWait(
                Command(SuccessionCommand.setChallenged(region: region, false)))
        }
        return RegionRefusal.levelTooLow.frame
    }

    private func answerChallenge(to caller: RegionRecord) async throws {
        guard try isChallenged(caller) else { return }
        _ = try await localCluster.handle.proposeAndWait(
            Command(SuccessionCommand.setChallenged(region: caller.region.name, false)))
    }

    /// Whether the caller will be replaced by a successor unless it sends a request.
    private func isChallenged(_ caller: RegionRecord) throws -> Bool {
        try caller.region.endpoints.isEmpty
            && localCluster.store.replicas.succession(ofRegion: caller.region.name).isChallenged
            && caller.isCurrentNode(certificate)
            && localCluster.isIncumbent(remote.withLock { $0 }, of: caller.region.name)
    }

    /// Processes the caller's response to the previous batch, and long-polls for the next batch. The response is empty
    /// on timeout, and during a challenge, so that the caller's next request shows it to be alive.
    private func fetch(after answer: ByteBuffer, for region: String) async throws -> RegionFrame {
        // Requests are serialized, so nothing else modifies the outbox meanwhile.
        guard var outbox = outbox.withLock({ $0 }) else { throw RegionRefusal.sessionEnded }
        try await outbox.source.handleResponse(answer)
        // A node that is partitioned from its own cluster must fail here instead of reporting no changes.
        try await localCluster.handle.catchUp()
        let deadline = localCluster.runtime.now + Self.longPollTimeout
        var batch: Delivery?
        while batch == nil, localCluster.runtime.now < deadline,
            let record = try localCluster.store.replicas.region(region),
            try !isChallenged(record)
        {
            guard try localCluster.linkMode(for: record) == outbox.mode else { throw RegionRefusal.sessionEnded }
            batch = try await outbox.source.nextDelivery()
        }
        // The caller's CA may have been dropped during the wait, or a successor may have replaced the caller.
        guard let caller = authenticatedRegion(), try localCluster.maySend(to: remote.withLock { $0 }, of: caller)
        else { throw RegionRefusal.sessionEnded }
        self.outbox.withLock { [outbox] in $0 = outbox }
        return RegionFrame(kind: .fetched, body: batch?.body ?? ByteBuffer())
    }
}
