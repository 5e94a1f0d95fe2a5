internal import ByteCodec
internal import Crypto
internal import KMS
internal import LMDB
internal import Logging
internal import NIOCore
internal import ParameterStore
internal import RegionLinks
internal import Replicas
internal import Requests
internal import Secrets
internal import State

/// Delivers the pending changes of parameters.
///
/// A copy has the current version, and lists the older ones. The receipt names those that the replica lacks, and later
/// copies bring them, newest first. So the sender stores nothing about what a replica has, and a restore of either
/// region repairs itself.
struct ParameterChannel: DeliveryChannel {
    /// A copy that awaits its receipt.
    private struct SentCopy {
        var settlement: Settlement
        var transfer = HistoryTransfer()
    }

    /// The progress of sending a parameter's older versions.
    private struct HistoryTransfer {
        var remainingVersions: [Int64] = []
        /// The versions that were sent or skipped. One that is still missing afterwards has an unusable key.
        var triedVersions: Set<Int64> = []
        var keyResult: DeliveryResult?
    }

    static let kind = Delivery.Kind.parameters

    private let region: String
    private let localCluster: LocalClusterContext
    /// The number of the last parameter read in this pass; 0 between passes.
    private var cursor: UInt64 = 0
    private var nextPassAt: ContinuousClock.Instant
    private var sentCopies: [SentCopy] = []
    private var transfers: [UInt64: HistoryTransfer] = [:]
    private var backoff: DeliveryBackoff
    /// Replaced for each request, since it caches aliases.
    private var keys: StandbyKeyResolver

    init(to region: String, of localCluster: LocalClusterContext) {
        self.region = region
        self.localCluster = localCluster
        nextPassAt = localCluster.runtime.now
        backoff = DeliveryBackoff { [runtime = localCluster.runtime] in runtime.now }
        keys = StandbyKeyResolver(store: localCluster.store)
    }

    // MARK: Requests

    mutating func nextRequest() throws -> SecretBytes? {
        let startedAt = localCluster.runtime.now
        guard cursor != 0 || startedAt >= nextPassAt else { return nil }
        let store = localCluster.store
        var batch = ParameterBatch(copies: [])
        var byteCount = 0
        var isPassComplete = true
        sentCopies = []
        keys = StandbyKeyResolver(store: store)
        try store.environment.read { txn in
            // Read the pause flag in the same transaction as the changes, so that no change made after a pause is sent.
            guard try store.replicas.deliveryPermission(to: region, in: txn).isAllowed else { return }
            let headers = try CopyHeaderBuilder(to: region, of: store, in: txn)
            try store.replicas.forEachDelivery(to: region, of: .parameter, after: cursor, in: txn) { number, row in
                guard !backoff.isBackingOff(number, at: row.logIndex),
                    let (copy, sent) = readCopy(of: row, number, headers, in: txn)
                else { return .continue }
                byteCount += copy.byteCount
                guard
                    batch.copies.isEmpty
                        || byteCount <= StateLimits.deliveryBytesMax
                            && batch.copies.count < ParameterCopy<SecretBytes>.countMax
                else {
                    isPassComplete = false
                    return .stop
                }
                batch.copies.append(copy)
                sentCopies.append(sent)
                cursor = number
                return .continue
            }
        }
        if isPassComplete { cursor = 0 }
        guard batch.copies.isEmpty else { return batch.encodeAsSecretBytes() }
        // A pass steps over the pending secrets too, so limit its share of the session's time.
        nextPassAt = localCluster.runtime.now + (localCluster.runtime.now - startedAt) * 10
        return nil
    }

    /// Returns nil, and backs off, if the parameter cannot be read.
    private mutating func readCopy(
        of row: DeliveryRow, _ number: UInt64, _ headers: CopyHeaderBuilder, in txn: borrowing ReadTransaction
    ) -> (ParameterCopy<SecretBytes>, SentCopy)? {
        guard case .parameter(let id, let suffix) = row.resource else { return nil }
        var sent = SentCopy(
            settlement: Settlement(
                resourceNumber: number, logIndex: row.logIndex, isFinalPart: true, requestIndex: 0,
                deliveredUpToValueNumber: nil, result: .done))
        do {
            let replication = try localCluster.store.replicas.replication(of: number, in: txn)
            let change: ParameterCopy<SecretBytes>.Change =
                switch row.kind {
                case .removed: .removed
                case .primaryDeleted(let claim): .primaryDeleted(claim)
                case .detached(let requestIndex): .detached(requestIndex: requestIndex)
                case .resendRequested: .resendRequested
                case .changed, .behind, .read: try readChange(of: id, replication, &sent, in: txn)
                }
            var copy = ParameterCopy(
                id: id, suffix: suffix, change: change, header: headers.header(for: row, replication))
            switch change {
            case .stored, .blocked: copy.keys = try keys.keyUses(of: id, in: txn)
            case .removed, .detached, .resendRequested, .primaryDeleted: break
            }
            return (copy, sent)
        } catch {
            backoff.add(number, at: row.logIndex)
            localCluster.logger.error(
                "cannot read a parameter for replication", metadata: ["region": "\(region)", "error": "\(error)"])
            return nil
        }
    }

    private mutating func readChange(
        of id: ParameterID, _ replication: SecretReplication?, _ sent: inout SentCopy, in txn: borrowing ReadTransaction
    ) throws -> ParameterCopy<SecretBytes>.Change {
        let store = localCluster.store
        let number = sent.settlement.resourceNumber
        var transfer = transfers[number] ?? HistoryTransfer()
        guard let replication,
            let replica = replication.replicas.first(where: { $0.region == region }),
            let exported = try store.parameters.export(
                id, requestedVersions: transfer.remainingVersions, byteCountMax: StateLimits.deliveryBytesMax, in: txn,
                keyName: {
                    try keys.key(matching: $0, named: $1, for: id.account, in: txn).name ?? $0.arn(in: store.scope)
                })
        else { throw StoreError.corrupted(table: store.tables.deliveries.name) }
        transfer.triedVersions.formUnion(transfer.remainingVersions.prefix(exported.visitedCount))
        if exported.hasUnreadableVersion { transfer.keyResult = .unreadable }
        sent.transfer = transfer
        sent.settlement.requestIndex = replica.requestIndex
        sent.settlement.deliveredUpToValueNumber = exported.content.map { UInt64($0.versionNumber) }
        let claim = ParameterClaim(
            requestIndex: replica.requestIndex, promotionEpoch: replication.promotionEpoch,
            isTakeOver: replica.conflictPolicy == .takeOver,
            otherReplicas: replication.replicas.filter { $0.region != region }.map { ReplicaRequest.Target($0) })
        if try store.standby.isAccountUnshared(id.account, for: replica, in: txn) {
            return .blocked(claim, tags: exported.tags, .noAccount)
        }
        return exported.content.map { .stored(claim, $0) } ?? .blocked(claim, tags: exported.tags, .unreadable)
    }

    // MARK: Responses

    mutating func handleResponse(_ response: ByteBuffer) async throws {
        let receipts = try ParameterReceipt.decode(response.readableBytesSpan)
        guard receipts.count == sentCopies.count else { throw DecodingFailure.unknownValue }
        var settlements: [Settlement] = []
        for (sent, receipt) in zip(sentCopies, receipts) { settlements += settle(sent, by: receipt) }
        // Waits until the settlements are visible, since the next pass would otherwise send the same changes.
        let outcome = try await localCluster.proposeAndWait(.settleDeliveries(region: region, settlements))
        if let refusal = RegionRefusal(outcome) { throw refusal }
        // Lets the outbox sleep, so that steady writes travel in batches.
        if transfers.isEmpty { nextPassAt = localCluster.runtime.now + Outbox.pollInterval / 2 }
    }

    /// Returns the copy's settlement, and a second one if the current version is stored but older ones are blocked.
    private mutating func settle(_ sent: SentCopy, by receipt: ParameterReceipt) -> [Settlement] {
        var settlement = sent.settlement
        let number = settlement.resourceNumber
        settlement.result = receipt.result
        settlement.isFinalPart =
            receipt.missingVersions.isEmpty || RegionFaultInjector.isPlanted(.parameterHistoryNotSent)
        var settlements = [settlement]
        var transfer = sent.transfer
        transfer.remainingVersions = receipt.missingVersions.filter { !transfer.triedVersions.contains($0) }
        transfer.keyResult = transfer.keyResult ?? receipt.keyResult
        transfers[number] = transfer.remainingVersions.isEmpty ? nil : transfer
        if !settlement.isFinalPart, transfer.remainingVersions.isEmpty, let keyResult = transfer.keyResult {
            settlement.result = keyResult
            settlements.append(settlement)
        }
        if settlement.result.isRetryable {
            backoff.add(number, at: settlement.logIndex)
        } else if transfers[number] == nil {
            backoff.remove(number)
        }
        return settlements
    }

    // MARK: Receiving

    static func answer(
        _ request: SecretBytes, from region: String, session: UInt64, in localCluster: LocalClusterContext
    ) async throws -> ByteBuffer {
        let store = localCluster.store
        let received = try ParameterBatch(decoding: request.bytes).copies.map { try $0.encrypted(in: store) }
        func deliver(_ copies: [ParameterCopy<ParameterValue>]) async throws(ProposalFailure) -> Outcome {
            try await localCluster.handle.proposeAndWait(
                .parameterReplicas(.deliver(from: region, session: session, copies)))
        }
        let outcome: Outcome
        do throws(ProposalFailure) {
            outcome = try await deliver(received.map(\.copy))
        } catch {
            // Low disk space blocks values, but must not block tags and removals.
            guard error == .diskFull else { throw error }
            outcome = try await deliver(received.map { $0.copy.blocked(by: .diskLow) })
        }
        guard case .deliveries(let results) = outcome.regionAnswer else { throw RegionRefusal(outcome) ?? .unavailable }
        let receipts = try zip(received, results).map { received, result in
            guard result == .done, let content = received.copy.content else { return ParameterReceipt(result: result) }
            return ParameterReceipt(
                result: result,
                missingVersions: try store.parameters.missingVersions(of: received.copy.id, comparedTo: content),
                keyResult: received.keyResult)
        }
        return ByteBuffer(bytes: ParameterReceipt.encode(receipts))
    }
}

extension ParameterCopy<SecretBytes> {
    /// Estimates the size in bytes, on the link and in the receiver's log.
    fileprivate var byteCount: Int {
        var counter = ByteCounter()
        guard let content else {
            write(to: &counter) { _, _ in }
            return counter.count
        }
        header?.write(to: &counter)
        for use in keys { use.write(to: &counter) }
        return counter.count + id.name.path.utf8.count + 128 + content.byteCount(value: \.count)
    }

    /// Returns the copy under this region's keys, and the reason if a version had to be omitted.
    fileprivate func encrypted(in store: StateStore) throws
        -> (copy: ParameterCopy<ParameterValue>, keyResult: DeliveryResult?)
    {
        var keyResult: DeliveryResult?
        let encryptedChange: ParameterCopy<ParameterValue>.Change
        switch change {
        case .stored(let claim, let content):
            let (encrypted, keyFailure) = try store.parameters.encrypt(content, for: id)
            keyResult = keyFailure.map { DeliveryResult($0) }
            encryptedChange =
                encrypted.map { .stored(claim, $0) } ?? .blocked(claim, tags: content.tags, keyResult ?? .keyNotFound)
        case .blocked(let claim, let tags, let result): encryptedChange = .blocked(claim, tags: tags, result)
        case .removed: encryptedChange = .removed
        case .primaryDeleted(let claim): encryptedChange = .primaryDeleted(claim)
        case .detached(let requestIndex): encryptedChange = .detached(requestIndex: requestIndex)
        case .resendRequested: encryptedChange = .resendRequested
        }
        let copy = ParameterCopy<ParameterValue>(
            id: id, suffix: suffix, change: encryptedChange, keys: keys, header: header)
        return (copy, keyResult)
    }
}

extension ParameterCopy {
    /// Returns the copy without values.
    fileprivate func blocked(by result: DeliveryResult) -> ParameterCopy {
        guard case .stored(let claim, let content) = change else { return self }
        return ParameterCopy(
            id: id, suffix: suffix, change: .blocked(claim, tags: content.tags, result), keys: keys, header: header)
    }
}
