internal import ByteCodec
internal import LMDB
internal import Requests

/// The IDs of a state's last mutations, by log index. IDs are random, so two states that have the same ID at an index
/// share their history up to there.
package struct RecentProposals: Sendable {
    private var ids: [UInt64: [UInt8]] = [:]

    package init(of store: StateStore) throws {
        try store.environment.read { txn in
            try store.tables.proposalOrder.raw.forEach(in: txn) { key, id in
                add(key, id)
                return .continue
            }
        }
    }

    /// Reads and authenticates the whole snapshot.
    package init(of backup: Backup) throws {
        let reader = try SnapshotReader(path: backup.path, offset: backup.snapshotOffset, keyring: backup.keyring)
        let tableNumber = reader.tables.firstIndex(of: TableDescription.proposalOrder.name)
        _ = try reader.readRows { table, key, id in if table == tableNumber { add(key, id) } }
    }

    private mutating func add(_ key: RawSpan, _ id: RawSpan) {
        if let index = StateKeys.number(decoding: key) { ids[index] = id.array }
    }

    /// Ascending.
    package var indexes: [UInt64] { ids.keys.sorted() }

    package subscript(index: UInt64) -> [UInt8]? { ids[index] }

    package static func id(of mutation: Mutation) -> [UInt8] {
        let key = StateKeys.proposal(mutation.id)
        return key.span.bytes.array
    }
}
