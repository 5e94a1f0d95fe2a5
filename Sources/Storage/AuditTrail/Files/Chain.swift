internal import AuditRecords
internal import ByteCodec
internal import Crypto

extension ChainHead {
    /// Returns the head after appending `record`. The new chain hash is the first half of `HMAC-SHA-256(key, count |
    /// chain hash | record)`.
    func adding(_ record: UnsafeRawBufferPointer, _ key: HMACKey) -> ChainHead {
        let digest = withUnsafeBytes(of: (count.bigEndian, link.high.bigEndian, link.low.bigEndian)) {
            key.authenticate($0.bytes, record.bytes)
        }
        return ChainHead(count: count + 1, link: digest.withUnsafeBytes { AuditID($0) })
    }
}

/// A view of one record in a file: `length (4) | record | chain hash (16) | line feed`. The line feed distinguishes the
/// frame from the zeros that follow it.
struct RecordFrame {
    static let overheadByteCount = 21

    /// The chain head at this record, as stored in the file (unverified).
    let head: ChainHead
    /// The chain hash stored before this frame.
    let previousHash: AuditID
    let record: UnsafeRawBufferPointer
    /// The chain hash and record from which ``previousHash`` was computed.
    var predecessor: (link: AuditID, record: UnsafeRawBufferPointer)?

    var time: Int64 { record.number(at: 0) }
    var requestID: AuditID { AuditID(record.part(from: 8)) }
    var fields: FieldReader { FieldReader(remainingBytes: record.part(from: AuditRecord.headerByteCount)) }

    /// The chain head before this record, as stored in the file (unverified).
    var previousHead: ChainHead { ChainHead(count: head.count - 1, link: previousHash) }

    /// Whether this frame's chain hash can be computed from the one stored before it.
    func hasValidChainHash(_ key: HMACKey) -> Bool { previousHead.adding(record, key) == head }

    /// The frame's range within the bytes of its file.
    func range(in bytes: UnsafeRawBufferPointer) -> Range<Int> {
        let offset = Int(bitPattern: record.baseAddress) - Int(bitPattern: bytes.baseAddress) - 4
        return offset..<(offset + record.count + Self.overheadByteCount)
    }

    /// Whether the record is unmodified. Tolerates damage to the preceding chain hash by recomputing that hash.
    func isAuthentic(_ key: HMACKey) -> Bool {
        if hasValidChainHash(key) { return true }
        guard let predecessor else { return false }
        return ChainHead(count: head.count - 2, link: predecessor.link).adding(predecessor.record, key).adding(
            record, key) == head
    }

    /// Parses the frame at the start of `bytes`. Returns nil if there is no complete frame.
    static func parse(from bytes: UnsafeRawBufferPointer) -> (record: UnsafeRawBufferPointer, link: AuditID)? {
        guard bytes.count > overheadByteCount else { return nil }
        let count = Int(bytes.number(at: 0) as UInt32)
        guard count >= AuditRecord.headerByteCount, count + overheadByteCount <= bytes.count,
            bytes[count + overheadByteCount - 1] == 0x0A
        else { return nil }
        return (bytes.part(4, count), AuditID(bytes.part(from: 4 + count)))
    }

    /// - Returns: The chain head after `record`.
    static func write(_ record: UnsafeRawBufferPointer, after head: ChainHead, _ key: HMACKey, to bytes: inout [UInt8])
        -> ChainHead
    {
        bytes.write(field: record.bytes, length: .uint32)
        let newHead = head.adding(record, key)
        newHead.link.write(to: &bytes)
        bytes.append(0x0A)
        return newHead
    }
}

/// The content of a record file: `conclave-audit-1 | the chain hash before its first record | frames`.
struct FileContent {
    private static let magic = Array("conclave-audit-1".utf8)
    static let headerByteCount = 32

    let file: TrailFile
    let bytes: [UInt8]

    static func header(after head: ChainHead) -> [UInt8] {
        var bytes = magic
        head.link.write(to: &bytes)
        return bytes
    }

    /// The chain head before the file's first record, according to the header. Nil if the header is invalid.
    var startHead: ChainHead? {
        guard bytes.count >= Self.headerByteCount, bytes.starts(with: Self.magic) else { return nil }
        return ChainHead(
            count: file.firstRecord - 1, link: bytes.withUnsafeBytes { AuditID($0.part(from: Self.magic.count)) })
    }

    /// The size without the trailing blocks of zeros, which were preallocated but not used.
    var usedByteCount: Int {
        var count = bytes.count
        let zeros = [UInt8](repeating: 0, count: 4_096)
        while count > zeros.count,
            bytes.withUnsafeBytes({ bytes in
                zeros.withUnsafeBytes { bytes.part(count - $0.count, $0.count).equals(bytes: $0) }
            })
        {
            count -= zeros.count
        }
        return count
    }

    /// Calls `body` with the frames up to the first incomplete one. Their chain hashes are not verified.
    func withFrames<Result>(_ body: ([RecordFrame]) -> Result) -> Result {
        bytes.withUnsafeBytes { bytes in
            var frames = [RecordFrame]()
            // Few frames are smaller than 256 bytes.
            frames.reserveCapacity(bytes.count / 256)
            var previousHash = (startHead ?? .empty).link
            var rest = bytes.part(from: min(Self.headerByteCount, bytes.count))
            while case let number = file.firstRecord + UInt64(frames.count), number <= file.lastRecord,
                let (record, chainHash) = RecordFrame.parse(from: rest)
            {
                let predecessor = frames.last.map { ($0.previousHash, $0.record) }
                frames.append(
                    RecordFrame(
                        head: ChainHead(count: number, link: chainHash), previousHash: previousHash, record: record,
                        predecessor: predecessor))
                previousHash = chainHash
                rest = rest.part(from: record.count + RecordFrame.overheadByteCount)
            }
            return body(frames)
        }
    }

    /// Visits records in order until a chain hash fails to verify.
    ///
    /// - Returns: The head at the last valid record.
    func verifyChainHashes(from start: ChainHead, _ key: HMACKey, _ visit: (RecordFrame) -> Void = { _ in })
        -> ChainHead
    {
        withFrames { frames in
            var head = start
            for frame in frames {
                guard head.adding(frame.record, key) == frame.head else { break }
                head = frame.head
                visit(frame)
            }
            return head
        }
    }
}
