internal import KMS
internal import LMDB
internal import Replicas
internal import State

/// Produces the updates that keep a region's ``KeyCopies`` current, for one session: first all keys of the shared
/// accounts, then those that change.
struct KeyCopyTracker: Sendable {
    /// The steps from a change of aliases to ``KeyCopyUpdate/redelivered(_:)``.
    enum Redelivery: Equatable {
        case awaitingPass
        /// A pass of ``StandbyKeysChannel`` that began after the change is requeuing replicas.
        case requeuing
        case awaitingDeliveries(queuedBy: Timestamp)
        case done
    }

    private struct SentAccount {
        let revision: UInt64
        /// Has an entry for every encryption key.
        let aliasesByKey: [KeyID: [String]]
    }

    /// The ``StandbyKeyQueries/keyRevision(for:)`` up to which updates were produced.
    private(set) var revision: UInt64?
    var redelivery = Redelivery.done
    private var sentAccounts: [AccountID: SentAccount] = [:]

    /// Returns the changes since the last call, and counts them as sent.
    mutating func updates(from store: StateStore, for region: String) throws -> [KeyCopyUpdate] {
        // The nested reads share this snapshot.
        try store.environment.read { txn in
            revision = try store.standbyKeys.keyRevision(for: region)
            return try store.standbyKeys.sharedAccounts(with: region).flatMap {
                try updates(of: $0, from: store, in: txn)
            }
        }
    }

    private mutating func updates(of account: AccountID, from store: StateStore, in txn: borrowing ReadTransaction)
        throws -> [KeyCopyUpdate]
    {
        let sent = sentAccounts[account]
        guard let revision = try store.accountRevision(of: account, in: txn), revision != sent?.revision else {
            return []
        }
        // Nil if any key may have changed.
        let changes = try sent.flatMap { try store.kms.keyChanges(of: account, after: $0.revision)?.changes }
        if let sent, changes?.isEmpty == true {
            sentAccounts[account] = SentAccount(revision: revision, aliasesByKey: sent.aliasesByKey)
            return []
        }
        let changedKeys = changes.map { Set($0.compactMap(\.changedKey)) }
        let keys = try store.kms.keyUUIDs(of: account).compactMap {
            try store.replicas.keyID(named: $0, for: account, in: txn)
        }
        .filter { !$0.isDefault && !$0.isParameterDefault }
        // Signing and HMAC keys protect no replica. A key's type never changes, so only new keys are read.
        .filter { try sent?.aliasesByKey[$0] != nil || store.kms.key($0, in: txn)?.spec == .symmetric }
        let aliasesByKey = try store.standbyKeys.aliasesByKey(of: account)
        var current: [KeyID: [String]] = [:]
        var updates: [KeyCopyUpdate] = []
        for key in keys {
            let aliases = aliasesByKey[key] ?? []
            current[key] = aliases
            let hasNewAliases = aliases != sent?.aliasesByKey[key]
            if hasNewAliases { redelivery = .awaitingPass }
            guard hasNewAliases || changedKeys?.contains(key) != false, let record = try store.kms.key(key, in: txn)
            else {
                continue
            }
            let parts = KeyCopy(record: record, aliases: aliases, grants: try store.kms.grants(on: key))
                .parts(byteCountMax: StateLimits.deliveryBytesMax)
            updates += parts.enumerated().map { .put($1, part: UInt16($0), count: UInt16(parts.count)) }
        }
        if sent?.aliasesByKey.keys.allSatisfy({ current[$0] != nil }) != true {
            updates.append(.complete(account, keys: keys))
        }
        sentAccounts[account] = SentAccount(revision: revision, aliasesByKey: current)
        return updates
    }

    /// Returns the updates that report a finished redelivery, once.
    mutating func finishRedelivery(from store: StateStore, to region: String) throws -> [KeyCopyUpdate] {
        guard case .awaitingDeliveries(let time) = redelivery,
            try !store.standbyKeys.hasPendingChanges(for: region, queuedBy: time)
        else { return [] }
        redelivery = .done
        return try store.standbyKeys.sharedAccounts(with: region).map { .redelivered($0) }
    }
}

extension KeyChange {
    /// The key whose record or grants change.
    fileprivate var changedKey: KeyID? {
        switch self {
        case .key(let record): record.id
        case .grant(let grant): grant.key
        case .removeGrant(let key, _), .destroy(let key): key
        case .alias, .removeAlias, .material, .signingMaterial: nil
        }
    }
}

extension SecretReplication.Replica {
    /// Whether the last delivery failed on a key, and stays pending until that key is usable.
    var isWaitingForUsableKey: Bool {
        if case .failed(let result) = status { result.isRetryable && result != .diskLow } else { false }
    }
}

extension StandbyKeyQueries {
    /// Ignores replicas that wait for a usable key, which may take indefinitely. Requeuing clears that status, so such
    /// a replica has failed since, and the failed delivery has withheld the values under a former key.
    fileprivate func hasPendingChanges(for region: String, queuedBy time: Timestamp) throws -> Bool {
        try store.environment.read { txn in
            var isPending = false
            for kind in [ReplicatedResource.Kind.secret, .parameter] where !isPending {
                try store.replicas.forEachDelivery(to: region, of: kind, in: txn) { number, row in
                    guard let since = row.changedSince, since <= time else { return .continue }
                    let replicas = try store.replicas.replicationRow(of: number, in: txn)?.replication.replicas
                    if replicas?.first(where: { $0.region == region })?.isWaitingForUsableKey == true {
                        return .continue
                    }
                    isPending = true
                    return .stop
                }
            }
            return isPending
        }
    }
}
