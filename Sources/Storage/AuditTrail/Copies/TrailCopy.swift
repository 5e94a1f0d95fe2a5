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
        var metadata = CopyMetadata()
        var head = ChainHead.empty
        var lastTime: Int64?
        /// The file to which batches are appended. A file is never written again after a restart or a failure.
        var openFile: (first: UInt64, byteCount: Int, since: ContinuousClock.Instant)?
        /// Where the last batch ended in the source's files.
        var sourceFilePosition: CopyPosition.FilePosition?
        /// Whether files were created or closed since the last compression pass.
        var needsCompression = true
        var contradictsAnchor = false
    }

    package let chain: ChainID
    let directory: TrailDirectory
    let state = Mutex(State())
    /// Held while files are changed or verified.
    let filesLock = Mutex(())

    /// - Parameter anchoredCount: The record count of the chain's anchor, the head that the replicated state records.
    init(_ chain: ChainID, path: String, key: HMACKey, anchoredCount: UInt64) throws {
        self.chain = chain
        directory = TrailDirectory(path: path, key: key)
        let (recoveredHead, _) = try directory.recover(anchoredCount: anchoredCount)
        let metadata =
            try CopyMetadata.read(in: directory)
            ?? CopyMetadata(firstRecord: try directory.files(through: .max).first?.firstRecord ?? 1)
        state.withLock {
            $0.metadata = metadata
            $0.head = recoveredHead.count >= metadata.firstRecord ? recoveredHead : metadata.head
        }
        try loadLastRecordTime()
    }

    package var reader: ChainReader {
        state.withLock {
            ChainReader(
                directory: directory, firstRecord: $0.metadata.firstRecord, head: $0.head, isCopy: true,
                lossesAcceptedInCopy: $0.metadata.acceptedLossStarts)
        }
    }

    package var position: CopyPosition {
        state.withLock { CopyPosition(head: $0.head, openFile: $0.openFile?.first, place: $0.sourceFilePosition) }
    }

    package func storedChain(onNode holder: UInt64) -> StoredChain {
        state.withLock {
            StoredChain(
                chain, holder: holder, first: $0.metadata.firstRecord, head: $0.head, lastTime: $0.lastTime,
                contradictsAnchor: $0.contradictsAnchor)
        }
    }

    func loadLastRecordTime() throws {
        var query = AuditQuery()
        var time = Int64?.none
        query.isNewestFirst = true
        var cursor = ScanCursor(nextRecord: .max)
        while time == nil, !cursor.isLast {
            cursor = try reader.scan(query, from: cursor.nextRecord) { frame in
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
        guard let first = batch.firstRecord else { return }
        try filesLock.withLock { _ in
            let previousState = state.withLock { $0 }
            guard previousState.head == .empty || batch.oldest <= previousState.head.count + 1 else {
                throw Refusal.gap
            }
            if previousState.head == .empty { try updateMetadata { $0.firstRecord = min(first, batch.oldest) } }
            switch batch.content {
            case .nothing, .divergence: break
            case .packed(let first, let last):
                try storeCompressed(batch.bytes, as: TrailFile(firstRecord: first, lastRecord: last), previousState)
            case .frames(let start, let end, let lastOffset, let beginsFile, let place):
                guard start == previousState.head || start.count > previousState.head.count, end.count > start.count,
                    let time = timeOfLastRecord(in: batch.bytes, at: lastOffset, from: start, to: end)
                else { throw Refusal.notAuthentic }
                try append(batch.bytes, after: start, beginsFile: beginsFile || start != previousState.head)
                state.withLock {
                    $0.head = end
                    $0.lastTime = time
                    $0.sourceFilePosition = place
                }
            }
        }
    }

    func updateMetadata(_ change: (inout CopyMetadata) -> Void) throws {
        var (metadata, head) = state.withLock { ($0.metadata, $0.head) }
        metadata.head = head
        change(&metadata)
        try metadata.write(in: directory)
        state.withLock { $0.metadata = metadata }
    }

    /// Returns the last record's time, or nil unless `bytes` ends with an authentic record whose head is `end`.
    private func timeOfLastRecord(in bytes: [UInt8], at offset: Int, from start: ChainHead, to end: ChainHead) -> Int64?
    {
        bytes.withUnsafeBytes { bytes in
            guard offset == 0 || offset > 17, offset < bytes.count,
                let (record, link) = RecordFrame.parse(from: bytes.part(from: offset))
            else { return nil }
            let frame = RecordFrame(
                head: end, previousHash: offset == 0 ? start.link : AuditID(bytes.part(from: offset - 17)),
                record: record)
            return link == end.link && frame.range(in: bytes).upperBound == bytes.count
                && frame.hasValidChainHash(directory.key) ? frame.time : nil
        }
    }

    private func append(_ frames: [UInt8], after start: ChainHead, beginsFile: Bool) throws {
        if var open = state.withLock({ $0.openFile.take() }), !beginsFile,
            open.byteCount + frames.count <= TrailDirectory.fileByteCount,
            let file = try TrailFileHandle(directory.path(open.first, "records"), forWriting: true),
            file.status.st_size == open.byteCount
        {
            file.seek(to: open.byteCount)
            try file.write(frames)
            try file.synchronize()
            open.byteCount += frames.count
            return state.withLock { $0.openFile = open }
        }
        let bytes = FileContent.header(after: start) + frames
        try put(bytes, as: "records", first: start.count + 1)
        state.withLock { $0.openFile = (start.count + 1, bytes.count, .now) }
    }

    private func put(_ bytes: [UInt8], as fileExtension: String, first: UInt64) throws {
        _ = try DurableFile.makeDirectory(directory.path)
        try directory.keepAsEvidence(first)
        try directory.put(bytes, as: fileExtension, first: first)
        state.withLock { $0.needsCompression = true }
    }

    /// Stores a compressed file unchanged. It may replace the open file only if it starts with that file's bytes and
    /// was not compressed before that file's last record.
    private func storeCompressed(_ compressed: [UInt8], as file: TrailFile, _ previousState: State) throws {
        guard file.firstRecord > 0, file.lastRecord > previousState.head.count,
            let (summary, content) = Self.decompress(compressed, file, directory.key),
            let start = content.startHead,
            let (end, time) = content.withFrames({
                $0.last.flatMap { $0.hasValidChainHash(directory.key) ? ($0.head, $0.time) : nil }
            }), end.count == file.lastRecord
        else { throw Refusal.notAuthentic }
        if file.firstRecord > previousState.head.count {
            guard start == previousState.head || start.count > previousState.head.count else {
                throw Refusal.notAuthentic
            }
            try put(compressed, as: "packed", first: file.firstRecord)
        } else {
            guard let open = previousState.openFile, open.first == file.firstRecord,
                case let openFileBytes = try directory.content(of: file).bytes,
                openFileBytes.count == open.byteCount, openFileBytes.count <= content.bytes.count,
                memcmp(openFileBytes, content.bytes, openFileBytes.count) == 0,
                summary.compressedAt >= previousState.lastTime ?? .min
            else { throw Refusal.notAuthentic }
            try directory.put(compressed, as: "packed", first: file.firstRecord)
        }
        state.withLock {
            $0.head = end
            $0.lastTime = time
            $0.openFile = nil
            $0.sourceFilePosition = nil
            $0.needsCompression = true
        }
    }

    private static func decompress(_ compressed: [UInt8], _ file: TrailFile, _ key: HMACKey) -> (
        FileSummary, FileContent
    )? {
        guard compressed.count > 20,
            let compression = TrailCompression(rawValue: String(decoding: compressed.prefix(16), as: UTF8.self)),
            case let end = 20 + compressed.withUnsafeBytes({ Int($0.number(at: 16) as UInt32) }),
            end <= compressed.count,
            let summary = FileSummary(decoding: Array(compressed[20..<end]), for: file, key)
        else { return nil }
        return (
            summary,
            FileContent(
                file: file,
                bytes: compression.decompress(Array(compressed[end...]), byteCountMax: TrailDirectory.fileByteCount))
        )
    }

    /// Runs one step of a verification.
    package func verify(_ verification: Verification) throws -> Verification {
        var verification = verification
        try filesLock.withLock { _ in
            try verification.advance(in: reader, acceptedInCopy: state.withLock { $0.metadata.acceptedLossStarts })
        }
        return verification
    }

    /// Sets `contradictsAnchor` if the copy has the record at the anchor's position, and its chain hash differs from
    /// the anchor's. Clears it otherwise.
    package func checkAnchor(with anchor: ChainHead) throws {
        let contradicts = try reader.head(at: anchor.count).map { $0 != anchor } ?? false
        state.withLock { $0.contradictsAnchor = contradicts }
    }
}
