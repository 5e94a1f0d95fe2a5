internal import FoundationEssentials

/// A row as it is the same in every region that has the account: without the secrets of access keys, which each wraps under keys of its own.
package enum SharedRow {
    /// The row with other wrapped secrets.
    ///
    /// - Parameter replace: Gets the id of each access key in it, and its wrapped secret.
    /// - Throws: ``UnreadableRow`` for one that the account could not load.
    package static func replacingSecrets(
        key: [UInt8], content: [UInt8], _ replace: (_ id: String, _ wrapped: [UInt8]) throws -> [UInt8]
    ) throws -> [UInt8] {
        guard let rowKey = RowKey(key) else { return content }
        let record = decode(rowKey.kind.record, content)
        guard record?.place == rowKey.place else { throw UnreadableRow(key: key) }
        guard var user = record as? UserRecord else { return content }
        user.accessKeys = try user.accessKeys.map { key in
            AccessKeyRecord(
                id: key.id, createdAt: key.createdAt, isActive: key.isActive, wrappedSecret: Data(try replace(key.id, Array(key.wrappedSecret))))
        }
        return RowCoding.encode(user)
    }

    private static func decode<Record: IdentityRecord>(_ type: Record.Type, _ content: [UInt8]) -> (any IdentityRecord)? {
        RowCoding.decode(type, content)
    }
}

extension AccountIdentities {
    /// Drops the last uses of keys and roles that the home region has deleted. Uses are not shared, so it could not.
    package mutating func forgetStrayUses(max: Int) {
        let stray = Array(lastUses.all).filter { users[id: $0.id] == nil && roles[id: $0.id] == nil }
        for note in stray.prefix(max) { remove(note) }
    }
}
