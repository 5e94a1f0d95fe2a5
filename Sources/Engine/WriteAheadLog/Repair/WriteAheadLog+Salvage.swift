import Raft

/// Repairs a damaged log at startup, with the help of the state (`spec/raft.md` C13 a to e).
extension WriteAheadLog {
    /// Rewrites the log from its readable records, so that it begins after the state's last entry.
    ///
    /// - Returns: False, with nothing changed, if the node's votes may be lost.
    func salvage(after appliedState: SnapshotMeta) throws(LogProblem) -> Bool {
        let found = try readableSegments()
        guard let newest = found.last, !newest.isFollowed else { return false }
        var salvaged = SalvagedLog(base: appliedState)
        for (number, segment) in found.enumerated() {
            let end = number + 1 < found.count ? found[number + 1].header.previousEnd : nil
            salvaged.beginSegment(with: segment.header.state)
            try salvageRecords(of: segment, end: end, into: &salvaged)
        }
        guard let (header, entries) = salvaged.repaired(settings) else { return false }
        // The files of an incomplete log may hold the only copy of a write.
        try writing { () throws(LogFault) in
            try replaceSegments(header: header, entries: entries) { _ in header.isDamaged }
        }
        return true
    }

    /// Returns the newest segment and its predecessors, oldest first, back to one that is missing or has no header.
    private func readableSegments() throws(LogProblem) -> [FoundSegment<Directory.File>] {
        try files { () throws(FileFault) in
            var found: [FoundSegment<Directory.File>] = []
            for name in try directory.names().sorted(by: >) {
                guard let sequence = SegmentHeader.sequence(inName: name),
                    sequence == found.last?.header.previousSequence ?? sequence
                else { continue }
                let file = try directory.open(name)
                var bytes = try file.readAroundErrors(min(file.byteCount, SegmentHeader.byteCount)).bytes
                guard let header = SegmentHeader(correcting: &bytes), header.name == name, header.identity == identity
                else { break }
                let slot = bytes.withUnsafeBytes { StatusSlot.newest(in: $0, nonce: header.nonce) }
                found.append(FoundSegment(name: name, file: file, header: header, slot: slot))
            }
            return found.reversed()
        }
    }

    /// - Parameter end: Where the segment's records end; nil for the newest segment.
    private func salvageRecords(of segment: FoundSegment<Directory.File>, end: Int?, into salvaged: inout SalvagedLog)
        throws(LogProblem)
    {
        let file = segment.file
        let (bytes, unreadable) = try files { () throws(FileFault) in try file.readAroundErrors(file.byteCount) }
        let nonce = segment.header.nonce
        let slots = bytes.withUnsafeBytes { StatusSlot.readable(in: $0, nonce: nonce) }
        for slot in slots { salvaged.merge(slot.hardState) }
        let writtenSlotCount = StatusSlot.offsets.count { offset in
            bytes[offset..<offset + 8].contains { $0 != 0 } || unreadable.contains { $0.contains(offset) }
        }
        func skipPossibleVote() throws(LogProblem) {
            guard end == nil, slots.count < StatusSlot.offsets.count else { return }
            // An empty slot was most likely never written.
            if slots.count == writtenSlotCount { return salvaged.mayLackVote = true }
            throw LogProblem(
                .unreadableBeginning,
                "the log segment '\(segment.name)' is damaged in both places that hold the node's vote; "
                    + "remove the node from the cluster and let it join again under a new id")
        }
        let records = bytes.withUnsafeBytes { wholeRecords(from: SegmentHeader.byteCount, in: $0, nonce: nonce) }
        let syncedEnd = end ?? max(segment.slot?.syncedEnd ?? 0, records.syncedEnd)

        var reader = DamagedSegmentReader(bytes, header: segment.header, settings: settings)
        // The state applies only what is synced, so its last entry proves that its write and all earlier ones were.
        var isInAppliedWrite = salvaged.hasBase == false
        while reader.offset < end ?? .max {
            // A block that the disk cannot read is no torn write.
            let isSynced = reader.offset < syncedEnd || unreadable.contains { $0.overlaps(reader.nextRecordRange) }
            if let (record, operation) = reader.next(isSynced: isSynced || isInAppliedWrite) {
                let hadBase = salvaged.hasBase == true
                switch (record.kind, operation) {
                case (.seal, _): return
                case (_, let operation?): salvaged.apply(operation)
                case (.noop, nil), (.command, nil), (.membership, nil):
                    salvaged.skipEntry(EntryID(term: Term(record.term), index: LogIndex(record.index)))
                case (.hardState, nil): try skipPossibleVote()
                default: salvaged.skipUnknownRecords()
                }
                isInAppliedWrite = salvaged.hasBase == false || !record.endsWrite && (isInAppliedWrite || !hadBase)
            } else {
                guard isSynced || isInAppliedWrite else { return }
                let hasLaterRecords = reader.skipDamage()
                // Without any sign of damage, a log that ends before the state is an older copy.
                guard isSynced || hasLaterRecords || salvaged.hasBase != false else { return }
                salvaged.skipUnknownRecords()
                try skipPossibleVote()
                guard hasLaterRecords else { return }
            }
        }
    }
}

extension LogFile {
    /// Reads the beginning of the file, with zeros in place of the blocks that the disk cannot read.
    fileprivate func readAroundErrors(_ byteCount: Int) throws(FileFault) -> (bytes: [UInt8], unreadable: [Range<Int>])
    {
        if let bytes = try? read(at: 0, byteCount: byteCount) { return (bytes, []) }
        var (bytes, unreadable) = ([UInt8](), [Range<Int>]())
        for offset in stride(from: 0, to: byteCount, by: SegmentHeader.blockByteCount) {
            let block = offset..<min(byteCount, offset + SegmentHeader.blockByteCount)
            do { bytes += try read(at: offset, byteCount: block.count) } catch {
                guard error == .unreadable else { throw error }
                bytes += repeatElement(0, count: block.count)
                unreadable.append(block)
            }
        }
        return (bytes, unreadable)
    }
}
