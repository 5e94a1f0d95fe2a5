import ByteCodec
import Raft

/// What the log says besides its entries, at one point of its records.
struct LogState: Equatable {
    var hardState = HardState(term: .zero, vote: nil)
    /// The entry before the first one that is kept.
    var base = EntryID.zero
    /// The last entry; `base` when there is none.
    var lastID = EntryID.zero
    /// Ascending: the newest at or before `base`, if there ever was one, and those of later entries.
    var memberships: [MembershipRecord] = []
    var commit = LogIndex.zero
    var boundary: SnapshotMeta?
    var isDamaged = false

    mutating func add(_ entries: ArraySlice<Entry>) {
        // By position, for a copy of an entry costs more than all that is done with it here.
        for position in entries.indices {
            let id = entries[position].id
            precondition(id.index.raw == lastID.index.raw + 1, "the log has no holes")
            lastID = id
            if case .membership(let membership) = entries[position].body {
                memberships.append(MembershipRecord(index: id.index, membership: membership))
            }
        }
    }

    /// - Parameter previous: The entry before `index`.
    mutating func truncate(from index: LogIndex, previous: EntryID) {
        if base.index >= index { base = previous }
        lastID = previous
        memberships.removeAll { $0.index >= index }
    }

    mutating func reset(to meta: SnapshotMeta) {
        base = meta.last
        lastID = meta.last
        memberships = [MembershipRecord(index: meta.membershipIndex, membership: meta.membership)]
        boundary = meta
        commit = max(commit, meta.last.index)
    }

    mutating func moveBase(to id: EntryID) {
        base = id
        guard let newest = memberships.lastIndex(where: { $0.index <= id.index }) else { return }
        memberships.removeFirst(newest)
    }

    // MARK: In a segment's header

    /// Memberships written into a header: one is in force, at most one more is not committed, and one stands before them.
    private static let membershipsMax = 4

    func append(to bytes: inout [UInt8]) {
        EntryCoding.append(hardState, to: &bytes)
        EntryCoding.append(lastID, to: &bytes)
        bytes.write(littleEndian: commit.raw)
        bytes.write(isDamaged)
        let kept = memberships.suffix(Self.membershipsMax)
        bytes.write(UInt8(kept.count))
        for record in kept {
            bytes.write(littleEndian: record.index.raw)
            EntryCoding.append(record.membership, to: &bytes)
        }
        bytes.write(optional: boundary) { EntryCoding.append($1, to: &$0) }
    }

    /// As the oldest segment's header tells it: nothing before that segment is kept.
    init(_ reader: inout ByteReader) throws(DecodingFailure) {
        hardState = try EntryCoding.hardState(&reader)
        lastID = try EntryCoding.entryID(&reader)
        base = lastID
        commit = LogIndex(try reader.littleEndian())
        isDamaged = try reader.flag()
        let count: UInt8 = try reader.number()
        for _ in 0..<count {
            memberships.append(MembershipRecord(index: LogIndex(try reader.littleEndian()), membership: try EntryCoding.membership(&reader)))
        }
        boundary = try reader.optional(EntryCoding.snapshot)
    }

    init() {}
}

/// Where one entry lies.
struct EntryPlace: Equatable {
    var term: Term
    /// Sequence of its segment.
    var segment: UInt64
    var offset: Int
    /// Of its record.
    var byteCount: Int
}
