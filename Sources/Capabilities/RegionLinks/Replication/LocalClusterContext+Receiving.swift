internal import API
internal import Crypto
internal import NIOCore
internal import Replicas
internal import Requests
internal import Secrets
internal import State

/// Handles deliveries from other regions.
extension LocalClusterContext {
    /// Starts a delivery session for `region`, which ends the previous one.
    func beginSession(from region: String) async throws -> SessionStart {
        let outcome = try await proposeAndWait(.beginSession(from: region))
        guard case .session(let number, let history) = outcome.regionAnswer else {
            throw RegionRefusal(outcome) ?? .unavailable
        }
        return SessionStart(number: number, historyID: history)
    }

    /// - Returns: The response body.
    func receive(_ delivery: Delivery, from region: String) async throws -> ByteBuffer {
        switch delivery.kind {
        case .secrets: try await receive(delivery.batch, from: region, session: delivery.session).body
        case .digests:
            try await compareDigests(
                try CopyDigest.decode(delivery.batch.bytes), from: region, session: delivery.session
            ).body
        case .nameConflicts: try await findNameConflicts(delivery.batch, for: region, session: delivery.session)
        case .accounts:
            try await answer(
                try AccountsRequest(decoding: delivery.batch.bytes), from: region, session: delivery.session)
        case .checkpoint: try await RollbackGuard.answer(delivery, from: region, in: self)
        default: try await answerOnChannel(delivery, from: region)
        }
    }

    private func answerOnChannel(_ delivery: Delivery, from region: String) async throws -> ByteBuffer {
        guard let channel = channelTypes.first(where: { $0.kind == delivery.kind }) else {
            throw RegionRefusal.malformed
        }
        return try await channel.answer(delivery.batch, from: region, session: delivery.session, in: self)
    }

    /// Compares the digests with the local replicas. Writes nothing to the log.
    private func compareDigests(_ digests: [CopyDigest], from region: String, session: UInt64) async throws
        -> [DeliveryResult]
    {
        try await handle.passReadBarrier()
        // A ``SessionClaim`` asks every second, and audit anchors alone need no commit.
        if !state.applier.isEverythingVisible { await handle.waitUntilVisible() }
        guard try store.replicas.region(region)?.session == session else { throw RegionRefusal.sessionEnded }
        return try digests.map { try store.replicas.compare($0, from: region) }
    }

    private func findNameConflicts(_ request: SecretBytes, for region: String, session: UInt64) async throws
        -> ByteBuffer
    {
        try await handle.catchUp()
        guard try store.replicas.region(region)?.session == session else { throw RegionRefusal.sessionEnded }
        return ByteBuffer(bytes: try store.replicas.answerNameConflictQuery(request.bytes, for: region))
    }

    /// Cancels forced overwrites of secrets whose policy has any Deny statement, if the request was stored without its
    /// caller. Any Deny might apply to that caller.
    private func cancelUnsafeOverwrites(from copies: inout [SecretCopy<SecretBytes>], of region: String) async throws {
        let forcedIndices = copies.indices.filter { copies[$0].isUncheckedOverwrite }
        guard !forcedIndices.isEmpty else { return }
        try await handle.catchUp()
        for index in forcedIndices {
            let key = SecretKey(account: copies[index].account, name: copies[index].secret.name)
            guard let policy = try store.replicas.conflictingSecret(of: key, for: region)?.policy,
                overwriteAuthorizer?.hasDeny(policy) ?? true
            else { continue }
            copies[index].cancelOverwrite()
        }
    }

    /// Encrypts the values of a batch for this region and proposes the batch.
    func receive(_ batch: SecretBytes, from region: String, session: UInt64) async throws -> [DeliveryResult] {
        var copies = try [SecretCopy<SecretBytes>](decoding: batch.bytes)
        try await cancelUnsafeOverwrites(from: &copies, of: region)
        let replicas = try copies.map { try store.replicas.encryptedReplica(of: $0) }
        let outcome: Outcome
        do throws(ProposalFailure) {
            outcome = try await propose(.deliver(from: region, session: session, replicas))
        } catch {
            // Low disk space blocks values, but must not block policies and tags. For the blocked copies, the sender
            // follows up with their policies and tags alone.
            let revokingReplicas = replicas.filter { $0.canRevokeAccess }
            guard error == .diskFull, revokingReplicas.count < replicas.count else { throw error }
            var results: ArraySlice<DeliveryResult> = []
            if !revokingReplicas.isEmpty {
                results = try Self.results(
                    in: try await propose(.deliver(from: region, session: session, revokingReplicas)))[...]
            }
            return replicas.map { $0.canRevokeAccess ? results.popFirst() ?? .diskLow : .diskLow }
        }
        return try Self.results(in: outcome)
    }

    private static func results(in outcome: Outcome) throws -> [DeliveryResult] {
        guard case .deliveries(let results) = outcome.regionAnswer else { throw RegionRefusal(outcome) ?? .unavailable }
        return results
    }
}
