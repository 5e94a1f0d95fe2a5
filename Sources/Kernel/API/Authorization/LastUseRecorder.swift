internal import Access
internal import Identities
internal import Keyring
internal import State
internal import Synchronization
internal import Threads

/// Tracks when users' access keys and roles were last used, and persists that periodically.
///
/// Each write bumps the account's revision, which invalidates cached authorization decisions, so writes happen once a
/// minute, or sooner only for requeued uses. A crash loses that minute's uses. Thread-safe.
final class LastUseRecorder: Sendable {
    /// The maximum number of tracked keys and roles. An evicted one is recorded again at its next use.
    private static let trackedCountMax = 10_000
    /// The minimum time between writes, in seconds.
    private static let flushIntervalSeconds: Int64 = 60

    private struct PendingUses {
        var pending: [AccountID: [String: LastUse]] = [:]
        /// The time of the last write, in seconds since 1970.
        var writtenAt: Int64 = 0
    }

    private let state: ReplicatedState
    private let identityCache: IdentityCache
    private let uses = Mutex(PendingUses())
    /// The last recorded use, in seconds since 1970, by access key ID or role ID.
    private let lastRecordedAt = SharedCache<String, Int64>(countMax: trackedCountMax)

    init(_ state: ReplicatedState, _ identityCache: IdentityCache) {
        self.state = state
        self.identityCache = identityCache
    }

    /// Records a use of the caller's key or role. Nearly always one was recorded recently, and then this costs only one
    /// lookup.
    func record(_ call: Call) {
        guard let id = call.principal.lastUseID else { return }
        let second = call.epochSeconds
        guard lastRecordedAt.value(for: id, where: { second - $0 < AccountIdentities.lastUseIntervalSeconds }) == nil
        else { return }
        lastRecordedAt.insert(second, for: id)
        let use = LastUse(at: second, region: call.services.scope.region, service: call.endpoint.service.name)
        uses.withLock { $0.pending[call.account, default: [:]][id] = use }
    }

    /// Persists the pending uses if a write is due. Call it about once a second.
    func flush(at now: Timestamp) {
        let second = now.millisecondsSince1970 / 1_000
        let usesByAccount = uses.withLock { uses in
            guard !uses.pending.isEmpty, second - uses.writtenAt >= Self.flushIntervalSeconds else {
                return [:] as [AccountID: [String: LastUse]]
            }
            uses.writtenAt = second
            defer { uses.pending = [:] }
            return uses.pending
        }
        for (account, uses) in usesByAccount { write(uses, of: account, at: now) }
    }

    private func write(_ usesByID: [String: LastUse], of account: AccountID, at now: Timestamp) {
        guard let cachedAccount = try? identityCache.account(account) else { return requeue(usesByID, of: account) }
        var identities = cachedAccount.identities
        let batch = usesByID.prefix(StateLimits.identityRowsPerChangeMax)
        for (id, use) in batch { _ = identities.recordUse(of: id, use) }
        identities.removeOrphanedLastUses(max: StateLimits.identityRowsPerChangeMax - batch.count)
        let rows = identities.takeChanges().map { ChangeIdentities.Row(key: $0.key, content: $0.content) }
        if batch.count < usesByID.count { requeue(usesByID.dropFirst(batch.count), of: account) }
        guard !rows.isEmpty else { return }
        let command = Command.changeIdentities(ChangeIdentities(basis: cachedAccount.basis, rows: rows))
        state.log.propose(
            Mutation(account: account, at: now, keyTerm: state.store.keyring.currentTerm, command: command)
        ) { [self] in
            // The proposal fails if the account changed concurrently, or if there is no leader.
            if (try? $0.get()) != .done { requeue(usesByID, of: account) }
        }
    }

    /// Queues uses for the next ``flush(at:)``.
    private func requeue(_ unwrittenUses: some Sequence<(key: String, value: LastUse)>, of account: AccountID) {
        uses.withLock { uses in
            uses.pending[account, default: [:]].merge(unwrittenUses.map { ($0.key, $0.value) }) { newer, _ in newer }
            uses.writtenAt = 0
        }
    }
}

extension Principal {
    /// The ID under which AWS reports last use: a user's access key, or a session's role. Nil for other callers.
    fileprivate var lastUseID: String? {
        switch kind {
        case .root, .anonymous: nil
        case .user: accessKeyID
        case .session: isRoleSession ? ownerID : nil
        }
    }
}
