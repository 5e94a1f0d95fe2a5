import ByteCodec
import LMDB
import State

/// A row of identities that is staged until the last part of its change arrives.
struct StagedIdentity {
    var row: ChangeIdentities.Row
}

extension StagedIdentity: RegionRow {
    static let prefix: [UInt8] = [5]

    /// Without `row`, selects all rows of the account.
    static func key(of account: AccountID, row: [UInt8] = []) -> RowKey<Self> {
        makeKey {
            $0.write(account)
            $0.write(raw: row)
        }
    }

    init(from reader: inout ByteReader) throws(DecodingFailure) { row = try reader.identityRow() }
    func write(to bytes: inout [UInt8]) { bytes.write(row) }
}

/// Applies the identities that another region sends for the mutation's account.
extension Transition {
    /// Applies a part from the home region.
    mutating func receive(_ part: AccountPart, in txn: inout WriteTransaction) throws -> DeliveryResult {
        let account = mutation.account
        guard try makeRoom(for: part, in: &txn) else {
            if mutation.level >= .v0_11 {
                try put(OversizedAccount(value: account), at: OversizedAccount.key(of: account), in: &txn)
            }
            return .incomplete
        }
        if try store.sharedAccounts.syncState(of: account, in: txn) != .follows {
            let syncState: AccountSyncState = try isContested(by: part, in: txn) ? .contested : .follows
            try save(syncState, of: account, in: &txn)
            guard syncState == .follows else { return .nameTaken }
        }
        guard var rows = try stage(part, in: &txn) else { return .done }
        if mutation.level >= .v0_11 {
            if part.version != nil {
                rows = try rows.map { try applyingRevocations(to: $0, in: txn) }
            } else {
                // A home of an earlier release cannot report a reactivation, so its rows decide.
                try recordKeyChanges(in: rows, isShared: true, in: &txn)
            }
            try saveReceivedVersion(part.version, in: &txn)
            try delete(OversizedAccount.key(of: account), in: &txn)
        }
        try write(rows, in: &txn)
        return .done
    }

    /// Applies a part that this home has fetched.
    mutating func take(_ part: AccountPart, fetchID: UInt64?, in txn: inout WriteTransaction) throws
        -> DeliveryResult
    {
        guard let fetchID else {
            try receiveRootKeys(of: part, in: &txn)
            return .done
        }
        guard try store.sharedAccounts.canTake(part.version, of: mutation.account, in: txn) else {
            throw StoreFailure.accessChanged
        }
        if part.isFirst {
            try put(LastFetch(value: fetchID), in: &txn)
        } else {
            // A fetch from another region may have dropped the staged rows, and with them a policy that denies.
            guard try store.get(LastFetch.key, in: txn)?.value == fetchID else { throw StoreFailure.accessChanged }
        }
        guard try makeRoom(for: part, in: &txn) else { return .incomplete }
        guard let rows = try stage(part, in: &txn)?.map({ try applyingRevocations(to: $0, in: txn) }) else {
            return .done
        }
        let takenKeys = Set(rows.map(\.key))
        let deletedKeys = try sharedRowKeys(in: txn).filter { !takenKeys.contains($0) }
        try saveReceivedVersion(part.version, in: &txn)
        try write(rows + deletedKeys.map { ChangeIdentities.Row(key: $0, content: nil) }, in: &txn)
        return .done
    }

    /// Whether the operator must agree before the part replaces the local identities.
    private func isContested(by part: AccountPart, in txn: borrowing WriteTransaction) throws -> Bool {
        if mutation.level >= .v0_11 {
            if try store.sharedAccounts.isRejoining(in: txn) { return false }
            if try !store.rows(LocalRevocation.all(of: mutation.account), in: txn).isEmpty { return true }
            // A former home may have deleted all identities of the account on purpose.
            if !part.rows.isEmpty, try store.sharedAccounts.home(in: txn)?.isTakenOver == true,
                try store.accountRevision(of: mutation.account, in: txn) != nil
            {
                return true
            }
        }
        return try !sharedRowKeys(limit: 1, in: txn).isEmpty
    }

    /// Returns all rows of the change once its last part arrives; otherwise nil.
    private mutating func stage(_ part: AccountPart, in txn: inout WriteTransaction) throws -> [ChangeIdentities.Row]? {
        let account = mutation.account
        try receiveRootKeys(of: part, in: &txn)
        guard part.isLast else {
            for row in part.rows {
                try put(StagedIdentity(row: row), at: StagedIdentity.key(of: account, row: row.key), in: &txn)
            }
            return nil
        }
        let stagedRows = try store.rows(StagedIdentity.key(of: account), in: txn).map(\.row)
        try deleteAll(StagedIdentity.all, in: &txn)
        return stagedRows + part.rows
    }

    private mutating func receiveRootKeys(of part: AccountPart, in txn: inout WriteTransaction) throws {
        if try store.accountRevision(of: mutation.account, in: txn) == nil { _ = try createAccount(in: &txn) }
        for key in part.rootKeys { try receive(rootKey: key, in: &txn) }
    }

    /// Drops the staged rows of an abandoned change, or of this one if it is too large.
    ///
    /// - Returns: Whether the part fits.
    private mutating func makeRoom(for part: AccountPart, in txn: inout WriteTransaction) throws -> Bool {
        if part.isFirst { try deleteAll(StagedIdentity.all, in: &txn) }
        guard mutation.level >= .v0_6, try !hasRoom(for: part, in: txn) else { return true }
        try deleteAll(StagedIdentity.all, in: &txn)
        return false
    }

    /// Limits the staged rows, so that a region that never sends the last part cannot fill this region's disk.
    private func hasRoom(for part: AccountPart, in txn: borrowing WriteTransaction) throws -> Bool {
        var count = part.rows.count
        var byteCount = part.rows.reduce(0) { $0 + $1.key.count + ($1.content?.count ?? 0) }
        let prefix = StagedIdentity.prefix
        try tables.regions.raw.forEach(prefix: prefix.span.bytes, in: txn) { _, row in
            count += 1
            byteCount += row.byteCount
            return .continue
        }
        return count <= StateLimits.stagedRowsMax && byteCount <= StateLimits.stagedBytesMax
    }

    private func sharedRowKeys(limit: Int = .max, in txn: borrowing WriteTransaction) throws -> [[UInt8]] {
        let prefix = StateKeys.account(mutation.account)
        var keys: [[UInt8]] = []
        try tables.identities.raw.forEach(prefix: prefix.span.bytes, in: txn) { key, _ in
            let rowKey = key.extracting(droppingFirst: prefix.count).array
            if ChangeIdentities.isShared(rowKey) { keys.append(rowKey) }
            return keys.count < limit ? .continue : .stop
        }
        return keys
    }
}
