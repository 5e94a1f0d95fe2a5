internal import FoundationEssentials

/// Converts rows for sharing between regions. A row is identical in every region except for access key secrets, which
/// each region wraps under its own keys.
package enum SharedRow {
    /// Returns the row with its wrapped secrets replaced.
    ///
    /// - Parameter replace: Called with the ID and wrapped secret of each access key in the row.
    /// - Throws: ``UnreadableRow`` if the account could not load the row.
    package static func replacingSecrets(
        key: [UInt8], content: [UInt8], _ replace: (_ id: String, _ wrapped: [UInt8]) throws -> [UInt8]
    ) throws -> [UInt8] {
        guard let rowKey = RowKey(key) else { return content }
        let record = decode(rowKey.kind.recordType, content)
        guard record?.sortKey == rowKey.sortKey else { throw UnreadableRow(key: key) }
        guard var user = record as? UserRecord else { return content }
        user.accessKeys = try user.accessKeys.map { key in
            AccessKeyRecord(
                id: key.id, createdAt: key.createdAt, isActive: key.isActive,
                wrappedSecret: Data(try replace(key.id, Array(key.wrappedSecret))))
        }
        return RowCoding.encode(user)
    }

    private static func decode<Record: IdentityRecord>(_ type: Record.Type, _ content: [UInt8]) -> (any IdentityRecord)?
    {
        RowCoding.decode(type, content)
    }
}

extension AccountIdentities {
    /// Removes the last-use records of keys and roles that the home region has deleted. The home region cannot remove
    /// them, since these records are not shared.
    package mutating func removeOrphanedLastUses(max: Int) {
        let orphans = Array(lastUses.all).filter { users[id: $0.id] == nil && roles[id: $0.id] == nil }
        for record in orphans.prefix(max) { remove(record) }
    }
}
