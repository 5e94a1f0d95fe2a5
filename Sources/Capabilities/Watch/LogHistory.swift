internal import ByteCodec
internal import Crypto
internal import LMDB
internal import Requests
internal import State

/// Maintains the ID of the log's history, in one row of the `cluster` table. After a restore or the loss of a quorum,
/// the same log indexes refer to different entries, so the history gets a new ID. A cluster without the row is in its
/// first history.
struct LogHistory: StateObserver {
    private static let key = ShortBytes { $0.write(raw: "history".utf8.span.bytes) }
    private static let format: UInt8 = 1

    static func currentID(in store: StateStore) throws -> [UInt8] {
        let key = key
        return try store.environment.read { txn in
            try store.open(store.tables.cluster, key: key.span.bytes, in: txn) ?? []
        }
    }

    func handle(_ event: StateEvent, in transition: inout Transition, _ txn: inout WriteTransaction) throws {
        guard case .refounded(isRestored: false) = event, transition.mutation.level >= .v0_9 else { return }
        let key = Self.key
        let id = transition.mutation.id
        try transition.seal(transition.tables.cluster, key: key.span.bytes, in: &txn) {
            $0.write(Self.format)
            $0.write(id.high)
            $0.write(id.low)
        }
    }

    /// Assigns a new ID at any feature level, since the snapshot may be older than the cursors that its cluster issued.
    func separateFromOriginal(_ store: StateStore, in txn: inout WriteTransaction) throws {
        try store.sealOutsideLog([Self.format] + SecureRandom.bytes(16), in: store.tables.cluster, key: Self.key, &txn)
    }
}
