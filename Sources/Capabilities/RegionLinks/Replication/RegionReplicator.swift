internal import Crypto
internal import Logging
package import NIOCore
internal import PeerLinks
internal import Replicas
package import State

/// Sends changes of replicated secrets to the other regions, and fetches changes from regions that cannot dial this
/// one. Runs one loop per region.
package struct RegionReplicator: LeaderTask {
    /// How often the list of paired regions is checked for changes.
    private static let regionsPollInterval = Duration.seconds(1)

    private typealias Levels = (ours: FeatureLevel, theirs: FeatureLevel)

    /// How often a region is greeted, to check that it is alive and to refresh its addresses.
    var greetingInterval = Duration.seconds(15)
    package var contactTracker = RegionContactTracker()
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
                for region in regions { group.addTask { await replicate(region) } }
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

    /// The regions that this cluster dials. The others are paused, or dial this cluster and fetch.
    private func dialableRegions() throws -> [Region] {
        try localCluster.store.regions().filter { !$0.isPaused && !$0.region.endpoints.isEmpty }.map(\.region)
    }

    /// Replicates with a region until the task is cancelled, reconnecting with backoff.
    private func replicate(_ region: Region) async {
        var backoff = Backoff(from: .milliseconds(100), to: .seconds(5))
        var random = localCluster.runtime.makeRandomGenerator()
        let progress = RegionProgressReporter(region.name, contactTracker: contactTracker, logger: localCluster.logger)
        contactTracker[region.name] = .init()
        defer { contactTracker[region.name] = nil }
        while !Task.isCancelled {
            do { try await runSession(with: region, progress) } catch {
                if !Task.isCancelled { progress.recordFailure(RegionSessionFailure(error)) }
            }
            if progress.takeSuccess() { backoff.reset() }
            // The sleep ends immediately on cancellation.
            try? await localCluster.runtime.sleep(for: .nanoseconds(backoff.delay(using: &random).nanoseconds))
        }
    }

    private func runSession(with region: Region, _ progress: RegionProgressReporter) async throws {
        // The region may have just been paused.
        guard try localCluster.store.region(region.name)?.isPaused == false else { return }
        let dialer = RegionDialer(localCluster: localCluster, region: region, group: group)
        let localLevel = try localCluster.store.level()
        let (link, greeting) = try await dialer.connect()
        let levels = (ours: localLevel, theirs: greeting.level)
        try await applyGreeting(greeting, of: region, over: link)
        guard !greeting.dialsCaller else { return try await deliver(to: region, at: levels, over: link, progress) }
        try await withThrowingTaskGroup { group in
            group.addTask { try await deliver(to: region, at: levels, over: link, progress) }
            group.addTask { try await fetch(from: region, at: greeting.level, over: try await dialer.connect().link) }
            // When either direction ends, cancel the other.
            defer { group.cancelAll() }
            try await group.next()
        }
    }

    /// Stores the members, level, CAs and addresses from a greeting. A change of addresses restarts the region's loop.
    private func applyGreeting(_ greeting: GreetingResponse, of region: Region, over link: any RegionConnection)
        async throws
    {
        guard let record = try localCluster.store.region(region.name) else { return }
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

    /// Whether the region is still paired and not paused, its CA bundle is unchanged, and the linked node is one of its
    /// members.
    private func isAuthorized(_ link: any RegionConnection, of region: Region) throws -> Bool {
        guard let record = try localCluster.store.region(region.name) else { return false }
        return !record.isPaused && record.isCurrentNode(link.certificate) && record.region.caPEM == region.caPEM
    }

    /// Delivers pending changes for as long as the link is authorized. A session uses the feature levels from its
    /// start, so it ends when either level rises.
    private func deliver(
        to region: Region, at levels: Levels, over link: any RegionConnection, _ progress: RegionProgressReporter
    )
        async throws
    {
        let start = try await link.send(.beginSession, expecting: .sessionBegun) { try SessionStart(decoding: $0) }
        var outbox = try await Outbox(start, to: region.name, at: levels.theirs, of: localCluster)
        var greetedAt = localCluster.runtime.now
        while try isAuthorized(link, of: region) {
            if let delivery = try await outbox.nextDelivery() {
                let answer = try await link.send(.deliver, delivery.body, expecting: .delivered) {
                    ByteBuffer(bytes: $0.readableBytesView)
                }
                try await outbox.handleResponse(answer)
            }
            progress.recordSuccess()
            guard !link.isOpen || localCluster.runtime.now - greetedAt > greetingInterval else { continue }
            guard let record = try localCluster.store.region(region.name) else { return }
            let request = try localCluster.greetingRequest(to: record)
            let greeting = try await link.greet(with: request)
            try await applyGreeting(greeting, of: region, over: link)
            guard (request.level, greeting.level) == levels else { return }
            greetedAt = localCluster.runtime.now
        }
    }

    /// Fetches pending changes from a region that cannot dial this one.
    private func fetch(from region: Region, at level: FeatureLevel, over link: any RegionConnection) async throws {
        let start = try await localCluster.beginSession(from: region.name)
        try await link.send(.openSession, start.body, expecting: .sessionOpened) { _ in }
        var answer = ByteBuffer()
        while try !Task.isCancelled && isAuthorized(link, of: region) {
            let delivery = try await link.send(.fetch, answer, expecting: .fetched) {
                $0.readableBytes > 0 ? try Delivery(decoding: $0) : nil
            }
            answer = ByteBuffer()
            if let delivery { answer = try await localCluster.receive(delivery, from: region.name, at: level) }
        }
    }
}
