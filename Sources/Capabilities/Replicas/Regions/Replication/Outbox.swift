internal import ByteCodec
internal import Crypto
internal import KMS
internal import Logging
internal import NIOCore
internal import State

/// Produces the batches of pending changes for one region and processes the responses, for the length of one session. A
/// round is one pass over the pending changes. To settle a change is to record its result in this cluster's log.
struct Outbox: Sendable {
    /// The delay between polls for changes.
    static let pollInterval = Duration.milliseconds(100)
    /// The delay after a round with more than ``busySecretCount`` secrets. Every round costs a state commit and a log
    /// entry, however small it is.
    private static let busyPollInterval = Duration.milliseconds(300)
    private static let busySecretCount = 32
    /// How long applied changes may stay invisible to the outbox. Under steady writes without reads, the state is
    /// rarely committed.
    private static let commitDelayMax = Duration.milliseconds(400)

    private let localCluster: LocalClusterContext
    private let region: String
    private let session: UInt64
    /// Whether the region's release accepts read notifications. If not, they are dropped.
    private let supportsReadNotifications: Bool
    /// Whether the region's release supports name conflict queries, and updates of tags and policies without values.
    private let supportsAttributeUpdates: Bool
    /// Whether the region's release accepts the author of a version.
    private let supportsAuthors: Bool
    private var accountsOutbox: AccountsOutbox
    /// Whether the last delivery was about accounts.
    private var didSendAccounts = false
    /// The most recently sent batch, until its results arrive.
    private var inFlightBatch: [PendingDelivery] = []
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
    /// Deliveries that are deferred until the region responds to a digest request or a name conflict query. Those whose
    /// digest matches are not sent.
    private var deferredDeliveries: [PendingDelivery] = []
    /// Deliveries that are backing off, for example because a local or remote key is unusable. They still count towards
    /// the region's lag.
    private var backoff = DeliveryBackoff()
    /// Indices in ``deferredDeliveries`` of the forced replicas in the current name conflict query.
    private var forcedIndices: [Int] = []
    /// Deliveries whose values cannot be delivered now. Their tags and policies are sent next, and then their result,
    /// if any, is settled.
    private var blockedDeliveries: [(delivery: PendingDelivery, result: DeliveryResult?)] = []
    /// Whether the last delivery carried the tags and policies of ``blockedDeliveries``.
    private var didSendAttributes = false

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
        supportsAttributeUpdates = level >= .v0_9
        supportsAuthors = level >= .v0_9
        accountsOutbox = AccountsOutbox(to: region, of: localCluster)
        if let refusal = RegionRefusal(
            try await localCluster.proposeAndWait(.setHistoryID(of: region, to: start.historyID)))
        {
            throw refusal
        }
    }

    /// Returns the next batch with plaintext values, or nil if nothing is pending. Sleeps before each round, so that
    /// changes made meanwhile are sent together and cost each cluster one log entry.
    mutating func nextDelivery() async throws -> Delivery? {
        if !blockedDeliveries.isEmpty { return attributesOnlyDelivery() }
        if !deferredDeliveries.isEmpty { return try await prepareDelivery(deferredDeliveries) }
        if cursor == 0, !didSendAccounts { try await waitForNextRound() }
        // Send accounts first, since a replica needs its account to exist.
        let request = try await accountsOutbox.nextRequest(canStartRound: !didSendAccounts)
        didSendAccounts = request != nil
        if let request { return Delivery(session: session, kind: .accounts, batch: request.encode()) }
        return try await nextSecretsDelivery()
    }

    private mutating func waitForNextRound() async throws {
        try await Task.sleep(for: sentCount > Self.busySecretCount ? Self.busyPollInterval : Self.pollInterval)
        let index = try localCluster.store.committedIndex()
        if index != lastCommit.index { lastCommit = (index, .now) }
        // Wait for a commit after a round that sent changes, because the next round would otherwise read them as still
        // pending and send them again. One change also makes further changes likely.
        if sentCount > 0 || ContinuousClock.now - lastCommit.at >= Self.commitDelayMax {
            await localCluster.handle.waitUntilVisible()
        }
        sentCount = 0
    }

    private mutating func nextSecretsDelivery() async throws -> Delivery? {
        let pending = try localCluster.store.pendingDeliveries(to: region, after: cursor, skipping: backoff)
        cursor = pending.last.map { $0.isLast ? 0 : $0.secretNumber } ?? 0
        sentCount += pending.count
        let deliveriesWithDigests =
            comparesDigests ? pending.compactMap { delivery in CopyDigest(delivery).map { (delivery, $0) } } : []
        if cursor == 0 { comparesDigests = false }
        guard !deliveriesWithDigests.isEmpty else { return try await prepareDelivery(pending) }
        inFlightBatch = deliveriesWithDigests.map(\.0)
        deferredDeliveries = pending
        return Delivery(session: session, kind: .digests, batch: CopyDigest.encode(deliveriesWithDigests.map(\.1)))
    }

    /// If the batch has forced replicas, first asks the region which secrets they would overwrite.
    private mutating func prepareDelivery(_ pending: [PendingDelivery]) async throws -> Delivery? {
        let indices = pending.indices.filter { pending[$0].requester != nil }
        guard !indices.isEmpty else { return try await copiesDelivery(of: pending) }
        guard supportsAttributeUpdates else {
            return try await copiesDelivery(of: pending.map { localCluster.authorizeOverwriteIfRoot($0) })
        }
        deferredDeliveries = pending
        forcedIndices = indices
        return Delivery(
            session: session, kind: .nameConflicts,
            batch: NameConflictQuery.encodeRequest(indices.map { pending[$0].key }))
    }

    /// Authorizes the forced replicas against the conflicting secrets in the response. Names that did not fit into the
    /// response are queried again.
    private mutating func authorizeOverwrites(by answer: ByteBuffer) async throws {
        let scope = ARNScope(partition: localCluster.store.scope.partition, region: region)
        let conflictingSecrets = try NameConflictQuery.decodeResponse(
            answer.readableBytesSpan, to: forcedIndices.map { deferredDeliveries[$0].key }, in: scope)
        await localCluster.handle.waitUntilVisible()
        for (index, conflictingSecret) in zip(forcedIndices, conflictingSecrets) {
            deferredDeliveries[index] = try localCluster.authorizeOverwrite(
                deferredDeliveries[index], by: conflictingSecret)
        }
        forcedIndices = []
    }

    private mutating func attributesOnlyDelivery() -> Delivery {
        didSendAttributes = true
        let copies: [SecretCopy<SecretBytes>] = blockedDeliveries.compactMap(\.delivery.withoutValues)
        return Delivery(session: session, batch: copies.encode())
    }

    /// Whether the delivery's tags and policy can be sent without its values.
    private func canSendWithoutValues(_ delivery: PendingDelivery) throws -> Bool {
        try supportsAttributeUpdates && delivery.withoutValues != nil && localCluster.store.level() >= .v0_9
    }

    private mutating func copiesDelivery(of pending: [PendingDelivery]) async throws -> Delivery? {
        inFlightBatch = []
        deferredDeliveries = []
        var copies: [SecretCopy<SecretBytes>] = []
        inFlightBatch.reserveCapacity(pending.count)
        copies.reserveCapacity(pending.count)
        var unsentResults: [(PendingDelivery, DeliveryResult)] = []
        for delivery in pending {
            guard supportsReadNotifications || !delivery.copy.isReadNotification else {
                unsentResults.append((delivery, .done))
                continue
            }
            do {
                copies.append(try localCluster.store.decryptDelivery(delivery, withAuthors: supportsAuthors))
                inFlightBatch.append(delivery)
            } catch is KeyFailure {
                unsentResults.append((delivery, .unreadable))
            } catch {
                backoff.add(delivery)
                if try canSendWithoutValues(delivery) { blockedDeliveries.append((delivery, nil)) }
                localCluster.logger.error(
                    "cannot read a secret for replication", metadata: ["region": "\(region)", "error": "\(error)"])
            }
        }
        try await proposeSettlements(try extractBlocked(unsentResults))
        guard copies.isEmpty else { return Delivery(session: session, batch: copies.encode()) }
        return blockedDeliveries.isEmpty ? nil : attributesOnlyDelivery()
    }

    /// Processes the response to the last delivery.
    mutating func handleResponse(_ answer: ByteBuffer) async throws {
        if accountsOutbox.isAwaitingResponse { return try accountsOutbox.handleResponse(answer) }
        if !forcedIndices.isEmpty { return try await authorizeOverwrites(by: answer) }
        let results = try [DeliveryResult](decoding: answer)
        if didSendAttributes {
            guard results.count == blockedDeliveries.count else { throw DecodingFailure.unknownValue }
            let finalResults = blockedDeliveries.compactMap { delivery, result in result.map { (delivery, $0) } }
            blockedDeliveries = []
            didSendAttributes = false
            return try await proposeSettlements(finalResults)
        }
        guard results.count == inFlightBatch.count else { throw DecodingFailure.unknownValue }
        // A replica that arrived before its account stays pending, and is sent again.
        var finalResults = zip(inFlightBatch, results).filter { $1 != .noAccount || !accountsOutbox.isBehind }
        inFlightBatch = []
        if !deferredDeliveries.isEmpty {
            finalResults.removeAll { $1 != .done }
            let matchingSecretNumbers = Set(finalResults.map(\.0.secretNumber))
            deferredDeliveries.removeAll { matchingSecretNumbers.contains($0.secretNumber) }
        }
        try await proposeSettlements(try extractBlocked(finalResults))
        let orphanCount = finalResults.count { delivery, result in
            guard result == .detached, case .resendRequested = delivery.copy.change else { return false }
            return true
        }
        guard orphanCount > 0 else { return }
        localCluster.logger.warning(
            "replicas have no primary any more, and stay as they are; promote them to use or delete them",
            metadata: ["region": "\(region)", "count": "\(orphanCount)"])
    }

    /// Moves deliveries whose values are blocked to ``blockedDeliveries``.
    ///
    /// - Returns: The remaining deliveries, which can be settled now.
    private mutating func extractBlocked(_ results: [(PendingDelivery, DeliveryResult)]) throws -> [(
        PendingDelivery, DeliveryResult
    )] {
        var remaining: [(PendingDelivery, DeliveryResult)] = []
        for (delivery, result) in results {
            if result.blocksValues, try canSendWithoutValues(delivery) {
                blockedDeliveries.append((delivery, result))
            } else {
                remaining.append((delivery, result))
            }
        }
        return remaining
    }

    private mutating func proposeSettlements(_ results: [(PendingDelivery, DeliveryResult)]) async throws {
        guard !results.isEmpty else { return }
        for (delivery, result) in results {
            if result.isRetryable { backoff.add(delivery) } else { backoff.remove(delivery) }
        }
        let level = try localCluster.store.level()
        let settlements = results.map { Settlement($0, $1.compatibleResult(at: level)) }
        if let refusal = RegionRefusal(try await localCluster.propose(.settleDeliveries(region: region, settlements))) {
            throw refusal
        }
    }
}
