internal import API
internal import ByteCodec
internal import Crypto
internal import KMS
internal import Logging
internal import NIOCore
internal import Replicas
internal import State

/// Produces the batches of pending changes for one region and processes the responses, for the length of one session. A
/// round is one pass over the pending changes. To settle a change is to record its result in this cluster's log.
package struct Outbox: Sendable {
    /// A delivery whose values cannot be delivered now. Its tags and policy are sent without them, and then its result,
    /// if any, is settled.
    private typealias BlockedDelivery = (delivery: PendingDelivery, result: DeliveryResult?)

    /// The position in the protocol. Once the ``RollbackGuard`` allows it, accounts go first, then one request of each
    /// channel, then one batch of secrets, which takes only those of the later steps that it needs:
    ///
    ///     idle → accounts (repeated) → channels → digests → name conflicts (repeated) → copies → attributes → idle
    ///
    /// ``nextDelivery()`` sends a request and enters an `awaiting` state, which ``handleResponse(_:)`` leaves.
    private enum State {
        case idle
        case awaitingGuardResponse
        case awaitingAccountsResponse
        /// The current round of accounts continues without a delay.
        case sendingAccounts
        case awaitingChannelResponse(index: Int)
        case sendingChannels(fromIndex: Int)
        /// The digests of `compared`, a subset of `batch`, were sent. Deliveries whose digest matches are not sent.
        case awaitingDigestResults(batch: [PendingDelivery], compared: [PendingDelivery])
        /// The region was asked which secrets the forced replicas at these indices of `batch` would overwrite.
        case awaitingNameConflicts(batch: [PendingDelivery], forcedIndices: [Int])
        case sendingBatch([PendingDelivery])
        case awaitingCopyResults(sent: [PendingDelivery], blocked: [BlockedDelivery])
        case sendingAttributes([BlockedDelivery])
        case awaitingAttributeResults([BlockedDelivery])
    }

    /// The time between the starts of two rounds, so that a slow link's round trips count towards it.
    package static let pollInterval = Duration.milliseconds(100)
    /// The interval after a round with more than ``busySecretCount`` secrets. Every round costs a state commit and a
    /// log entry, however small it is.
    private static let busyPollInterval = Duration.milliseconds(300)
    /// Above what 100 writes a second leave in a busy round, so that such a load returns to ``pollInterval``.
    private static let busySecretCount = 64
    /// A round with at least this many secrets is catching up, and the next one starts without a delay.
    private static let catchUpSecretCount = 4 * StateLimits.deliveriesPerBatchMax
    /// How long applied changes may stay invisible to the outbox under steady writes. Without reads, the state is
    /// rarely committed.
    private static let commitDelayMax = Duration.milliseconds(400)
    /// Up to this many uncommitted entries are a light load, for which a commit in each round is cheap.
    private static let lightLoadEntryCount: UInt64 = 16

    private let localCluster: LocalClusterContext
    private let region: String
    private let session: UInt64
    private var rollbackGuard: RollbackGuard
    private var accountsOutbox: AccountsOutbox
    private var channels: [any DeliveryChannel]
    /// Whether a channel has sent a request in this pass. It may have more, so the next round starts without a delay.
    private var isChannelBusy = false
    private var state = State.idle
    /// The channels' remaining ``DeliveryChannel/requestsBeforeValues()``, and last the batch that waits for them.
    private var queuedDeliveries: [Delivery] = []
    /// The number of the last secret read in this round; 0 between rounds. A round sends each secret once, so a
    /// constantly written secret cannot starve the others.
    private var cursor: UInt64 = 0
    /// How many secrets the round has sent.
    private var sentCount = 0
    private var roundStartedAt: ContinuousClock.Instant
    /// The last observed committed index, and when it was first observed.
    private var lastCommit: (index: UInt64, at: ContinuousClock.Instant)
    /// Whether digests are sent ahead of each batch. True in the first round, because after a partition or a restore
    /// the region may already have many of the pending changes.
    private var comparesDigests = true
    /// Deliveries that are backing off, for example because a local or remote key is unusable. They still count towards
    /// the region's lag.
    private var backoff: DeliveryBackoff

    /// Stores the remote region's history ID. That write is also a barrier: afterwards this node sees everything that
    /// earlier sessions sent and settled.
    init(_ start: SessionStart, to region: String, of localCluster: LocalClusterContext) async throws {
        self.localCluster = localCluster
        roundStartedAt = localCluster.runtime.now
        backoff = DeliveryBackoff { [runtime = localCluster.runtime] in runtime.now }
        lastCommit = (0, localCluster.runtime.now)
        self.region = region
        session = start.number
        rollbackGuard = RollbackGuard(to: region, session: start.number, of: localCluster)
        accountsOutbox = AccountsOutbox(to: region, of: localCluster)
        channels = localCluster.channelTypes.map { $0.init(to: region, of: localCluster) }
        if let refusal = RegionRefusal(
            try await localCluster.proposeAndWait(.setHistoryID(of: region, to: start.historyID)))
        {
            throw refusal
        }
    }

    // MARK: Requests

    /// Returns the next batch with plaintext values, or nil if nothing is pending. Sleeps before each round, so that
    /// changes made meanwhile are sent together and cost each cluster one log entry.
    mutating func nextDelivery() async throws -> Delivery? {
        if queuedDeliveries.isEmpty {
            guard let delivery = try await advance() else { return nil }
            guard delivery.kind == .secrets || delivery.kind == .parameters else { return delivery }
            rollbackGuard.recordDelivery()
            for index in channels.indices {
                let kind = type(of: channels[index]).kind
                for request in try await channels[index].requestsBeforeValues() {
                    queuedDeliveries.append(Delivery(session: session, kind: kind, batch: request))
                }
            }
            queuedDeliveries.append(delivery)
        }
        return queuedDeliveries.removeFirst()
    }

    /// Takes the next step of the protocol.
    private mutating func advance() async throws -> Delivery? {
        switch state {
        case .idle:
            if cursor == 0 { try await waitForNextRound() }
            let request = try await rollbackGuard.nextRequest()
            isChannelBusy = request != nil
            if request != nil { state = .awaitingGuardResponse }
            let permission = try localCluster.store.replicas.deliveryPermission(
                to: region, isAhead: rollbackGuard.holdsDeliveries)
            // A new round sleeps first.
            if !permission.isAllowed { cursor = 0 }
            if request != nil || !permission.isAllowed { return request }
            return try await nextAccountsOrSecretsDelivery(canStartAccountsRound: true)
        case .sendingAccounts: return try await nextAccountsOrSecretsDelivery(canStartAccountsRound: false)
        case .sendingChannels(let index): return try await nextChannelOrSecretsDelivery(fromIndex: index)
        case .sendingBatch(let batch): return try await prepareDelivery(batch)
        case .sendingAttributes(let blocked): return attributesDelivery(of: blocked)
        case .awaitingAccountsResponse, .awaitingChannelResponse, .awaitingDigestResults, .awaitingNameConflicts,
            .awaitingCopyResults, .awaitingAttributeResults, .awaitingGuardResponse:
            // The last request is unanswered, so the session must start over.
            throw RegionRefusal.sessionEnded
        }
    }

    /// Sends accounts first, since a replica needs its account to exist.
    private mutating func nextAccountsOrSecretsDelivery(canStartAccountsRound: Bool) async throws -> Delivery? {
        guard let request = try await accountsOutbox.nextRequest(canStartRound: canStartAccountsRound) else {
            return try await nextChannelOrSecretsDelivery(fromIndex: 0)
        }
        state = .awaitingAccountsResponse
        return Delivery(session: session, kind: .accounts, batch: request.encode())
    }

    private mutating func nextChannelOrSecretsDelivery(fromIndex start: Int) async throws -> Delivery? {
        for index in start..<channels.count
        where try localCluster.store.replicas.deliveryPermission(to: region).isAllowed {
            guard let request = try await channels[index].nextRequest() else { continue }
            isChannelBusy = true
            state = .awaitingChannelResponse(index: index)
            return Delivery(session: session, kind: type(of: channels[index]).kind, batch: request)
        }
        return try await nextSecretsDelivery()
    }

    private mutating func waitForNextRound() async throws {
        if !isChannelBusy, sentCount < Self.catchUpSecretCount {
            let interval = sentCount > Self.busySecretCount ? Self.busyPollInterval : Self.pollInterval
            let remaining = roundStartedAt + interval - localCluster.runtime.now
            try await localCluster.runtime.sleep(for: max(remaining, backoff.roundDelayMin))
        }
        roundStartedAt = localCluster.runtime.now
        let index = try localCluster.store.committedIndex()
        if index != lastCommit.index { lastCommit = (index, localCluster.runtime.now) }
        // Wait for a commit after a round that sent changes, because the next round would otherwise read them as still
        // pending and send them again. One change also makes further changes likely.
        let applier = localCluster.state.applier
        let isCommitDue =
            sentCount > 0 || applier.uncommittedCount <= Self.lightLoadEntryCount
            || localCluster.runtime.now - lastCommit.at >= Self.commitDelayMax
        // Deferred commands alone need no commit.
        if isCommitDue, !applier.isEverythingVisible { await localCluster.handle.waitUntilVisible() }
        sentCount = 0
    }

    private mutating func nextSecretsDelivery() async throws -> Delivery? {
        let pending = try localCluster.store.replicas.pendingDeliveries(to: region, after: cursor, skipping: backoff)
        cursor = pending.last.map { $0.isLast ? 0 : $0.secretNumber } ?? 0
        sentCount += pending.count
        let deliveriesWithDigests =
            comparesDigests ? pending.compactMap { delivery in CopyDigest(delivery).map { (delivery, $0) } } : []
        if cursor == 0 { comparesDigests = false }
        guard !deliveriesWithDigests.isEmpty else { return try await prepareDelivery(pending) }
        state = .awaitingDigestResults(batch: pending, compared: deliveriesWithDigests.map(\.0))
        return Delivery(session: session, kind: .digests, batch: CopyDigest.encode(deliveriesWithDigests.map(\.1)))
    }

    /// If the batch has forced replicas, first asks the region which secrets they would overwrite.
    private mutating func prepareDelivery(_ pending: [PendingDelivery]) async throws -> Delivery? {
        let indices = pending.indices.filter { pending[$0].requester != nil }
        guard !indices.isEmpty else { return try await copiesDelivery(of: pending) }
        state = .awaitingNameConflicts(batch: pending, forcedIndices: indices)
        return Delivery(
            session: session, kind: .nameConflicts,
            batch: NameConflictQuery.encodeRequest(indices.map { pending[$0].key }))
    }

    private mutating func copiesDelivery(of pending: [PendingDelivery]) async throws -> Delivery? {
        var sent: [PendingDelivery] = []
        var copies: [SecretCopy<SecretBytes>] = []
        sent.reserveCapacity(pending.count)
        copies.reserveCapacity(pending.count)
        var blocked: [BlockedDelivery] = []
        var unsentResults: [(PendingDelivery, DeliveryResult)] = []
        for delivery in pending {
            guard !delivery.isAccountUnshared else {
                unsentResults.append((delivery, .noAccount))
                continue
            }
            do {
                copies.append(try localCluster.store.replicas.decryptDelivery(delivery, withAuthors: true))
                sent.append(delivery)
            } catch is KeyFailure {
                unsentResults.append((delivery, .unreadable))
            } catch {
                backoff.add(delivery)
                if delivery.withoutValues != nil { blocked.append((delivery, nil)) }
                localCluster.logger.error(
                    "cannot read a secret for replication", metadata: ["region": "\(region)", "error": "\(error)"])
            }
        }
        blocked += try await settleUnlessBlocked(unsentResults)
        if !copies.isEmpty {
            state = .awaitingCopyResults(sent: sent, blocked: blocked)
            return Delivery(session: session, batch: copies.encode())
        }
        if !blocked.isEmpty { return attributesDelivery(of: blocked) }
        state = .idle
        return nil
    }

    private mutating func attributesDelivery(of blocked: [BlockedDelivery]) -> Delivery {
        state = .awaitingAttributeResults(blocked)
        let copies: [SecretCopy<SecretBytes>] = blocked.compactMap(\.delivery.withoutValues)
        return Delivery(session: session, batch: copies.encode())
    }

    // MARK: Responses

    /// Processes the response to the last delivery.
    mutating func handleResponse(_ response: ByteBuffer) async throws {
        guard queuedDeliveries.isEmpty else { return }
        switch state {
        case .awaitingGuardResponse:
            try await rollbackGuard.handleResponse(response)
            state = .idle
        case .awaitingAccountsResponse:
            try accountsOutbox.handleResponse(response)
            state = .sendingAccounts
        case .awaitingChannelResponse(let index):
            try await channels[index].handleResponse(response)
            state = .sendingChannels(fromIndex: index + 1)
        case .awaitingDigestResults(let batch, let compared):
            let remaining = try await settleMatchingDigests(try results(of: compared, in: response), of: batch)
            state = remaining.isEmpty ? .idle : .sendingBatch(remaining)
        case .awaitingNameConflicts(let batch, let forcedIndices):
            state = .sendingBatch(try await authorizeOverwrites(in: batch, at: forcedIndices, by: response))
        case .awaitingCopyResults(let sent, var blocked):
            blocked += try await settleCopies(try results(of: sent, in: response))
            state = blocked.isEmpty ? .idle : .sendingAttributes(blocked)
        case .awaitingAttributeResults(let blocked):
            // The response is only validated: what is settled is the result that blocked the values.
            _ = try results(of: blocked.map(\.delivery), in: response)
            try await proposeSettlements(blocked.compactMap { delivery, result in result.map { (delivery, $0) } })
            state = .idle
        case .idle, .sendingAccounts, .sendingChannels, .sendingBatch, .sendingAttributes:
            // A region that fetches its deliveries sends an empty response first, and after each empty fetch.
            _ = try results(of: [], in: response)
        }
    }

    /// Decodes a response that must have one result for each delivery.
    private func results(of deliveries: [PendingDelivery], in response: ByteBuffer) throws
        -> [(PendingDelivery, DeliveryResult)]
    {
        let results = try [DeliveryResult](decoding: response)
        guard results.count == deliveries.count else { throw DecodingFailure.unknownValue }
        return zip(deliveries, results).map { ($0, $1 == .keyNotFound ? $0.keyRefusal ?? $1 : $1) }
    }

    /// Returns the batch with its forced replicas authorized against the conflicting secrets in the response. Names
    /// that did not fit into the response are queried again.
    private func authorizeOverwrites(in batch: [PendingDelivery], at forcedIndices: [Int], by response: ByteBuffer)
        async throws -> [PendingDelivery]
    {
        let scope = ARNScope(partition: localCluster.store.scope.partition, region: region)
        let conflictingSecrets = try NameConflictQuery.decodeResponse(
            response.readableBytesSpan, to: forcedIndices.map { batch[$0].key }, in: scope)
        await localCluster.handle.waitUntilVisible()
        var authorized = batch
        for (index, conflictingSecret) in zip(forcedIndices, conflictingSecrets) {
            authorized[index] = try localCluster.authorizeOverwrite(batch[index], by: conflictingSecret)
        }
        return authorized
    }

    // MARK: Settling

    /// - Returns: The rest of the batch, which must still be sent.
    private mutating func settleMatchingDigests(
        _ results: [(PendingDelivery, DeliveryResult)], of batch: [PendingDelivery]
    ) async throws -> [PendingDelivery] {
        let matches = results.filter { $1 == .done }
        try await proposeSettlements(matches)
        let matchingSecretNumbers = Set(matches.map(\.0.secretNumber))
        return batch.filter { !matchingSecretNumbers.contains($0.secretNumber) }
    }

    /// - Returns: The deliveries whose values are blocked, which are not settled yet.
    private mutating func settleCopies(_ results: [(PendingDelivery, DeliveryResult)]) async throws
        -> [BlockedDelivery]
    {
        // A replica that arrived before its account stays pending, and is sent again.
        let blocked = try await settleUnlessBlocked(results.filter { $1 != .noAccount || !accountsOutbox.isBehind })
        let orphanCount = results.count { delivery, result in
            guard result != .done, case .resendRequested = delivery.copy.change else { return false }
            return true
        }
        if orphanCount > 0 {
            localCluster.logger.warning(
                "replicas have no primary any more, and stay as they are; 'conclave status' has the fix",
                metadata: ["region": "\(region)", "count": "\(orphanCount)"])
        }
        return blocked
    }

    /// - Returns: The deliveries whose values are blocked, which are not settled yet.
    private mutating func settleUnlessBlocked(_ results: [(PendingDelivery, DeliveryResult)]) async throws
        -> [BlockedDelivery]
    {
        var blocked: [BlockedDelivery] = []
        var finalResults: [(PendingDelivery, DeliveryResult)] = []
        for (delivery, result) in results {
            if result.blocksValues, delivery.withoutValues != nil {
                blocked.append((delivery, result))
            } else {
                finalResults.append((delivery, result))
            }
        }
        try await proposeSettlements(finalResults)
        return blocked
    }

    private mutating func proposeSettlements(_ results: [(PendingDelivery, DeliveryResult)]) async throws {
        guard !results.isEmpty else { return }
        for (delivery, result) in results {
            if result.isRetryable { backoff.add(delivery) } else { backoff.remove(delivery) }
        }
        let settlements = results.map { Settlement($0, $1) }
        if let refusal = RegionRefusal(try await localCluster.propose(.settleDeliveries(region: region, settlements))) {
            throw refusal
        }
    }
}
