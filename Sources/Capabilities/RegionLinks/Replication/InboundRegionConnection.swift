internal import ByteCodec
internal import ClusterIdentity
internal import Crypto
internal import Logging
internal import NIOCore
internal import Replicas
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
    /// The outbox that the caller fetches from; nil until it opens a session.
    private let outbox = Mutex<Outbox?>(nil)
    /// The feature level of the caller's cluster, from its last greeting.
    private let remoteLevel = Mutex(FeatureLevel.v0_5)

    init(_ certificate: Certificate, of localCluster: LocalClusterContext) {
        self.certificate = certificate
        self.localCluster = localCluster
    }

    /// - Returns: Nil if the caller is no longer authorized.
    func answer(_ request: RegionFrame) async -> RegionFrame? {
        defer { request.body.wipe() }
        guard let caller = authenticatedRegion() else { return nil }
        do {
            return try await answer(request, from: caller)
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
    private func authenticatedRegion() -> RegionRecord? {
        do {
            guard let record = try localCluster.store.regions().first(where: { $0.isCurrentNode(certificate) }) else {
                return nil
            }
            try certificate.verify(
                against: record.region.caCertificates, for: .clientAuthentication,
                now: localCluster.clock().millisecondsSince1970 / 1_000)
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

    private func answer(_ request: RegionFrame, from caller: RegionRecord) async throws -> RegionFrame {
        let region = caller.region.name
        switch request.kind {
        case .greet:
            let callerGreeting = try GreetingRequest(decoding: request.body)
            remoteLevel.withLock { $0 = callerGreeting.level }
            // Respond even if this cluster cannot write, so that the caller sees it is alive. The next greeting repeats
            // the information.
            await store(callerGreeting, of: caller)
            let greeting = GreetingResponse(
                dialsCaller: !caller.region.endpoints.isEmpty,
                endpoints: try caller.isPaused ? [] : caller.configuredEndpoints.local ?? localCluster.endpoints(),
                members: try localCluster.membership(for: caller), level: try localCluster.store.level(),
                caUpdate: try localCluster.store.region(region).map(localCluster.caUpdate))
            return RegionFrame(kind: .greeted, body: greeting.body)
        case .beginSession:
            return RegionFrame(kind: .sessionBegun, body: try await localCluster.beginSession(from: region).body)
        case .deliver:
            let answer = try await localCluster.receive(
                try Delivery(decoding: request.body), from: region, at: remoteLevel.withLock { $0 })
            return RegionFrame(kind: .delivered, body: answer)
        case .openSession, .fetch:
            // Least privilege: a region that can be dialled has no need to fetch, so it may not.
            guard caller.region.endpoints.isEmpty else { throw RegionRefusal.malformed }
            if request.kind == .fetch { return try await fetch(after: request.body, for: region) }
            let newOutbox = try await Outbox(
                try SessionStart(decoding: request.body), to: region, at: remoteLevel.withLock { $0 }, of: localCluster)
            outbox.withLock { $0 = newOutbox }
            return RegionFrame(kind: .sessionOpened, body: ByteBuffer())
        case .refusal, .pair, .paired, .greeted, .sessionBegun, .delivered, .sessionOpened, .fetched:
            throw RegionRefusal.malformed
        }
    }

    /// Processes the caller's response to the previous batch, and long-polls for the next batch. The response is empty
    /// on timeout.
    private func fetch(after answer: ByteBuffer, for region: String) async throws -> RegionFrame {
        // Requests are serialized, so nothing else modifies the outbox meanwhile.
        guard var outbox = outbox.withLock({ $0 }) else { throw RegionRefusal.sessionEnded }
        try await outbox.handleResponse(answer)
        // A node that is partitioned from its own cluster must fail here instead of reporting no changes.
        try await localCluster.handle.catchUp()
        let deadline = localCluster.runtime.now + Self.longPollTimeout
        var batch: Delivery?
        while batch == nil, localCluster.runtime.now < deadline, let record = try localCluster.store.region(region) {
            if record.isPaused {
                try await localCluster.runtime.sleep(for: Outbox.pollInterval)
            } else {
                batch = try await outbox.nextDelivery()
            }
        }
        // The caller's CA may have been dropped during the wait.
        guard authenticatedRegion() != nil else { throw RegionRefusal.sessionEnded }
        self.outbox.withLock { [outbox] in $0 = outbox }
        return RegionFrame(kind: .fetched, body: batch?.body ?? ByteBuffer())
    }
}
