import Raft

/// Reads the records of a segment, and continues past damage (`spec/raft.md` C13 b).
struct DamagedSegmentReader {
    /// Where the next record begins.
    private(set) var offset = SegmentHeader.byteCount
    private var bytes: [UInt8]
    private var chain: UInt32
    /// The last record's synced offset. It never falls within a segment, which reveals a misplaced copy of earlier records.
    private var syncedBefore = 0
    private let header: SegmentHeader
    private let settings: LogSettings

    init(_ bytes: [UInt8], header: SegmentHeader, settings: LogSettings) {
        self.bytes = bytes
        self.header = header
        self.settings = settings
        chain = header.chain
    }

    /// The bytes of the next record, or only those of its header if that is unreadable.
    var nextRecordRange: Range<Int> {
        offset..<offset + (bytes.withUnsafeBytes(chainedRecord)?.byteCount ?? Record.headerByteCount)
    }

    /// Returns the next record, without an operation if its payload is damaged; nil if its header is unreadable.
    ///
    /// - Parameter isSynced: False if a crash may have torn the record. Only an intact one is returned then.
    mutating func next(isSynced: Bool) -> (record: Record, operation: LogOperation?)? {
        guard let record = bytes.withUnsafeBytes(chainedRecord) ?? (isSynced ? correctedRecord() : nil) else {
            return nil
        }
        let operation = bytes.withUnsafeBytes { bytes in
            intactRecord(in: bytes).flatMap { LogOperation($0, at: offset, in: bytes, segment: header.sequence) }
        }
        guard isSynced || operation != nil else { return nil }
        syncedBefore = record.syncedBefore
        advance(past: record)
        return (record, operation)
    }

    /// Skips to the next intact record, and past it, since nothing confirms its header.
    ///
    /// - Returns: False if there is none.
    mutating func skipDamage() -> Bool {
        while offset + Record.headerByteCount <= bytes.count {
            // No record has kind 0, and most of a segment is zeros.
            if bytes[offset + 4] != 0, let record = bytes.withUnsafeBytes(intactRecord),
                record.syncedBefore >= syncedBefore
            {
                advance(past: record)
                return true
            }
            offset += 8
        }
        return false
    }

    private mutating func advance(past record: Record) {
        offset += record.byteCount
        chain = record.chain
    }

    private func chainedRecord(in bytes: UnsafeRawBufferPointer) -> Record? {
        guard let record = Record.header(at: offset, in: bytes) else { return nil }
        return record.follows(chain, at: offset, in: bytes, nonce: header.nonce) ? record : nil
    }

    private func intactRecord(in bytes: UnsafeRawBufferPointer) -> Record? {
        Record.read(at: offset, in: bytes, nonce: header.nonce, settings)
    }

    private mutating func correctedRecord() -> Record? {
        var corrected = exchange(&bytes, with: [])
        defer { bytes = corrected }
        return corrected.correctOneByte(in: offset..<offset + Record.headerByteCount) {
            chainedRecord(in: $0) == nil ? nil : intactRecord(in: $0)
        }
    }
}

extension SegmentHeader {
    /// Reads a header that has at most one damaged byte.
    init?(correcting bytes: inout [UInt8]) {
        func read(_ bytes: UnsafeRawBufferPointer) -> SegmentHeader? {
            if case .header(let header) = Self.read(bytes) { header } else { nil }
        }
        // The header ends with its checksum of four bytes, and zeros follow.
        let end = (bytes.prefix(Self.blockByteCount).lastIndex { $0 != 0 } ?? 0) + 5
        guard let header = bytes.withUnsafeBytes(read) ?? bytes.correctOneByte(in: 0..<end, until: read) else {
            return nil
        }
        self = header
    }
}

extension [UInt8] {
    /// Tries each value of each byte in `range` until `read` succeeds, and keeps only that change.
    fileprivate mutating func correctOneByte<Value>(
        in range: Range<Int>, until read: (UnsafeRawBufferPointer) -> Value?
    ) -> Value? {
        for position in range.clamped(to: indices) {
            let original = self[position]
            for candidate in UInt8.min...UInt8.max {
                self[position] = candidate
                if let value = withUnsafeBytes(read) { return value }
            }
            self[position] = original
        }
        return nil
    }
}
