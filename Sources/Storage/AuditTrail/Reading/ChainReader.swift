package import AuditRecords

/// A chain as it is at one moment: a node's own, or a copy.
///
/// Reading waits for the disk. It is done in steps of bounded time and size, each of which says where the next one begins.
package struct ChainReader: Sendable {
    let directory: TrailDirectory
    /// Records before this one are passed over.
    let first: UInt64
    package let head: ChainHead
    /// A copy knows where it must begin, so a file that is missing there is damage.
    var isCopy = false
    /// A file that was edited before it was compressed has a summary of the edited records.
    var trustsSummaries = true
    /// The first record of each loss that an operator has accepted. A loss reaches to the end of its file.
    var acceptedLosses: Set<UInt64> = []

    /// Oldest first.
    func files() throws -> [TrailFile] { try directory.files(through: head.count).filter { $0.last >= first || $0.first >= first } }

    /// The first record of its oldest file.
    package func oldest() throws -> UInt64 { max(first, try files().first?.first ?? head.count + 1) }

    /// For searches that must end with that record.
    package func ending(at last: UInt64) -> ChainReader {
        guard last < head.count else { return self }
        let head = ChainHead(count: last, link: ChainHead.empty.link)
        return ChainReader(
            directory: directory, first: first, head: head, isCopy: isCopy, trustsSummaries: trustsSummaries, acceptedLosses: acceptedLosses)
    }

    /// The head of the chain at that record, as the record itself or the next one proves it. Nil if both are damaged or gone.
    package func head(at record: UInt64) throws -> ChainHead? {
        if record == 0 { return .empty }
        if record >= head.count { return record == head.count ? head : nil }
        for file in try files() where file.first <= record + 1 && file.last >= record {
            let found: ChainHead? = try directory.content(of: file).withReadableFrames(directory.key) { frames, _ in
                if let frame = frames.first(where: { $0.head.count == record }), frame.isGenuine(directory.key) { return frame.head }
                return frames.first { $0.head.count == record + 1 && $0.follows(directory.key) }?.start
            }
            if let found { return found }
        }
        return nil
    }
}

extension Trail {
    package var reader: ChainReader {
        ChainReader(directory: directory, first: 1, head: head, trustsSummaries: !damage.isKnown, acceptedLosses: damage.acceptedLosses)
    }
}
