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
    /// Whether the holder accepts whole compressed files. If false, it always gets frames.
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
    /// The number of the source's first record, as far as the source has checked. `head` is the end of its chain.
    package let oldest: UInt64
    package let head: ChainHead
    /// The batch's data, which is sent alongside the JSON and not in it.
    package var bytes: [UInt8] = []

    package var diverges: Bool { if case .divergence = content { true } else { false } }
    package var isPacked: Bool { if case .packed = content { true } else { false } }

    /// The number of the batch's first record.
    package var first: UInt64? {
        switch content {
        case .nothing, .divergence: nil
        case .frames(let start, _, _, _, _): start.count + 1
        case .packed(let first, _): first
        }
    }
}

extension ChainReader {
    /// Returns the batch that follows the position. Records that are damaged beyond recognition are skipped, so that
    /// the copy continues after them.
    package func batch(after position: CopyPosition) throws -> CopyBatch {
        let known = position.head
        if known == head { return CopyBatch(content: .nothing, oldest: first, head: head) }
        let files = try files()
        let oldest = max(first, files.first?.first ?? head.count + 1)
        guard known.count < head.count else { return CopyBatch(content: .divergence, oldest: oldest, head: head) }
        for file in files where file.last > known.count && file.last >= file.first {
            guard
                let (content, bytes) = try packedPart(file, position) ?? tail(of: file, position)
                    ?? frames(of: file, after: known)
            else { continue }
            return CopyBatch(content: content, oldest: oldest, head: head, bytes: bytes)
        }
        return CopyBatch(content: .nothing, oldest: oldest, head: head)
    }

    private typealias Part = (content: CopyBatch.Content, bytes: [UInt8])

    private func packedPart(_ file: TrailFile, _ position: CopyPosition) throws -> Part? {
        guard position.takesPacked, file.first >= first,
            file.first > position.head.count || file.first == position.openFile,
            let byteCount = directory.packedByteCount(of: file), byteCount <= CopyBatch.byteCountMax,
            let opened = try TrailFileHandle(directory.path(file.first, "packed"))
        else { return nil }
        return (.packed(first: file.first, last: file.last), try opened.read(byteCount))
    }

    /// Handles the usual case, in which the holder's last record ends where the last batch did.
    private func tail(of file: TrailFile, _ position: CopyPosition) throws -> Part? {
        let linkByteCount = 17
        guard let place = position.place, place.file == file.first,
            (FileContent.headerByteCount..<TrailDirectory.fileByteCount).contains(place.offset),
            let opened = try TrailFileHandle(directory.path(file.first, "records"))
        else { return nil }
        opened.seek(to: place.offset - linkByteCount)
        return try opened.read(linkByteCount + CopyBatch.byteCountMax).withUnsafeBytes { read in
            guard read.count > linkByteCount, AuditID(read) == position.head.link else { return nil }
            let bytes = read.part(from: linkByteCount)
            var head = position.head
            var offset = 0
            var last = RecordFrame?.none
            while head.count < file.last, let (record, link) = RecordFrame.parts(of: bytes.part(from: offset)) {
                last = RecordFrame(
                    head: ChainHead(count: head.count + 1, link: link), previous: head.link, record: record)
                head = ChainHead(count: head.count + 1, link: link)
                offset = offset + record.count + RecordFrame.overheadByteCount
            }
            guard let last, last.hasValidLink(directory.key) else { return nil }
            let content = CopyBatch.Content.frames(
                start: position.head, end: head, lastOffset: last.range(in: bytes).lowerBound, beginsFile: false,
                place: .init(file: file.first, offset: place.offset + offset))
            return (content, Array(bytes.part(0, offset)))
        }
    }

    private func frames(of file: TrailFile, after known: ChainHead) throws -> Part? {
        let content = try directory.content(of: file)
        let key = directory.key
        return content.bytes.withUnsafeBytes { bytes in
            content.withReadableFrames(key) { frames, _ in
                let wanted = frames.drop { $0.head.count <= known.count || $0.head.count < first }
                guard let start = wanted.firstIndex(where: { $0.hasValidLink(key) }) else { return nil }
                let head = frames[start].start
                let offset = frames[start].range(in: bytes).lowerBound
                guard head.count > known.count || head == known else { return (.divergence, []) }
                let run = (start..<frames.count).prefix { index in
                    frames[index].head.count - head.count == index - start + 1
                        && frames[index].range(in: bytes).upperBound - offset <= CopyBatch.byteCountMax
                }
                let last = frames[run.last { frames[$0].hasValidLink(key) } ?? start]
                let range = last.range(in: bytes)
                let part = CopyBatch.Content.frames(
                    start: head, end: last.head, lastOffset: range.lowerBound - offset,
                    beginsFile: head.count + 1 == file.first,
                    place: .init(file: file.first, offset: range.upperBound))
                return (part, Array(bytes[offset..<range.upperBound]))
            }
        }
    }
}
