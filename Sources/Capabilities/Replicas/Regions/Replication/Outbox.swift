internal import ByteCodec
internal import Crypto
internal import KMS
internal import Logging
internal import NIOCore
internal import State

/// Produces the batches of pending changes for one region and processes the responses, for the length of one session.
struct Outbox: Sendable {
    /// The delay between polls for changes.
    static let pollInterval = Duration.milliseconds(100)
    /// The delay after a round with more than ``busyThreshold`` secrets. Every round costs a state commit and a log
    /// entry, however small it is.
    private static let busyPollInterval = Duration.milliseconds(300)
    private static let busyThreshold = 32
    /// How long applied changes may stay invisible to the outbox. Under steady writes without reads, the state is
    /// rarely committed.
    private static let commitDelayMax = Duration.milliseconds(400)

    private let localCluster: LocalClusterContext
    private let region: String
    private let session: UInt64
    /// Whether the region's release accepts read notifications. If not, they are dropped.
    private let supportsReadNotifications: Bool
    /// Whether the region's release supports `OccupantsQuery`, and updates of tags and policies without values.
    private let supportsProtectionUpdates: Bool
    /// Whether the region's release accepts the author of a version.
    private let supportsAuthors: Bool
    private var accounts: AccountsOutbox
    /// Whether the last delivery was about accounts.
    private var didSendAccounts = false
    /// The most recently sent batch, until its results arrive.
    private var batch: [PendingDelivery] = []
    /// The number of the last secret read in this round; 0 between rounds. A round sends each secret once, so a
    /// constantly written secret cannot starve the others.
    private var cursor: UInt64 = 0
    /// How many secrets the round has sent.
    private var sentCount = 0
    /// The last observed committed index, and when it was first observed.
    private var lastCommit: (index: UInt64, at: ContinuousClock.Instant) = (0, .now)
    /// Whether digests are sent ahead of each batch. True in the first round, because after a partition or a restore
    /// the region may already have many of the pending changes.
    private var comparesDigests: Bool
    /// Deliveries held back until the region responds to a digest or occupants request. Those whose digest matches are
    /// not sent.
    private var heldDeliveries: [PendingDelivery] = []
    /// Deliveries that are backing off, for example because a local or remote key is unusable. They still count towards
    /// the region's lag.
    private var backoff = DeliveryBackoff()
    /// Indices in ``heldDeliveries`` of the forced replicas in the current occupants request.
    private var forcedIndices: [Int] = []
    /// Deliveries whose values are blocked. Their tags and policies are sent next, and then their result, if any, is
    /// settled.
    private var blocked: [(delivery: PendingDelivery, result: DeliveryResult?)] = []
    /// Whether the last delivery carried the tags and policies of ``blocked``.
    private var didSendProtections = false

    /// Stores the remote region's history ID. That write is also a barrier: afterwards this node sees everything that
    /// earlier sessions sent and settled.
    ///
    /// - Parameter level: The remote region's feature level.
    init(_ start: SessionStart, to region: String, at level: FeatureLevel, of localCluster: LocalClusterContext)
        async throws
    {
        self.localCluster = localCluster
        self.region = region
        session = start.number
        comparesDigests = level >= .v0_6
        supportsReadNotifications = level >= .v0_7
        supportsProtectionUpdates = level >= .v0_9
        supportsAuthors = level >= .v0_9
        accounts = AccountsOutbox(to: region, of: localCluster)
        if let refusal = RegionRefusal(try await localCluster.change(.changeHistory(of: region, to: start.historyID))) {
            throw refusal
        }
    }

    /// Returns the next batch with plaintext values, or nil if nothing is pending. Sleeps before each round, so that
    /// changes made meanwhile are sent together and cost each cluster one log entry.
    mutating func next() async throws -> Delivery? {
        if !blocked.isEmpty { return protectionsDelivery() }
        if !heldDeliveries.isEmpty { return try await prepareDelivery(heldDeliveries) }
        if cursor == 0, !didSendAccounts { try await waitForNextRound() }
        // Send accounts first, since a replica needs its account to exist.
        let request = try await accounts.next(canStartRound: !didSendAccounts)
        didSendAccounts = request != nil
        if let request { return Delivery(session: session, subject: .accounts, batch: request.encode()) }
        return try await nextSecrets()
    }

    private mutating func waitForNextRound() async throws {
        try await Task.sleep(for: sentCount > Self.busyThreshold ? Self.busyPollInterval : Self.pollInterval)
        let index = try localCluster.store.committedIndex()
        if index != lastCommit.index { lastCommit = (index, .now) }
        // Wait for a commit, or settled changes would be sent again. Also, one change makes further changes likely.
        if sentCount > 0 || ContinuousClock.now - lastCommit.at >= Self.commitDelayMax {
            await localCluster.handle.waitUntilVisible()
        }
        sentCount = 0
    }

    private mutating func nextSecrets() async throws -> Delivery? {
        let pending = try localCluster.store.pendingDeliveries(to: region, after: cursor, skipping: backoff)
        cursor = pending.last.map { $0.isLast ? 0 : $0.number } ?? 0
        sentCount += pending.count
        let compared =
            comparesDigests ? pending.compactMap { delivery in CopyDigest(delivery).map { (delivery, $0) } } : []
        if cursor == 0 { comparesDigests = false }
        guard !compared.isEmpty else { return try await prepareDelivery(pending) }
        batch = compared.map(\.0)
        heldDeliveries = pending
        return Delivery(session: session, subject: .digests, batch: CopyDigest.encode(compared.map(\.1)))
    }

    /// If the batch has forced replicas, first asks the region which secrets they would overwrite.
    private mutating func prepareDelivery(_ pending: [PendingDelivery]) async throws -> Delivery? {
        let indices = pending.indices.filter { pending[$0].requester != nil }
        guard !indices.isEmpty else { return try await copiesDelivery(of: pending) }
        guard supportsProtectionUpdates else {
            return try await copiesDelivery(of: pending.map { localCluster.authorizeBlindOverwrite($0) })
        }
        heldDeliveries = pending
        forcedIndices = indices
        return Delivery(
            session: session, subject: .occupants, batch: OccupantsQuery.encodeRequest(indices.map { pending[$0].key }))
    }

    /// Authorizes the forced replicas against the occupants in the response. Names that did not fit into the response
    /// are queried again.
    private mutating func decideOverwrites(by answer: ByteBuffer) async throws {
        let scope = ARNScope(partition: localCluster.store.scope.partition, region: region)
        let occupants = try OccupantsQuery.decodeResponse(
            answer.readableBytesSpan, to: forcedIndices.map { heldDeliveries[$0].key }, in: scope)
        await localCluster.handle.waitUntilVisible()
        for (index, occupant) in zip(forcedIndices, occupants) {
            heldDeliveries[index] = try localCluster.authorizeOverwrite(heldDeliveries[index], by: occupant)
        }
        forcedIndices = []
    }

    private mutating func protectionsDelivery() -> Delivery {
        didSendProtections = true
        let copies: [SecretCopy<SecretBytes>] = blocked.compactMap(\.delivery.withoutValues)
        return Delivery(session: session, batch: copies.encode())
    }

    /// Whether the delivery's tags and policy can be sent without its values.
    private func canSendWithoutValues(_ delivery: PendingDelivery) throws -> Bool {
        try supportsProtectionUpdates && delivery.withoutValues != nil && localCluster.store.level() >= .v0_9
    }

    private mutating func copiesDelivery(of pending: [PendingDelivery]) async throws -> Delivery? {
        batch = []
        heldDeliveries = []
        var copies: [SecretCopy<SecretBytes>] = []
        batch.reserveCapacity(pending.count)
        copies.reserveCapacity(pending.count)
        var unsent: [(PendingDelivery, DeliveryResult)] = []
        for delivery in pending {
            guard supportsReadNotifications || !delivery.copy.isReadNotification else {
                unsent.append((delivery, .done))
                continue
            }
            do {
                copies.append(try localCluster.store.decryptDelivery(delivery, withAuthors: supportsAuthors))
                batch.append(delivery)
            } catch is KeyFailure {
                unsent.append((delivery, .unreadable))
            } catch {
                backoff.add(delivery)
                if try canSendWithoutValues(delivery) { blocked.append((delivery, nil)) }
                localCluster.logger.error(
                    "cannot read a secret for replication", metadata: ["region": "\(region)", "error": "\(error)"])
            }
        }
        try await proposeSettlements(try setAsideBlocked(unsent))
        guard copies.isEmpty else { return Delivery(session: session, batch: copies.encode()) }
        return blocked.isEmpty ? nil : protectionsDelivery()
    }

    /// Processes the response to the last delivery.
    mutating func handleResponse(_ answer: ByteBuffer) async throws {
        if accounts.isAwaitingResponse { return try accounts.handleResponse(answer) }
        if !forcedIndices.isEmpty { return try await decideOverwrites(by: answer) }
        let results = try [DeliveryResult](decoding: answer)
        if didSendProtections {
            guard results.count == blocked.count else { throw DecodingFailure.unknownValue }
            let settled = blocked.compactMap { delivery, result in result.map { (delivery, $0) } }
            blocked = []
            didSendProtections = false
            return try await proposeSettlements(settled)
        }
        guard results.count == batch.count else { throw DecodingFailure.unknownValue }
        // A replica that arrived before its account stays pending, and is sent again.
        var settled = zip(batch, results).filter { $1 != .noAccount || !accounts.isBehind }
        batch = []
        if !heldDeliveries.isEmpty {
            settled.removeAll { $1 != .done }
            let matching = Set(settled.map(\.0.number))
            heldDeliveries.removeAll { matching.contains($0.number) }
        }
        try await proposeSettlements(try setAsideBlocked(settled))
        let orphanCount = settled.count { delivery, result in
            guard result == .detached, case .wanted = delivery.copy.change else { return false }
            return true
        }
        guard orphanCount > 0 else { return }
        localCluster.logger.warning(
            "replicas have no primary any more, and stay as they are; promote them to use or delete them",
            metadata: ["region": "\(region)", "count": "\(orphanCount)"])
    }

    /// Moves deliveries whose values are blocked to ``blocked``.
    ///
    /// - Returns: The remaining deliveries, which can be settled now.
    private mutating func setAsideBlocked(_ results: [(PendingDelivery, DeliveryResult)]) throws -> [(
        PendingDelivery, DeliveryResult
    )] {
        var remaining: [(PendingDelivery, DeliveryResult)] = []
        for (delivery, result) in results {
            if result.blocksValues, try canSendWithoutValues(delivery) {
                blocked.append((delivery, result))
            } else {
                remaining.append((delivery, result))
            }
        }
        return remaining
    }

    private mutating func proposeSettlements(_ settled: [(PendingDelivery, DeliveryResult)]) async throws {
        guard !settled.isEmpty else { return }
        for (delivery, result) in settled {
            if result.isRetryable { backoff.add(delivery) } else { backoff.remove(delivery) }
        }
        let level = try localCluster.store.level()
        let settlements = settled.map { Settlement($0, $1.compatibleResult(at: level)) }
        if let refusal = RegionRefusal(try await localCluster.propose(.settle(region: region, settlements))) {
            throw refusal
        }
    }
}
