import ByteCodec
import LMDB
import State

/// Applies the changes that the home region sends for the mutation's account.
extension Transition {
    mutating func receive(_ part: AccountPart, in txn: inout WriteTransaction) throws -> DeliveryResult {
        let account = mutation.account
        if part.isFirst { try deleteRegionRows(StateKeys.stagedRows, in: &txn) }
        if mutation.level >= .v0_6, try !hasRoom(for: part, in: txn) {
            try deleteRegionRows(StateKeys.stagedRows, in: &txn)
            return .incomplete
        }
        if try store.accountSyncState(of: account, in: txn) != .follows {
            let syncState: AccountSyncState = try hasIdentities(in: txn) ? .contested : .follows
            try save(syncState, of: account, in: &txn)
            guard syncState == .follows else { return .nameTaken }
        }
        if try store.accountRevision(of: account, in: txn) == nil { _ = try createAccount(in: &txn) }
        for key in part.rootKeys { try receive(key, in: &txn) }
        guard part.isLast else {
            for row in part.rows {
                try seal(tables.regions, key: StateKeys.stagedRow(of: account, row.key).span.bytes, in: &txn) {
                    $0.write(row)
                }
            }
            return .done
        }
        let stagedRows = try store.regionRows(prefix: StateKeys.stagedRow(of: account, []), in: txn).map { _, row in
            try store.decode(tables.regions) {
                try ByteReader.decode(row.span.bytes) { reader throws(DecodingFailure) in try reader.identityRow() }
            }
        }
        try deleteRegionRows(StateKeys.stagedRows, in: &txn)
        try write(stagedRows + part.rows, in: &txn)
        return .done
    }

    /// Limits the staged rows, so that a region that never sends the last part cannot fill this region's disk.
    private func hasRoom(for part: AccountPart, in txn: borrowing WriteTransaction) throws -> Bool {
        var count = part.rows.count
        var byteCount = part.rows.reduce(0) { $0 + $1.key.count + ($1.content?.count ?? 0) }
        try tables.regions.raw.forEach(prefix: StateKeys.stagedRows.span.bytes, in: txn) { _, row in
            count += 1
            byteCount += row.byteCount
            return .continue
        }
        return count <= StateLimits.stagedRowsMax && byteCount <= StateLimits.stagedBytesMax
    }

    /// Only adds or deactivates root keys. Keys held by this region's operator keep working, and a deactivated key is
    /// never reactivated.
    private mutating func receive(_ key: PutAccessKey, in txn: inout WriteTransaction) throws {
        var key = key
        if let existingKey = try store.accessKey(key.id, in: txn) {
            guard existingKey.account == mutation.account, existingKey.isActive, !key.isActive else { return }
            key.wrappedSecret = existingKey.wrappedSecret
        }
        _ = try putAccessKey(key, in: &txn)
    }

    private func hasIdentities(in txn: borrowing WriteTransaction) throws -> Bool {
        let prefix = StateKeys.account(mutation.account)
        var hasSharedRow = false
        try tables.identities.raw.forEach(prefix: prefix.span.bytes, in: txn) { key, _ in
            hasSharedRow = ChangeIdentities.isShared(key.withUnsafeBytes { [UInt8]($0.dropFirst(prefix.count)) })
            return hasSharedRow ? .stop : .continue
        }
        return hasSharedRow
    }
}
