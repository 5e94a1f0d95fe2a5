import ByteCodec
import Raft

/// Encodes and decodes the payloads of log records.
enum EntryCoding {
    /// The size of the header that precedes a command's bytes.
    static let commandPrefixByteCount = 16

    static func kind(of body: Entry.Body) -> Record.Kind {
        switch body {
        case .noop: .noop
        case .command: .command
        case .membership: .membership
        }
    }

    static func payloadByteCount(of body: Entry.Body) -> Int {
        switch body {
        case .noop: 0
        case .command(let command): commandPrefixByteCount + command.payload.count
        case .membership(let membership): byteCount(of: membership)
        }
    }

    static func append(_ body: Entry.Body, to bytes: inout some ByteWriter) {
        switch body {
        case .noop: break
        case .command(let command):
            bytes.write(littleEndian: command.onlyIfTerm?.raw ?? 0)
            // One 8-byte word: a flag for the term (2 bytes), the level (2 bytes), and zero (4 bytes).
            bytes.write(littleEndian: UInt64(command.onlyIfTerm == nil ? 0 : 1) | UInt64(command.featureLevel) << 16)
            bytes.write(raw: command.payload)
        case .membership(let membership): append(membership, to: &bytes)
        }
    }

    /// Returns nil if the payload is not a valid entry of the record's kind.
    static func entry(_ record: Record, _ payload: UnsafeRawBufferPointer) -> Entry? {
        let body: Entry.Body? = try? ByteReader.decode(payload.bytes) { reader throws(DecodingFailure) in
            switch record.kind {
            case .noop: return .noop
            case .command:
                let term = Term(try reader.littleEndian())
                let hasTerm = try reader.littleEndianFlag(UInt16.self)
                let level: UInt16 = try reader.littleEndian()
                try reader.expect(0 as UInt32)
                return .command(Command(try reader.rest(), onlyIfTerm: hasTerm ? term : nil, featureLevel: level))
            case .membership: return .membership(try membership(&reader))
            case .hardState, .commit, .reset, .truncate, .recoveryEnded, .seal: throw .unknownValue
            }
        }
        return body.map { Entry(id: EntryID(term: Term(record.term), index: LogIndex(record.index)), body: $0) }
    }

    // MARK: Memberships

    private static func byteCount(of membership: Membership) -> Int { 28 + 8 * membership.nodeCount }

    static func append(_ membership: Membership, to bytes: inout some ByteWriter) {
        bytes.write(littleEndian: membership.generation)
        bytes.write(littleEndian: UInt32(membership.featureLevel))
        for nodes in membership.sets { bytes.write(littleEndian: UInt32(nodes.count)) }
        bytes.write(littleEndian: UInt32(0))
        for node in membership.sets.joined() { bytes.write(littleEndian: node.raw) }
    }

    static func membership(_ reader: inout ByteReader) throws(DecodingFailure) -> Membership {
        let generation: UInt64 = try reader.littleEndian()
        let level: UInt16 = try reader.littleEndian()
        try reader.expect(0 as UInt16)
        let counts: [UInt32] = [try reader.littleEndian(), try reader.littleEndian(), try reader.littleEndian()]
        try reader.expect(0 as UInt32)
        var sets: [[NodeID]] = []
        for count in counts {
            var nodes: [NodeID] = []
            for _ in 0..<count { nodes.append(NodeID(try reader.littleEndian())) }
            sets.append(nodes)
        }
        guard let membership = Membership(sets: sets, generation: generation, featureLevel: level) else {
            throw .unknownValue
        }
        return membership
    }

    // MARK: Hard state and snapshots

    static let hardStateByteCount = 24

    static func append(_ hardState: HardState, to bytes: inout some ByteWriter) {
        bytes.write(littleEndian: hardState.term.raw)
        bytes.write(littleEndian: UInt64(hardState.vote == nil ? 0 : 1))
        bytes.write(littleEndian: hardState.vote?.raw ?? 0)
    }

    static func hardState(_ reader: inout ByteReader) throws(DecodingFailure) -> HardState {
        let term = Term(try reader.littleEndian())
        let hasVote = try reader.littleEndianFlag(UInt64.self)
        let vote = NodeID(try reader.littleEndian())
        return HardState(term: term, vote: hasVote ? vote : nil)
    }

    static func append(_ id: EntryID, to bytes: inout some ByteWriter) {
        bytes.write(littleEndian: id.term.raw)
        bytes.write(littleEndian: id.index.raw)
    }

    static func entryID(_ reader: inout ByteReader) throws(DecodingFailure) -> EntryID {
        EntryID(term: Term(try reader.littleEndian()), index: LogIndex(try reader.littleEndian()))
    }

    static func byteCount(of meta: SnapshotMeta) -> Int { 44 + byteCount(of: meta.membership) + meta.contentHash.count }

    static func append(_ meta: SnapshotMeta, to bytes: inout some ByteWriter) {
        append(meta.last, to: &bytes)
        bytes.write(littleEndian: meta.image.fingerprint)
        bytes.write(littleEndian: meta.membershipIndex.raw)
        bytes.write(littleEndian: meta.byteCount)
        append(meta.membership, to: &bytes)
        bytes.write(littleEndian: UInt32(meta.contentHash.count))
        bytes.write(raw: meta.contentHash)
    }

    static func snapshot(_ reader: inout ByteReader) throws(DecodingFailure) -> SnapshotMeta {
        let image = SnapshotImage(last: try entryID(&reader), fingerprint: try reader.littleEndian())
        let membershipIndex = LogIndex(try reader.littleEndian())
        let byteCount: UInt64 = try reader.littleEndian()
        let membership = try membership(&reader)
        let hash = try reader.bytes(Int(try reader.littleEndian(UInt32.self)))
        return SnapshotMeta(
            image: image, membership: membership, membershipIndex: membershipIndex, byteCount: byteCount,
            contentHash: hash)
    }
}
