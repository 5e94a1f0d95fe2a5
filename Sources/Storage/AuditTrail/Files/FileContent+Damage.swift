internal import AuditRecords
internal import Crypto

/// Reads past damage. A record's HMAC covers its number, so an intact record can be recognized at any offset.
extension FileContent {
    /// Maximum failed guesses of a record number per file. Enough for a hole as large as the file, and bounds the time
    /// spent on a file without any intact record.
    private static let attemptsMax = 200_000
    private static let frameByteCountMin = RecordFrame.overheadByteCount + AuditRecord.headerByteCount
    /// The unit that a disk writes atomically.
    private static let sectorByteCount = 512

    /// Calls `body` with the correctly numbered frames on both sides of any damage. Their chain hashes may be
    /// unverified.
    ///
    /// - Parameter body: Also receives whether some of the file's records are known to be missing.
    func withReadableFrames<Result>(_ key: HMACKey, _ body: ([RecordFrame], _ hasGaps: Bool) -> Result) -> Result {
        withFrames { frames in
            // If the last frame is authentic under the expected number, all frames are numbered correctly.
            if file.lastRecord < file.firstRecord
                || frames.last.map({ $0.head.count == file.lastRecord && $0.isAuthentic(key) }) == true
            {
                return body(frames, false)
            }
            return bytes.withUnsafeBytes { body(authenticFrames(in: $0, key).map(\.frame), true) }
        }
    }

    /// Finds where the chain resumes after a restart: at the last intact record, unless that record is part of a write
    /// torn by a crash. A torn write has sectors that are still empty, and was never acknowledged.
    ///
    /// - Parameter anchoredCount: The number of records known to have been on disk; none of these can be torn.
    /// - Returns: The head, and the first damaged record before it.
    func recoverHead(anchoredCount: UInt64, _ key: HMACKey) -> (head: ChainHead, damaged: UInt64?) {
        bytes.withUnsafeBytes { bytes in
            var head = startHead ?? ChainHead(count: file.firstRecord - 1, link: ChainHead.empty.link)
            var firstDamagedRecord: UInt64?
            for (frame, gap) in authenticFrames(in: bytes, key) {
                if head.count >= anchoredCount, Self.hasEmptySector(gap, of: bytes) { break }
                if frame.head.count > head.count + 1 { firstDamagedRecord = firstDamagedRecord ?? head.count + 1 }
                head = frame.head
            }
            return (head, firstDamagedRecord)
        }
    }

    /// Whether `gap` contains a zeroed sector. Only the part of the first sector inside the gap counts, since the rest
    /// may hold earlier writes. Three zeros or fewer do not count, since a length field can start with them.
    private static func hasEmptySector(_ gap: Range<Int>, of bytes: UnsafeRawBufferPointer) -> Bool {
        stride(
            from: (gap.lowerBound / sectorByteCount + 1) * sectorByteCount, through: gap.upperBound, by: sectorByteCount
        ).contains { end in
            let sector = bytes[max(gap.lowerBound, end - sectorByteCount)..<end]
            return sector.count > 3 && sector.allSatisfy { $0 == 0 }
        }
    }

    /// Returns the authentic frames, each with the byte range that separates it from the previous one.
    private func authenticFrames(in bytes: UnsafeRawBufferPointer, _ key: HMACKey) -> [(
        frame: RecordFrame, gap: Range<Int>
    )] {
        var frames: [(frame: RecordFrame, gap: Range<Int>)] = []
        var gapStart = Self.headerByteCount
        var offset = Self.headerByteCount
        var attemptsLeft = Self.attemptsMax
        let end = usedByteCount
        func chainHash(predecessor offset: Int) -> AuditID {
            AuditID(bytes.part(from: offset - (offset == Self.headerByteCount ? 16 : 17)))
        }
        while offset < end, attemptsLeft > 0,
            case let lastRecord = frames.last?.frame.head.count ?? file.firstRecord - 1,
            lastRecord < file.lastRecord
        {
            guard let (record, storedHash) = RecordFrame.parse(from: bytes.part(from: offset)) else {
                offset += 1
                continue
            }
            let gap = gapStart..<offset
            let recordInGap =
                gap.count < Self.frameByteCountMin
                ? nil : bytes.part(gapStart + 4, gap.count - RecordFrame.overheadByteCount)
            let predecessor = recordInGap.map { (chainHash(predecessor: gapStart), $0) }
            let numbers =
                (lastRecord + 1)...min(lastRecord + 1 + UInt64(gap.count / Self.frameByteCountMin), file.lastRecord)
            let previousHash = chainHash(predecessor: offset)
            let candidates = numbers.lazy.map { number in
                RecordFrame(
                    head: ChainHead(count: number, link: storedHash), previousHash: previousHash, record: record,
                    predecessor: number == lastRecord + 2 ? predecessor : nil)
            }
            guard let frame = candidates.first(where: { $0.isAuthentic(key) }) else {
                offset += 1
                attemptsLeft -= numbers.count
                continue
            }
            frames.append((frame, gap))
            offset += record.count + RecordFrame.overheadByteCount
            gapStart = offset
        }
        return frames
    }
}
