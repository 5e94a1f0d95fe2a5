package import AuditRecords

/// A point-in-time view of a chain: either a node's own or a copy.
///
/// Reading blocks on disk I/O. It proceeds in steps of bounded time and size, each of which returns where the next one
/// starts.
package struct ChainReader: Sendable {
    let directory: TrailDirectory
    /// Records before this number are skipped.
    let firstRecord: UInt64
    package let head: ChainHead
    /// A copy knows its first record, so a missing file at the start counts as damage.
    var isCopy = false
    /// Whether summaries may be used to skip files. A file that was tampered with before compression has a summary of
    /// the tampered records.
    var trustsSummaries = true
    /// The first record of each loss that an operator has accepted for this copy alone.
    var lossesAcceptedInCopy: [UInt64] = []

    /// Lists the files, oldest first.
    func files() throws -> [TrailFile] {
        try directory.files(through: head.count).filter {
            $0.lastRecord >= firstRecord || $0.firstRecord >= firstRecord
        }
    }

    /// The number of the oldest available record.
    package func oldestRecord() throws -> UInt64 { max(firstRecord, try files().first?.firstRecord ?? head.count + 1) }

    /// Returns a reader whose searches stop at record `lastRecord`.
    package func ending(at last: UInt64) -> ChainReader {
        guard last < head.count else { return self }
        let head = ChainHead(count: last, link: ChainHead.empty.link)
        return ChainReader(
            directory: directory, firstRecord: firstRecord, head: head, isCopy: isCopy,
            trustsSummaries: trustsSummaries,
            lossesAcceptedInCopy: lossesAcceptedInCopy)
    }

    /// Returns the chain head at `record`, as authenticated by that record or the next. Nil if both are damaged or
    /// missing.
    package func head(at record: UInt64) throws -> ChainHead? {
        if record == 0 { return .empty }
        if record >= head.count { return record == head.count ? head : nil }
        for file in try files() where file.firstRecord <= record + 1 && file.lastRecord >= record {
            let authenticHead: ChainHead? = try directory.content(of: file).withReadableFrames(directory.key) {
                frames, _ in
                if let frame = frames.first(where: { $0.head.count == record }), frame.isAuthentic(directory.key) {
                    return frame.head
                }
                return frames.first { $0.head.count == record + 1 && $0.hasValidChainHash(directory.key) }?.previousHead
            }
            if let authenticHead { return authenticHead }
        }
        return nil
    }
}

extension Trail {
    package var reader: ChainReader {
        ChainReader(directory: directory, firstRecord: 1, head: head, trustsSummaries: !damage.isKnown)
    }
}
