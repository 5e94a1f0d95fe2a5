internal import ByteCodec
internal import Crypto
internal import State

/// Tracks, for one session, what a follower region has of an account and what must still be sent to it.
struct RemoteAccount: Sendable {
    /// Maximum total size of the rows in one part, in bytes. A larger row is sent in a part of its own.
    private static let partBytesMax = 200 << 10

    private let account: AccountID
    /// The remote digest of all rows; nil once it has been compared.
    private var digest: Digest?
    private var rowDigests: [[UInt8]: Digest] = [:]
    /// Cursor for listing the remote rows: rows after this key are still unknown. Nil once all rows are known.
    private var listCursor: [UInt8]? = []
    private var rootKeys: [String: Bool]
    /// Whether the account exists in the remote region and follows this one.
    private var existsRemotely: Bool
    /// The local revision of the account, which the remote region reaches once ``parts`` are sent.
    private var revision: UInt64 = 0
    private var parts: ArraySlice<AccountPart> = []

    init(_ account: AccountID, _ summary: AccountSummary? = nil) {
        self.account = account
        digest = summary?.digest
        rootKeys = summary?.rootKeys ?? [:]
        existsRemotely = summary != nil
    }

    /// Returns the next request, or nil if nothing differs. Sent data is assumed to arrive, because a failed request
    /// ends the session.
    mutating func next(in store: StateStore, rootKeys own: [StoredAccessKey]) throws -> AccountsRequest? {
        if let digest = digest.take() {
            let own = try [RowDigest](of: account, in: store)
            if own.digest == digest { addDigests(own, isLast: true) }
        }
        if let listCursor { return .list(account, after: listCursor) }
        if parts.isEmpty { try queueDifferences(store, own) }
        return try parts.popFirst().map { .store(account, try PlaintextAccountPart($0, of: account, store.keyring)) }
    }

    mutating func add(page: [RowDigest]) throws(DecodingFailure) {
        addDigests(page, isLast: page.count < RowDigest.pageMax)
        guard rowDigests.count <= StateLimits.stagedRowsMax else { throw .limitExceeded }
    }

    private mutating func addDigests(_ digests: [RowDigest], isLast: Bool) {
        for row in digests { rowDigests[row.key] = row.digest }
        listCursor = isLast ? nil : digests.last?.key
    }

    private mutating func queueDifferences(_ store: StateStore, _ localRootKeys: [StoredAccessKey]) throws {
        let changed = try changedRows(store)
        // An earlier release may have written a slightly oversized row. Resending it forever would also block the
        // replication of secrets.
        guard changed.allSatisfy(\.fitsEntry) else { throw DecodingFailure.limitExceeded }
        let keys = localRootKeys.filter { key in rootKeys[key.id].map { $0 && !key.isActive } ?? true }
        guard !existsRemotely || !changed.isEmpty || !keys.isEmpty else { return }
        existsRemotely = true
        for key in keys { rootKeys[key.id] = key.isActive }

        var part = AccountPart(isFirst: true, isLast: false, rows: [], rootKeys: [])
        var byteCount = 0
        func makeRoom(for size: Int) {
            let count = part.rows.count + part.rootKeys.count
            if count == StateLimits.identityRowsPerChangeMax || count > 0 && byteCount + size > Self.partBytesMax {
                parts.append(part)
                part = AccountPart(isFirst: false, isLast: false, rows: [], rootKeys: [])
                byteCount = 0
            }
            byteCount += size
        }
        for row in changed {
            makeRoom(for: row.key.count + (row.content?.count ?? 0))
            part.rows.append(row)
        }
        for key in keys {
            makeRoom(for: key.wrappedSecret.count)
            part.rootKeys.append(PutAccessKey(id: key.id, wrappedSecret: key.wrappedSecret, isActive: key.isActive))
        }
        part.isLast = true
        parts.append(part)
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
        guard let own = try store.identities(of: account, after: revision), own.revision != revision else { return [] }
        revision = own.revision
        var changed = rowDigests.keys.filter { !own.keys.contains($0) }.map {
            ChangeIdentities.Row(key: $0, content: nil)
        }
        for row in changed { rowDigests[row.key] = nil }
        for (key, content) in own.changed where ChangeIdentities.isShared(key) {
            let digest = try RowDigest(key: key, content: content).digest
            if rowDigests.updateValue(digest, forKey: key) != digest {
                changed.append(ChangeIdentities.Row(key: key, content: content))
            }
        }
        return changed
    }
}
