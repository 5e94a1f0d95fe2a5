internal import Crypto
internal import Logging
package import NIOCore
internal import PeerLinks
internal import Replicas
package import State
internal import TLS

/// Sends changes of replicated secrets to the other regions, and fetches changes from regions that cannot dial this
/// one. Runs one loop per region.
package struct RegionReplicator: LeaderTask {
    /// How often the list of paired regions is checked for changes.
    private static let regionsPollInterval = Duration.seconds(1)
    private static let otherClustersGreetingInterval = Duration.seconds(5)

    /// What a session relies on. The session ends when the mode changes.
    private struct Session {
        let dialer: RegionDialer
        let mode: LinkMode

        var region: Region { dialer.region }
    }

    /// How often a region is greeted, to check that it is alive and to refresh its addresses.
    var greetingInterval = Duration.seconds(15)
    package var contactTracker = RegionContactTracker()
    /// The last log entry that this node found on its disk when it started; see ``SessionClaim``. Nil for a cluster
    /// in memory, which cannot have a clone.
    package var startIndex: UInt64?
    private var localCluster: LocalClusterContext
    private let group: any EventLoopGroup

    package init(_ localCluster: LocalClusterContext, group: any EventLoopGroup) {
        self.localCluster = localCluster
        self.group = group
    }

    package func run(with state: StateHandle) async {
        var replicator = self
        replicator.localCluster = localCluster.withLeaderHandle(state)
        await replicator.replicateWithRegions()
    }

    private func replicateWithRegions() async {
        let task = PeriodicTask("read the paired regions", localCluster.handle, localCluster.logger)
        await task.run(every: .zero) {
            let regions = try dialableRegions()
            // The round lasts for as long as the regions stay the same.
            task.recordSuccess()
            let initialCABundle = localCABundle
            await withDiscardingTaskGroup { group in
                for region in regions {
                    group.addTask { await replicate(region) }
                    group.addTask { await greetOtherClusters(of: region) }
                }
                // Run until a region is paired or removed, its addresses change, or either side's CA bundle changes.
                repeat {
                    await localCluster.handle.sleep(Self.regionsPollInterval)
                } while !Task.isCancelled && (try? self.dialableRegions()) == regions
                    && localCABundle == initialCABundle
                group.cancelAll()
            }
        }
    }

    private var localCABundle: String? { try? localCluster.store.clusterRecord()?.trustedPEM }

    /// The regions that this cluster dials. The others dial this cluster and fetch. A paused region is dialled too, for
    /// comparisons and for its verdict on this cluster.
    private func dialableRegions() throws -> [Region] {
        try localCluster.store.replicas.regions().map(\.region).filter { !$0.endpoints.isEmpty }
    }

    private func greetOtherClusters(of region: Region) async {
        let dialer = RegionDialer(localCluster: localCluster, region: region, group: group)
        await PeriodicTask(
            "greet the other clusters of region \(region.name)", localCluster.handle, localCluster.logger
        )
        .run(every: Self.otherClustersGreetingInterval) { try await dialer.greetOtherClusters() }
    }

    /// Replicates with a region until the task is cancelled, reconnecting with backoff.
    private func replicate(_ region: Region) async {
        // Stays well below the time for which a clone yields, also after an outage.
        var backoff = Backoff(from: .milliseconds(100), to: .seconds(2))
        var random = localCluster.runtime.makeRandomGenerator()
        let progress = RegionProgressReporter(region.name, contactTracker: contactTracker, logger: localCluster.logger)
        contactTracker[region.name] = .init()
        defer { contactTracker[region.name] = nil }
        var history = SessionClaim.History(startIndex: startIndex)
        while !Task.isCancelled {
            do { try await runSession(with: region, history: &history, progress) } catch {
                history.isTakingBack = error as? RegionRefusal == .sessionEnded
                if !Task.isCancelled { progress.recordFailure(RegionSessionFailure(error)) }
            }
            if progress.takeSuccess() { backoff.reset() }
            // The sleep ends immediately on cancellation.
            try? await localCluster.runtime.sleep(for: .nanoseconds(backoff.delay(using: &random).nanoseconds))
        }
    }

    private func runSession(
        with region: Region, history: inout SessionClaim.History, _ progress: RegionProgressReporter
    )
        async throws
    {
        guard let record = try localCluster.store.replicas.region(region.name) else { return }
        let session = Session(
            dialer: RegionDialer(localCluster: localCluster, region: region, group: group),
            mode: try localCluster.linkMode(for: record))
        let peer = try await session.dialer.connectPreferringIncumbent()
        let mustFetch = !peer.greeting.dialsCaller && session.mode.claimsRegion
        guard peer.remote.verdict == .accepted else {
            guard mustFetch else { throw RegionLinkFailure.notSuccessor }
            progress.recordFailure(RegionSessionFailure(RegionLinkFailure.notSuccessor))
            return try await fetch(from: peer, in: session)
        }
        try await applyGreeting(of: peer, from: region)
        guard try authorizedRecord(of: peer, in: session) != nil else { return }
        var mayBeLinked = false
        if startIndex != nil, !session.mode.isPaused, !history.isTakingBack {
            mayBeLinked = try await session.dialer.mayHaveLivingSender(startingWith: peer)
        }
        let (outbox, claim) = try await makeOutbox(for: peer, in: session)
        history.isTakingBack = false
        // Precedes the fetching too, since a clone would take the changes that are meant for its original.
        if peer.greeting.senderStatus != .noSession {
            try await claim?.yieldToLivingSender(&history, mayBeLinked: mayBeLinked)
        }
        history.waitEndsAt = nil
        guard mustFetch else { return try await deliver(outbox, claim, to: peer, in: session, progress) }
        try await withThrowingTaskGroup { group in
            group.addTask { try await deliver(outbox, claim, to: peer, in: session, progress) }
            group.addTask { try await fetch(from: session.dialer.connectPreferringIncumbent(), in: session) }
            // When either direction ends, cancel the other.
            defer { group.cancelAll() }
            try await group.next()
        }
    }

    /// Stores the members, level, CAs and addresses from a greeting. A change of addresses restarts the region's loop.
    private func applyGreeting(of peer: GreetedLink, from region: Region) async throws {
        let (greeting, link) = (peer.greeting, peer.link)
        guard try localCluster.isIncumbent(peer.remote, of: region.name),
            let record = try localCluster.store.replicas.region(region.name)
        else { return }
        try await localCluster.updateMembership(greeting.members, of: record)
        try await localCluster.updateLevel(greeting.level, ofRegion: region.name)
        try await localCluster.applyCAUpdate(greeting.caUpdate, of: record.region, from: link.certificate)
        guard !greeting.endpoints.isEmpty else { return }
        var endpoints = greeting.endpoints.merged(with: record.configuredEndpoints.remote)
        // Keeps the working address until a reported one has answered, since only a later greeting can correct a wrong
        // report. A node that was just restored, for example, reports an outdated address until it registers its own.
        if !endpoints.contains(link.address) {
            endpoints = endpoints.prefix(StateLimits.regionEndpointsMax - 1) + [link.address]
        }
        guard endpoints != record.region.endpoints else { return }
        _ = try await localCluster.proposeAndWait(.setEndpoints(endpoints, region: region.name))
    }

    /// Returns the region's record while the session's mode and CA bundle hold, and the linked node is a member.
    private func authorizedRecord(of peer: GreetedLink, in session: Session) throws -> RegionRecord? {
        guard let record = try localCluster.store.replicas.region(session.region.name),
            try localCluster.linkMode(for: record) == session.mode, record.isCurrentNode(peer.link.certificate),
            record.region.caPEM == session.region.caPEM
        else { return nil }
        return record
    }

    /// Returns no claim while the region is paused.
    private func makeOutbox(for peer: GreetedLink, in session: Session) async throws
        -> (any DeliverySource, SessionClaim?)
    {
        let region = session.region.name
        if session.mode.isPaused { return (ReadOnlyOutbox(to: region, in: session.mode, of: localCluster), nil) }
        let start = try await peer.link.send(.beginSession, expecting: .sessionBegun) { try SessionStart(decoding: $0) }
        let outbox = try await Outbox(start, to: region, of: localCluster)
        return (
            outbox, SessionClaim(localCluster: localCluster, region: region, link: peer.link, session: start.number)
        )
    }

    /// Delivers pending changes for as long as the link is authorized.
    private func deliver(
        _ source: any DeliverySource, _ claim: SessionClaim?, to peer: GreetedLink, in session: Session,
        _ progress: RegionProgressReporter
    ) async throws {
        var outbox = source
        var confirmedAt = localCluster.runtime.now
        var greetedAt = localCluster.runtime.now
        while let record = try authorizedRecord(of: peer, in: session),
            try localCluster.maySend(to: peer.remote, of: record)
        {
            if let delivery = try await outbox.nextDelivery() {
                let answer = try await peer.link.send(.deliver, delivery.body, expecting: .delivered) {
                    ByteBuffer(bytes: $0.readableBytesView)
                }
                defer { answer.wipe() }
                try await outbox.handleResponse(answer)
                if delivery.kind == .secrets { confirmedAt = localCluster.runtime.now }
            }
            if localCluster.runtime.now - confirmedAt >= SessionClaim.confirmationInterval {
                try await claim?.confirm()
                confirmedAt = localCluster.runtime.now
            }
            progress.recordSuccess()
            guard !peer.link.isOpen || localCluster.runtime.now - greetedAt > greetingInterval else { continue }
            let latest = try await session.dialer.exchangeGreetings(over: peer.link)
            try await applyGreeting(of: latest, from: session.region)
            guard latest.remote == peer.remote else { return }
            greetedAt = localCluster.runtime.now
        }
    }

    /// Fetches pending changes from a region that cannot dial this one. From a copy, or while the region is paused,
    /// fetches only read-only requests.
    private func fetch(from peer: GreetedLink, in session: Session) async throws {
        let isCopy = peer.remote.verdict == nil
        let start =
            isCopy || session.mode.isPaused
            ? SessionStart(number: ReadOnlyOutbox.session, historyID: 0)
            : try await localCluster.beginSession(from: session.region.name)
        try await peer.link.send(.openSession, start.body, expecting: .sessionOpened) { _ in }
        var answer = ByteBuffer()
        while !Task.isCancelled, let record = try authorizedRecord(of: peer, in: session) {
            let delivery = try await peer.link.send(.fetch, answer, expecting: .fetched) {
                $0.readableBytes > 0 ? try Delivery(decoding: $0) : nil
            }
            answer = ByteBuffer()
            if let delivery {
                answer = try await localCluster.answer(delivery, from: peer.remote, of: record)
            } else if isCopy {
                // Leaves an idle copy, since its original may be back at another address.
                return
            }
        }
    }
}
