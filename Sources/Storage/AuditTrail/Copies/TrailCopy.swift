package import AuditRecords
internal import Crypto
internal import Files
internal import Glibc
internal import Synchronization

/// A copy of another node's chain, in the same file format as the original. Append-only, except for deletion by age or
/// size.
///
/// Thread-safe. Throwing methods block on disk I/O.
package final class TrailCopy: Sendable {
    /// Why a batch was not stored.
    package enum Refusal: Error, CustomStringConvertible {
        case notAuthentic
        /// The source has deleted the records between the end of this copy and its own oldest record.
        case gap

        package var description: String { "the received records do not follow the copy's last record" }
    }

    struct State {
        var mark = CopyMetadata()
        var head = ChainHead.empty
        var lastTime: Int64?
        /// The file to which batches are appended. A file is never written again after a restart or a failure.
        var open: (first: UInt64, byteCount: Int, since: ContinuousClock.Instant)?
        var place: CopyPosition.FilePosition?
        /// Whether files were created or closed since the last compression pass.
        var needsPacking = true
        var contradictsAnchor = false
    }

    package let chain: ChainID
    let directory: TrailDirectory
    let state = Mutex(State())
    /// Held while files are changed or verified.
    let filesLock = Mutex(())

    /// - Parameter anchored: See ``TrailDirectory/recover(anchored:)``.
    init(_ chain: ChainID, path: String, key: HMACKey, anchored: UInt64) throws {
        self.chain = chain
        directory = TrailDirectory(path: path, key: key)
        let (found, _) = try directory.recover(anchored: anchored)
        let mark =
            try CopyMetadata.read(in: directory)
            ?? CopyMetadata(first: try directory.files(through: .max).first?.first ?? 1)
        state.withLock {
            $0.mark = mark
            $0.head = found.count >= mark.first ? found : mark.head
        }
        try readLastTime()
    }

    package var reader: ChainReader {
        state.withLock {
            ChainReader(
                directory: directory, first: $0.mark.first, head: $0.head, isCopy: true,
                lossesAcceptedInCopy: $0.mark.accepted)
        }
    }

    package var position: CopyPosition {
        state.withLock { CopyPosition(head: $0.head, openFile: $0.open?.first, place: $0.place) }
    }

    package func holding(on holder: UInt64) -> StoredChain {
        state.withLock {
            StoredChain(
                chain, holder: holder, first: $0.mark.first, head: $0.head, lastTime: $0.lastTime,
                contradictsAnchor: $0.contradictsAnchor)
        }
    }

    func readLastTime() throws {
        var query = AuditQuery()
        var time = Int64?.none
        query.isNewestFirst = true
        var step = ScanEnd(next: .max)
        while time == nil, !step.isLast {
            step = try reader.scan(query, from: step.next) { frame in
                time = frame.time
                return false
            }
        }
        state.withLock { $0.lastTime = time }
    }

    /// Stores a batch, and returns once its records are on disk.
    ///
    /// - Throws: ``Refusal`` or an I/O error.
    package func store(_ batch: CopyBatch) throws {
        guard let first = batch.first else { return }
        try filesLock.withLock { _ in
            let before = state.withLock { $0 }
            guard before.head == .empty || batch.oldest <= before.head.count + 1 else { throw Refusal.gap }
            if before.head == .empty { try updateMark { $0.first = min(first, batch.oldest) } }
            switch batch.content {
            case .nothing, .divergence: break
            case .packed(let first, let last):
                try storePacked(batch.bytes, as: TrailFile(first: first, last: last), before)
            case .frames(let start, let end, let lastOffset, let beginsFile, let place):
                guard start == before.head || start.count > before.head.count, end.count > start.count,
                    let time = timeOfLastRecord(in: batch.bytes, at: lastOffset, from: start, to: end)
                else { throw Refusal.notAuthentic }
                try append(batch.bytes, after: start, beginsFile: beginsFile || start != before.head)
                state.withLock {
                    $0.head = end
                    $0.lastTime = time
                    $0.place = place
                }
            }
        }
    }

    func updateMark(_ change: (inout CopyMetadata) -> Void) throws {
        var (mark, head) = state.withLock { ($0.mark, $0.head) }
        mark.head = head
        change(&mark)
        try mark.write(in: directory)
        state.withLock { $0.mark = mark }
    }

    /// Returns the last record's time, or nil unless `bytes` ends with an authentic record whose head is `end`.
    private func timeOfLastRecord(in bytes: [UInt8], at offset: Int, from start: ChainHead, to end: ChainHead) -> Int64?
    {
        bytes.withUnsafeBytes { bytes in
            guard offset == 0 || offset > 17, offset < bytes.count,
                let (record, link) = RecordFrame.parts(of: bytes.part(from: offset))
            else { return nil }
            let frame = RecordFrame(
                head: end, previous: offset == 0 ? start.link : AuditID(bytes.part(from: offset - 17)), record: record)
            return link == end.link && frame.range(in: bytes).upperBound == bytes.count
                && frame.hasValidLink(directory.key) ? frame.time : nil
        }
    }

    private func append(_ frames: [UInt8], after start: ChainHead, beginsFile: Bool) throws {
        if var open = state.withLock({ $0.open.take() }), !beginsFile,
            open.byteCount + frames.count <= TrailDirectory.fileByteCount,
            let file = try TrailFileHandle(directory.path(open.first, "records"), forWriting: true),
            file.status.st_size == open.byteCount
        {
            file.seek(to: open.byteCount)
            try file.write(frames)
            try file.synchronize()
            open.byteCount += frames.count
            return state.withLock { $0.open = open }
        }
        let bytes = FileContent.header(after: start) + frames
        try put(bytes, as: "records", first: start.count + 1)
        state.withLock { $0.open = (start.count + 1, bytes.count, .now) }
    }

    private func put(_ bytes: [UInt8], as fileExtension: String, first: UInt64) throws {
        _ = try DurableFile.makeDirectory(directory.path)
        try directory.keepAsEvidence(first)
        try directory.put(bytes, as: fileExtension, first: first)
        state.withLock { $0.needsPacking = true }
    }

    /// Stores a compressed file unchanged. It may replace the open file only if it starts with that file's bytes and
    /// was not compressed before that file's last record.
    private func storePacked(_ packed: [UInt8], as file: TrailFile, _ before: State) throws {
        guard file.first > 0, file.last > before.head.count,
            let (summary, content) = Self.unpack(packed, file, directory.key),
            let start = content.start,
            let (end, time) = content.withFrames({
                $0.last.flatMap { $0.hasValidLink(directory.key) ? ($0.head, $0.time) : nil }
            }), end.count == file.last
        else { throw Refusal.notAuthentic }
        if file.first > before.head.count {
            guard start == before.head || start.count > before.head.count else { throw Refusal.notAuthentic }
            try put(packed, as: "packed", first: file.first)
        } else {
            guard let open = before.open, open.first == file.first,
                case let own = try directory.content(of: file).bytes,
                own.count == open.byteCount, own.count <= content.bytes.count,
                memcmp(own, content.bytes, own.count) == 0,
                summary.packedAt >= before.lastTime ?? .min
            else { throw Refusal.notAuthentic }
            try directory.put(packed, as: "packed", first: file.first)
        }
        state.withLock {
            $0.head = end
            $0.lastTime = time
            $0.open = nil
            $0.place = nil
            $0.needsPacking = true
        }
    }

    private static func unpack(_ packed: [UInt8], _ file: TrailFile, _ key: HMACKey) -> (FileSummary, FileContent)? {
        guard packed.count > 20, let packing = Packing(rawValue: String(decoding: packed.prefix(16), as: UTF8.self)),
            case let end = 20 + packed.withUnsafeBytes({ Int($0.number(at: 16) as UInt32) }), end <= packed.count,
            let summary = FileSummary(decoding: Array(packed[20..<end]), for: file, key)
        else { return nil }
        return (
            summary,
            FileContent(
                file: file, bytes: packing.unpack(Array(packed[end...]), byteCountMax: TrailDirectory.fileByteCount))
        )
    }

    /// Runs one step of a verification.
    package func verify(_ verification: Verification) throws -> Verification {
        var verification = verification
        try filesLock.withLock { _ in
            try verification.advance(in: reader, acceptedInCopy: state.withLock { $0.mark.accepted })
        }
        return verification
    }

    /// Compares the anchored record's link with `anchor`, if the copy has that record.
    package func compare(with anchor: ChainHead) throws {
        let contradicts = try reader.head(at: anchor.count).map { $0 != anchor } ?? false
        state.withLock { $0.contradictsAnchor = contradicts }
    }
}
