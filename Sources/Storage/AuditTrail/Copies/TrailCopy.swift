package import AuditRecords
internal import Crypto
internal import Files
internal import Glibc
internal import Synchronization

/// A copy of another node's chain, in files like those of the original. Records are only ever added, until they are too old or too many.
///
/// Safe from any thread. What throws waits for the disk.
package final class TrailCopy: Sendable {
    /// Why a batch was not stored.
    package enum Refusal: Error, CustomStringConvertible {
        case notGenuine
        /// The source has deleted the records between this copy and its own oldest one.
        case gap

        package var description: String { "the records that arrived do not go on from the copy" }
    }

    struct State {
        var mark = CopyMark()
        var head = ChainHead.empty
        var lastTime: Int64?
        /// The file to which batches are appended. None is written to again after a restart or a failure.
        var open: (first: UInt64, byteCount: Int, since: ContinuousClock.Instant)?
        var place: CopyPosition.Place?
        /// Whether files were begun or closed since the last housekeeping.
        var isUntidy = true
        var contradictsAnchor = false
    }

    package let chain: ChainID
    let directory: TrailDirectory
    let state = Mutex(State())
    /// Held while files change, and while they are verified.
    let files = Mutex(())

    /// - Parameter anchored: See ``TrailDirectory/recover(anchored:)``.
    init(_ chain: ChainID, path: String, key: HMACKey, anchored: UInt64) throws {
        (self.chain, directory) = (chain, TrailDirectory(path: path, key: key))
        let (found, _) = try directory.recover(anchored: anchored)
        let mark = try CopyMark.read(in: directory) ?? CopyMark(first: try directory.files(through: .max).first?.first ?? 1)
        state.withLock { ($0.mark, $0.head) = (mark, found.count >= mark.first ? found : mark.head) }
        try readLastTime()
    }

    package var reader: ChainReader {
        state.withLock { ChainReader(directory: directory, first: $0.mark.first, head: $0.head, isCopy: true, acceptedLosses: Set($0.mark.accepted)) }
    }

    package var position: CopyPosition { state.withLock { CopyPosition(head: $0.head, openFile: $0.open?.first, place: $0.place) } }

    package func holding(on holder: UInt64) -> Holding {
        state.withLock {
            Holding(chain, holder: holder, first: $0.mark.first, head: $0.head, lastTime: $0.lastTime, contradictsAnchor: $0.contradictsAnchor)
        }
    }

    func readLastTime() throws {
        var (query, time) = (AuditQuery(), Int64?.none)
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

    /// Returns when the records are on disk.
    ///
    /// - Throws: ``Refusal``, or what the disk says.
    package func store(_ batch: CopyBatch) throws {
        guard let first = batch.first else { return }
        try files.withLock { _ in
            let before = state.withLock { $0 }
            guard before.head == .empty || batch.oldest <= before.head.count + 1 else { throw Refusal.gap }
            if before.head == .empty { try update { $0.first = min(first, batch.oldest) } }
            switch batch.content {
            case .nothing, .divergence: break
            case .packed(let first, let last): try adopt(batch.bytes, as: TrailFile(first: first, last: last), before)
            case .frames(let start, let end, let lastOffset, let beginsFile, let place):
                guard start == before.head || start.count > before.head.count, end.count > start.count,
                    let time = timeOfLast(in: batch.bytes, at: lastOffset, from: start, to: end)
                else { throw Refusal.notGenuine }
                try append(batch.bytes, after: start, beginsFile: beginsFile || start != before.head)
                state.withLock { ($0.head, $0.lastTime, $0.place) = (end, time, place) }
            }
        }
    }

    func update(_ change: (inout CopyMark) -> Void) throws {
        var (mark, head) = state.withLock { ($0.mark, $0.head) }
        mark.head = head
        change(&mark)
        try mark.write(in: directory)
        state.withLock { $0.mark = mark }
    }

    /// Nil unless the bytes end with a genuine record that has this head.
    private func timeOfLast(in bytes: [UInt8], at offset: Int, from start: ChainHead, to end: ChainHead) -> Int64? {
        bytes.withUnsafeBytes { bytes in
            guard offset == 0 || offset > 17, offset < bytes.count, let (record, link) = Frame.parts(of: bytes.part(from: offset)) else { return nil }
            let frame = Frame(head: end, previous: offset == 0 ? start.link : AuditID(bytes.part(from: offset - 17)), record: record)
            return link == end.link && frame.range(in: bytes).upperBound == bytes.count && frame.follows(directory.key) ? frame.time : nil
        }
    }

    private func append(_ frames: [UInt8], after start: ChainHead, beginsFile: Bool) throws {
        if var open = state.withLock({ $0.open.take() }), !beginsFile, open.byteCount + frames.count <= TrailDirectory.fileByteCount,
            let file = try OpenFile(directory.path(open.first, "records"), forWriting: true), file.status.st_size == open.byteCount
        {
            file.move(to: open.byteCount)
            try file.write(frames)
            try file.synchronize()
            open.byteCount += frames.count
            return state.withLock { $0.open = open }
        }
        let bytes = FileContent.beginning(after: start) + frames
        try put(bytes, as: "records", first: start.count + 1)
        state.withLock { $0.open = (start.count + 1, bytes.count, .now) }
    }

    private func put(_ bytes: [UInt8], as ending: String, first: UInt64) throws {
        _ = try DurableFile.makeDirectory(directory.path)
        try directory.keepAsEvidence(first)
        try directory.put(bytes, as: ending, first: first)
        state.withLock { $0.isUntidy = true }
    }

    /// Takes a compressed file as it is. It may replace the open file only if it begins with the same bytes, and is not dated before them.
    private func adopt(_ packed: [UInt8], as file: TrailFile, _ before: State) throws {
        guard file.first > 0, file.last > before.head.count, let (summary, content) = Self.unpack(packed, file, directory.key),
            let start = content.start,
            let (end, time) = content.withFrames({ $0.last.flatMap { $0.follows(directory.key) ? ($0.head, $0.time) : nil } }), end.count == file.last
        else { throw Refusal.notGenuine }
        if file.first > before.head.count {
            guard start == before.head || start.count > before.head.count else { throw Refusal.notGenuine }
            try put(packed, as: "packed", first: file.first)
        } else {
            guard let open = before.open, open.first == file.first, case let own = try directory.content(of: file).bytes,
                own.count == open.byteCount, own.count <= content.bytes.count, memcmp(own, content.bytes, own.count) == 0,
                summary.packedAt >= before.lastTime ?? .min
            else { throw Refusal.notGenuine }
            try directory.put(packed, as: "packed", first: file.first)
        }
        state.withLock { ($0.head, $0.lastTime, $0.open, $0.place, $0.isUntidy) = (end, time, nil, nil, true) }
    }

    private static func unpack(_ packed: [UInt8], _ file: TrailFile, _ key: HMACKey) -> (FileSummary, FileContent)? {
        guard packed.count > 20, let packing = Packing(rawValue: String(decoding: packed.prefix(16), as: UTF8.self)),
            case let end = 20 + packed.withUnsafeBytes({ Int($0.number(at: 16) as UInt32) }), end <= packed.count,
            let summary = FileSummary(decoding: Array(packed[20..<end]), for: file, key)
        else { return nil }
        return (summary, FileContent(file: file, bytes: packing.unpack(Array(packed[end...]), byteCountMax: TrailDirectory.fileByteCount)))
    }

    /// One step.
    package func verify(_ verification: Verification) throws -> Verification {
        var verification = verification
        try files.withLock { _ in try verification.advance(in: reader, acceptedInCopy: state.withLock { $0.mark.accepted }) }
        return verification
    }

    /// Compares one link: that of the anchored record, if the copy has it.
    package func compare(with anchor: ChainHead) throws {
        let contradicts = try reader.head(at: anchor.count).map { $0 != anchor } ?? false
        state.withLock { $0.contradictsAnchor = contradicts }
    }
}
