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
            let file = segment.file
            let bytes = try files { () throws(FileFault) in try file.read(at: 0, byteCount: file.byteCount) }
            let end = number + 1 < found.count ? found[number + 1].header.previousEnd : nil
            salvaged.beginSegment(with: segment.header.state)
            salvageRecords(of: segment, bytes, end: end, into: &salvaged)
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
                var bytes = try file.read(at: 0, byteCount: min(file.byteCount, SegmentHeader.byteCount))
                guard let header = SegmentHeader(correcting: &bytes), header.name == name, header.identity == identity
                else { break }
                let slot = bytes.withUnsafeBytes { StatusSlot.newest(in: $0, nonce: header.nonce) }
                found.append(FoundSegment(name: name, file: file, header: header, slot: slot))
            }
            return found.reversed()
        }
    }

    /// - Parameter end: Where the segment's records end; nil for the newest segment.
    private func salvageRecords(
        of segment: FoundSegment<Directory.File>, _ bytes: consuming [UInt8], end: Int?,
        into salvaged: inout SalvagedLog
    ) {
        let nonce = segment.header.nonce
        let slots = bytes.withUnsafeBytes { StatusSlot.readable(in: $0, nonce: nonce) }
        for slot in slots { salvaged.merge(slot.hardState) }
        let hasCopyOfVote = end != nil || slots.count == StatusSlot.offsets.count
        let records = bytes.withUnsafeBytes { wholeRecords(from: SegmentHeader.byteCount, in: $0, nonce: nonce) }
        let syncedEnd = end ?? max(segment.slot?.syncedEnd ?? 0, records.syncedEnd)

        var reader = DamagedSegmentReader(bytes, header: segment.header, settings: settings)
        // The state applies only what is synced, so its last entry proves that its write and all earlier ones were.
        var isInAppliedWrite = salvaged.hasBase == false
        while reader.offset < end ?? .max {
            let isSynced = reader.offset < syncedEnd
            if let (record, operation) = reader.next(isSynced: isSynced || isInAppliedWrite) {
                let hadBase = salvaged.hasBase == true
                switch (record.kind, operation) {
                case (.seal, _): return
                case (_, let operation?): salvaged.apply(operation)
                case (.noop, nil), (.command, nil), (.membership, nil):
                    salvaged.skipEntry(EntryID(term: Term(record.term), index: LogIndex(record.index)))
                case (.hardState, nil): if !hasCopyOfVote { salvaged.mayLackVote = true }
                default: salvaged.skipUnknownRecords()
                }
                isInAppliedWrite = salvaged.hasBase == false || !record.endsWrite && (isInAppliedWrite || !hadBase)
            } else {
                guard isSynced || isInAppliedWrite else { return }
                let hasLaterRecords = reader.skipDamage()
                // Without any sign of damage, a log that ends before the state is an older copy.
                guard isSynced || hasLaterRecords || salvaged.hasBase != false else { return }
                salvaged.skipUnknownRecords()
                if !hasCopyOfVote { salvaged.mayLackVote = true }
                guard hasLaterRecords else { return }
            }
        }
    }
}
