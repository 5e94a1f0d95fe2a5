internal import ByteCodec
internal import Crypto
internal import LMDB
internal import Requests
internal import State

/// The ID of the log's history. After a restore, a revert or the loss of a quorum, the same log indexes refer to other
/// entries, so the history gets a new ID. A cluster without this row is in its first history.
struct LogHistory {
    fileprivate static let idByteCount = 16

    let id: [UInt8]

    /// Returns the whole row, to which cursors are bound; empty in the first history.
    static func currentID(in store: StateStore) throws -> [UInt8] { try store.get(key)?.encoded ?? [] }
}

extension LogHistory: SingleRow {
    static let table = TableDescription.cluster
    static let prefix = Array("history".utf8)
    private static let format: UInt8 = 1

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(Self.format)
        id = try reader.bytes(Self.idByteCount)
    }

    func write(to bytes: inout [UInt8]) { bytes += [Self.format] + id }
}

struct LogHistoryObserver: StateObserver {
    func handle(_ event: StateEvent, in transition: inout Transition, _ txn: inout WriteTransaction) throws {
        switch event {
        case .refounded(isRestored: false) where transition.mutation.level >= .v0_9, .reverted: break
        default: return
        }
        let id = transition.mutation.id
        try transition.put(LogHistory(id: id.high.encoded + id.low.encoded), in: &txn)
    }

    /// Assigns a new ID at any feature level, since the snapshot may be older than the cursors that its cluster issued.
    func separateFromOriginal(_ store: StateStore, in txn: inout WriteTransaction) throws {
        let history = LogHistory(id: SecureRandom.bytes(LogHistory.idByteCount))
        try store.sealOutsideLog(history, at: LogHistory.key, &txn)
    }
}
