internal import Access
internal import Identities
internal import Keyring
internal import State
internal import Synchronization
internal import Threads

/// Notes when the access keys of users, and roles, were last used, and writes it down now and then.
///
/// Each writing gives the account another revision, so what was decided by the old one is decided again: there is one a minute at most. A crash
/// loses the uses of that minute. Safe from any thread.
final class UseRecorder: Sendable {
    /// Most keys and roles that are known; when there are more, all are dropped, and noted again at their next use.
    private static let knownMax = 10_000
    /// Seconds between two writings.
    private static let writingPeriod: Int64 = 60

    private struct Uses {
        var waiting: [AccountID: [String: LastUse]] = [:]
        /// Second of the last writing.
        var writtenAt: Int64 = 0
    }

    private let state: ReplicatedState
    private let directory: IdentityDirectory
    private let uses = Mutex(Uses())
    /// Second of the last use that was noted, by the id of the key or role.
    private let known = SharedCache<String, Int64>(countMax: knownMax)

    init(_ state: ReplicatedState, _ directory: IdentityDirectory) {
        self.state = state
        self.directory = directory
    }

    /// Notes that somebody calls. Nearly always the key or role was used a moment ago, which costs one look-up.
    func note(_ call: Call) {
        guard let id = call.principal.usedID else { return }
        let second = call.second
        guard known.value(for: id, where: { second - $0 < AccountIdentities.usePeriod }) == nil else { return }
        known.insert(second, for: id)
        let use = LastUse(at: second, region: call.services.scope.region, service: call.endpoint.service.name)
        uses.withLock { $0.waiting[call.account, default: [:]][id] = use }
    }

    /// Writes down what has gathered. Call it about once a second.
    func flush(at now: Timestamp) {
        let second = now.millisecondsSince1970 / 1_000
        let waiting = uses.withLock { uses in
            guard !uses.waiting.isEmpty, second - uses.writtenAt >= Self.writingPeriod else { return [:] as [AccountID: [String: LastUse]] }
            uses.writtenAt = second
            defer { uses.waiting = [:] }
            return uses.waiting
        }
        for (account, uses) in waiting { write(uses, of: account, at: now) }
    }

    private func write(_ all: [String: LastUse], of account: AccountID, at now: Timestamp) {
        guard let known = try? directory.account(account) else { return keep(all, of: account) }
        var identities = known.identities
        let written = all.prefix(Limits.identityRowsPerChangeMax)
        for (id, use) in written { _ = identities.noteUse(of: id, use) }
        identities.forgetStrayUses(max: Limits.identityRowsPerChangeMax - written.count)
        let rows = identities.takeChanges().map { ChangeIdentities.Row(key: $0.key, content: $0.content) }
        if written.count < all.count { keep(all.dropFirst(written.count), of: account) }
        guard !rows.isEmpty else { return }
        let command = Command.changeIdentities(ChangeIdentities(basis: known.basis, rows: rows))
        state.log.propose(Mutation(account: account, at: now, keyTerm: state.store.keyring.currentTerm, command: command)) { [self] in
            // Somebody else has changed the account meanwhile, or nobody leads.
            if (try? $0.get()) != .done { keep(all, of: account) }
        }
    }

    /// Leaves them to the next ``flush(at:)``.
    private func keep(_ later: some Sequence<(key: String, value: LastUse)>, of account: AccountID) {
        uses.withLock { uses in
            uses.waiting[account, default: [:]].merge(later.map { ($0.key, $0.value) }) { newer, _ in newer }
            uses.writtenAt = 0
        }
    }
}

extension Principal {
    /// What AWS tells the last use of: the access key of a user, or the role of a session. Nil for other callers.
    fileprivate var usedID: String? {
        switch kind {
        case .root, .anonymous: nil
        case .user: accessKeyID
        case .session: isInRole ? ownerID : nil
        }
    }
}
