package import AuditRecords
internal import Crypto

/// The progress of a copy of an audit trail.
package struct CopyPosition: Codable, Sendable {
    /// A position in one of the source's files.
    struct FilePosition: Codable {
        let file: UInt64
        let offset: Int
    }

    package let head: ChainHead
    /// The number of the first record in the file that the copy's holder is appending to.
    let openFile: UInt64?
    /// Where the last batch ended. This hint saves the source a search, and the source validates it.
    let place: FilePosition?
    /// Whether the copy's holder accepts whole compressed files. If false, it always gets frames.
    package var takesPacked = true
}

/// A piece of a chain, exactly as stored on the source's disk. Neither side has to hash every record.
package struct CopyBatch: Codable, Sendable {
    enum Content: Codable {
        case nothing
        /// The source's chain does not continue from the holder's head.
        case divergence
        /// Consecutive frames, of which the last one begins at `lastOffset`.
        case frames(
            start: ChainHead, end: ChainHead, lastOffset: Int, beginsFile: Bool, place: CopyPosition.FilePosition)
        /// A whole compressed file.
        case packed(first: UInt64, last: UInt64)
    }

    private enum CodingKeys: CodingKey { case content, oldest, head }

    /// Larger than the largest record, yet small enough to encrypt between two Raft messages.
    static let byteCountMax = 640 << 10

    let content: Content
    /// The number of the source's first record, as far as the source has checked.
    package let oldest: UInt64
    /// The end of the source's chain.
    package let head: ChainHead
    /// The batch's data, which is sent alongside the JSON and not in it.
    package var bytes: [UInt8] = []

    package var diverges: Bool { if case .divergence = content { true } else { false } }
    package var isCompressed: Bool { if case .packed = content { true } else { false } }

    /// The number of the batch's first record.
    package var firstRecord: UInt64? {
        switch content {
        case .nothing, .divergence: nil
        case .frames(let start, _, _, _, _): start.count + 1
        case .packed(let firstRecord, _): firstRecord
        }
    }
}

extension ChainReader {
    /// Returns the batch that follows the position. Records that are damaged beyond recognition are skipped, so that
    /// the copy continues after them.
    package func batch(after position: CopyPosition) throws -> CopyBatch {
        let copyHead = position.head
        if copyHead == head { return CopyBatch(content: .nothing, oldest: firstRecord, head: head) }
        let files = try files()
        let oldest = max(firstRecord, files.first?.firstRecord ?? head.count + 1)
        guard copyHead.count < head.count else { return CopyBatch(content: .divergence, oldest: oldest, head: head) }
        for file in files where file.lastRecord > copyHead.count && file.lastRecord >= file.firstRecord {
            guard
                let (content, bytes) = try compressedPart(file, position) ?? partAtLastPosition(of: file, position)
                    ?? frames(of: file, after: copyHead)
            else { continue }
            return CopyBatch(content: content, oldest: oldest, head: head, bytes: bytes)
        }
        return CopyBatch(content: .nothing, oldest: oldest, head: head)
    }

    private typealias Part = (content: CopyBatch.Content, bytes: [UInt8])

    private func compressedPart(_ file: TrailFile, _ position: CopyPosition) throws -> Part? {
        guard position.takesPacked, file.firstRecord >= firstRecord,
            file.firstRecord > position.head.count || file.firstRecord == position.openFile,
            let byteCount = directory.compressedByteCount(of: file), byteCount <= CopyBatch.byteCountMax,
            let handle = try TrailFileHandle(directory.path(file.firstRecord, "packed"))
        else { return nil }
        return (.packed(first: file.firstRecord, last: file.lastRecord), try handle.read(byteCount))
    }

    /// Handles the usual case, in which the holder's last record ends where the last batch did.
    private func partAtLastPosition(of file: TrailFile, _ position: CopyPosition) throws -> Part? {
        let chainHashByteCount = 17
        guard let sourcePosition = position.place, sourcePosition.file == file.firstRecord,
            (FileContent.headerByteCount..<TrailDirectory.fileByteCount).contains(sourcePosition.offset),
            let handle = try TrailFileHandle(directory.path(file.firstRecord, "records"))
        else { return nil }
        handle.seek(to: sourcePosition.offset - chainHashByteCount)
        let tail = try handle.readFrames(
            count: file.lastRecord - position.head.count, byteCountMax: chainHashByteCount + CopyBatch.byteCountMax)
        return tail.withUnsafeBytes { read in
            guard read.count > chainHashByteCount, AuditID(read) == position.head.link else { return nil }
            let bytes = read.part(from: chainHashByteCount)
            var head = position.head
            var offset = 0
            var lastFrame = RecordFrame?.none
            while head.count < file.lastRecord, let (record, link) = RecordFrame.parse(from: bytes.part(from: offset)) {
                lastFrame = RecordFrame(
                    head: ChainHead(count: head.count + 1, link: link), previousHash: head.link, record: record)
                head = ChainHead(count: head.count + 1, link: link)
                offset = offset + record.count + RecordFrame.overheadByteCount
            }
            guard let lastFrame, lastFrame.hasValidChainHash(directory.key) else { return nil }
            let content = CopyBatch.Content.frames(
                start: position.head, end: head, lastOffset: lastFrame.range(in: bytes).lowerBound, beginsFile: false,
                place: .init(file: file.firstRecord, offset: sourcePosition.offset + offset))
            return (content, Array(bytes.part(0, offset)))
        }
    }

    private func frames(of file: TrailFile, after copyHead: ChainHead) throws -> Part? {
        let content = try directory.content(of: file)
        let key = directory.key
        return content.bytes.withUnsafeBytes { bytes in
            content.withReadableFrames(key) { frames, _ in
                let newFrames = frames.drop { $0.head.count <= copyHead.count || $0.head.count < firstRecord }
                guard let start = newFrames.firstIndex(where: { $0.hasValidChainHash(key) }) else { return nil }
                let head = frames[start].previousHead
                let offset = frames[start].range(in: bytes).lowerBound
                guard head.count > copyHead.count || head == copyHead else { return (.divergence, []) }
                let consecutiveIndices = (start..<frames.count).prefix { index in
                    frames[index].head.count - head.count == index - start + 1
                        && frames[index].range(in: bytes).upperBound - offset <= CopyBatch.byteCountMax
                }
                let lastFrame = frames[consecutiveIndices.last { frames[$0].hasValidChainHash(key) } ?? start]
                let range = lastFrame.range(in: bytes)
                let part = CopyBatch.Content.frames(
                    start: head, end: lastFrame.head, lastOffset: range.lowerBound - offset,
                    beginsFile: head.count + 1 == file.firstRecord,
                    place: .init(file: file.firstRecord, offset: range.upperBound))
                return (part, Array(bytes[offset..<range.upperBound]))
            }
        }
    }
}

extension TrailFileHandle {
    /// Reads about `count` frames, and avoids most of the preallocated zeros after them.
    ///
    /// A record with many zeros may be cut off. The batch then ends before it, or is taken from the whole file.
    fileprivate func readFrames(count: UInt64, byteCountMax: Int) throws -> [UInt8] {
        let typicalFrameByteCount = 640
        let spareByteCount = 16 << 10
        let trailingZerosMin = 64
        let estimate = Int(min(count, UInt64(byteCountMax))) * typicalFrameByteCount + spareByteCount
        let bytes = try read(min(estimate, byteCountMax))
        if bytes.suffix(trailingZerosMin).allSatisfy({ $0 == 0 }) { return bytes }
        return try bytes + read(byteCountMax - bytes.count)
    }
}
