internal import ByteCodec
internal import Keyring
package import LMDB

/// Rewraps rows, and the keys inside them, under the current keys. Each table's ``SweepRule`` says how.
extension Transition {
    /// Runs one step of the sweep, within one table.
    ///
    /// - Returns: The position at which the next step starts, and a description of the row there if it cannot be
    ///   decrypted.
    mutating func sweep(from start: SweepCursor, in txn: inout WriteTransaction) throws -> (SweepCursor?, String?) {
        // The sweep starts at table number 0, even if the schema has no such table.
        guard let (description, rule) = store.schema.sweep(of: start.table) else {
            return (start.nextTable(in: store.schema, at: mutation.level), nil)
        }
        let table = tables[description]
        var cursor = start
        var cost = 0
        var scanStart = Start<[UInt8]>.edge
        if !start.key.isEmpty { scanStart = .at(start.key) }
        while let row = try firstRow(of: table, from: scanStart, in: txn) {
            cursor.key = row.key
            guard cost < SweepCost.stepBudget else { return (cursor, nil) }
            do {
                cost +=
                    SweepCost.visitRow + row.bytes.count / SweepCost.bytesPerUnit + (try rule.rewrap(row, &self, &txn))
            } catch  where error is KeyringError || error is StoreError || error is DecodingFailure {
                if let describeRow = rule.describeRow, let name = describeRow(row.key, store, txn) {
                    return (cursor, name)
                }
                return (cursor, "a row of the table '\(table.name)'")
            }
            cursor.rowCount += 1
            scanStart = .after(row.key)
        }
        return (cursor.nextTable(in: store.schema, at: mutation.level), nil)
    }

    private func firstRow(of table: StateTable, from start: Start<[UInt8]>, in txn: borrowing WriteTransaction) throws
        -> SweptRow?
    {
        var result: SweptRow?
        try table.raw.forEach(from: start, in: txn) { key, row in
            result = SweptRow(
                table: table, key: key.withUnsafeBytes { [UInt8]($0) }, bytes: row.withUnsafeBytes { [UInt8]($0) })
            return .stop
        }
        return result
    }

    /// The current key term.
    package var keyTerm: UInt32 { position.keyTerm }

    /// Whether a key is wrapped under a term older than the current one.
    package func isWrappedUnderOldTerm(_ wrapped: RawSpan) -> Bool {
        Keyring.term(ofWrapped: wrapped) ?? .max < position.keyTerm
    }

    /// Reseals a row under the current keys.
    ///
    /// - Parameter rewrapKeys: Returns the decrypted row with its keys rewrapped under the current keys.
    /// - Returns: The row's original plaintext, and the cost in ``SweepCost`` units.
    package mutating func reseal(
        _ row: SweptRow, in txn: inout WriteTransaction,
        rewrappingKeys rewrapKeys: ([UInt8], Transition) throws -> [UInt8] = { plaintext, _ in plaintext }
    ) throws -> (plaintext: [UInt8], cost: Int) {
        let table = row.table
        let key = row.key
        let bytes = row.bytes
        let keyring = store.keyring
        let plaintext = try keyring.openRecord(bytes.span.bytes, table: table.name, key: key.span.bytes)
        let rewrapped = try rewrapKeys(plaintext, self)
        // Uses a new revision, so that nodes reload what they have cached.
        if rewrapped != plaintext || table.name == tables.accounts.name {
            try seal(table, key: key.span.bytes, plaintext: rewrapped.span.bytes, in: &txn)
            return (plaintext, SweepCost.resealRow + SweepCost.rewrapKey)
        }
        // Keeps the row's revision, so that cached copies stay valid.
        if Keyring.term(ofRecord: bytes.span.bytes) != position.keyTerm,
            let revision = keyring.recordRevision(bytes.span.bytes)
        {
            let sealed = try keyring.sealRecord(
                plaintext.span.bytes, table: table.name, key: key.span.bytes, revision: revision, term: position.keyTerm
            )
            try put(table, key: key.span.bytes, value: sealed.span.bytes, in: &txn)
        }
        return (plaintext, SweepCost.resealRow)
    }

    // MARK: Keys inside the kernel's rows

    func rewrap(accessKey row: [UInt8]) throws -> [UInt8] {
        var key = try StoredAccessKey(decoding: row.span.bytes)
        key.wrappedSecret = try rewrap(secret: key.wrappedSecret, of: key.id, in: key.account)
        return key.encode()
    }

    /// Rewraps a row of the table `cluster`. Only the ``ClusterRecord`` row holds keys.
    func rewrap(clusterRow row: [UInt8], at key: [UInt8]) throws -> [UInt8] {
        guard key == StateKeys.cluster.array else { return row }
        var cluster = try ClusterRecord(decoding: row.span.bytes)
        try cluster.resealKeys(by: store.keyring, term: position.keyTerm)
        return cluster.encode()
    }

    /// - Parameter key: The row's key: the account, followed by the identity's key.
    package func rewrap(identity content: [UInt8]?, at key: [UInt8]) throws -> ChangeIdentities.Row {
        let (account, name) = try ByteReader.decode(key.span.bytes) { reader throws(DecodingFailure) in
            (try reader.account(), try reader.rest())
        }
        var row = ChangeIdentities.Row(key: name, content: content)
        try row.replaceSecrets { id, wrapped in try rewrap(secret: wrapped, of: id, in: account) }
        return row
    }

    private func rewrap(secret wrapped: [UInt8], of id: String, in account: AccountID) throws -> [UInt8] {
        guard isWrappedUnderOldTerm(wrapped.span.bytes) else { return wrapped }
        return try store.keyring.rewrapCredential(
            wrapped, accessKeyID: id, account: account.description, term: position.keyTerm)
    }
}
