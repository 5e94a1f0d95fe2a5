import ByteCodec
import Raft

/// A decoded record.
enum LogOperation {
    case entry(Entry, EntryPlace)
    case hardState(HardState)
    case commit(LogIndex)
    case reset(SnapshotMeta)
    case truncate(LogIndex, previous: EntryID)
    case recoveryEnded
    case seal

    /// Decodes the record at `offset` of a segment's bytes. Returns nil if it is malformed.
    init?(_ record: Record, at offset: Int, in bytes: UnsafeRawBufferPointer, segment: UInt64) {
        let payload = record.payload(at: offset, in: bytes)
        let index = LogIndex(record.index)
        switch record.kind {
        case .noop, .command, .membership:
            guard let entry = EntryCoding.entry(record, payload) else { return nil }
            self = .entry(
                entry, EntryPlace(term: entry.term, segment: segment, offset: offset, byteCount: record.byteCount))
        case .hardState:
            guard let state = try? ByteReader.decode(payload.bytes, EntryCoding.hardState) else { return nil }
            self = .hardState(state)
        case .commit: self = .commit(index)
        case .reset:
            guard let meta = try? ByteReader.decode(payload.bytes, EntryCoding.snapshot) else { return nil }
            self = .reset(meta)
        case .truncate:
            guard index > .zero else { return nil }
            self = .truncate(index, previous: EntryID(term: Term(record.term), index: index.previous))
        case .recoveryEnded: self = .recoveryEnded
        case .seal: self = .seal
        }
    }
}
