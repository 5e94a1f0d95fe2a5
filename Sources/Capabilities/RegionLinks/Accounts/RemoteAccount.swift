internal import ByteCodec
internal import Crypto
internal import LMDB
internal import Replicas
internal import State

/// Tracks, for one session, what a region that follows this one has of an account, and what must still be sent to it.
struct RemoteAccount: Sendable {
    private let account: AccountID
    /// The remote digest of all rows; nil once it has been compared.
    private var uncomparedDigest: Digest?
    private var rowDigests: [[UInt8]: Digest] = [:]
    /// Cursor for listing the remote rows: rows after this key are still unknown. Nil once all rows are known.
    private var listCursor: [UInt8]? = []
    private var isActiveByRootKey: [String: Bool]
    /// Whether the account exists in the remote region and follows this one.
    private var existsRemotely: Bool
    /// The local revision of the account, which the remote region reaches once ``queuedParts`` are sent.
    private var revision: UInt64 = 0
    private var queuedParts: ArraySlice<AccountPart> = []

    init(_ account: AccountID, _ summary: AccountSummary? = nil) {
        self.account = account
        uncomparedDigest = summary?.digest
        isActiveByRootKey = summary?.isActiveByRootKey ?? [:]
        existsRemotely = summary != nil
    }

    /// Returns the next request, or nil if nothing differs. Sent data is assumed to arrive, because a failed request
    /// ends the session.
    mutating func nextRequest(in store: StateStore, rootKeys: [StoredAccessKey]) throws -> AccountsRequest? {
        if let digest = uncomparedDigest.take() {
            let localDigests = try [RowDigest](of: account, in: store)
            if localDigests.digest == digest { addDigests(localDigests, isLast: true) }
        }
        if let listCursor { return .listRowDigests(account, after: listCursor) }
        if queuedParts.isEmpty { try queueDifferences(store, rootKeys) }
        return try queuedParts.popFirst().map {
            .storePart(account, try PlaintextAccountPart($0, of: account, store.keyring))
        }
    }

    mutating func add(page: [RowDigest]) throws(DecodingFailure) {
        addDigests(page, isLast: page.count < RowDigest.pageSizeMax)
        guard rowDigests.count <= StateLimits.stagedRowsMax else { throw .limitExceeded }
    }

    private mutating func addDigests(_ digests: [RowDigest], isLast: Bool) {
        for row in digests { rowDigests[row.key] = row.digest }
        listCursor = isLast ? nil : digests.last?.key
    }

    private mutating func queueDifferences(_ store: StateStore, _ localRootKeys: [StoredAccessKey]) throws {
        let rowsToSend = try changedRows(store)
        // An earlier release may have written a slightly oversized row. Fail here, so that the account is skipped:
        // resending the row forever would also block the replication of secrets.
        guard rowsToSend.allSatisfy(\.fitsInLogEntry) else { throw DecodingFailure.limitExceeded }
        // The region removes keys that this home lacks, so one that appears here later must be sent.
        isActiveByRootKey = isActiveByRootKey.filter { id, _ in localRootKeys.contains { $0.id == id } }
        let keysToSend = localRootKeys.filter { key in
            isActiveByRootKey[key.id].map {
                $0 && !key.isActive && !RegionFaultInjector.isPlanted(.revokedRootKeyNotSent)
            } ?? true
        }
        guard !existsRemotely || !rowsToSend.isEmpty || !keysToSend.isEmpty else { return }
        existsRemotely = true
        for key in keysToSend { isActiveByRootKey[key.id] = key.isActive }

        let version =
            try store.environment.read { try store.sharedAccounts.accountVersion(of: account, in: $0) }
            ?? .initial(in: store)
        queuedParts = AccountPart.split(rowsToSend, keysToSend, version: version)[...]
    }

    private mutating func changedRows(_ store: StateStore) throws -> [ChangeIdentities.Row] {
        if let changes = try store.identityChanges(of: account, after: revision) {
            revision = changes.revision
            return try changes.rows.filter { row in
                guard ChangeIdentities.isShared(row.key) else { return false }
                let digest = try row.content.map { try RowDigest(key: row.key, content: $0).digest }
                return exchange(&rowDigests[row.key], with: digest) != digest
            }
        }
        guard let localRows = try store.identities(of: account, after: revision), localRows.revision != revision else {
            return []
        }
        revision = localRows.revision
        var rows = rowDigests.keys.filter { !localRows.keys.contains($0) }.map {
            ChangeIdentities.Row(key: $0, content: nil)
        }
        for row in rows { rowDigests[row.key] = nil }
        for (key, content) in localRows.changedRows where ChangeIdentities.isShared(key) {
            let digest = try RowDigest(key: key, content: content).digest
            if rowDigests.updateValue(digest, forKey: key) != digest {
                rows.append(ChangeIdentities.Row(key: key, content: content))
            }
        }
        return rows
    }
}
