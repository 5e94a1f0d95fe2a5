package import Raft

/// Replaces all segments of a log with a new one (`spec/raft.md` C13 f and g).
extension WriteAheadLog {
    /// Takes the steps of a rewrite that are likely to fail, before the core gives up any entry.
    ///
    /// - Returns: The last entry that the new log will lack.
    package func prepareRewrite() throws(LogFault) -> LogIndex {
        if let fault { throw fault }
        _ = try zeroedSpare(byteCount: settings.segmentByteCount)
        return try keptEntries(from: state.lastID.index.next).first?.index.previous ?? state.lastID.index
    }

    /// Rewrites a running log from memory and its readable records.
    ///
    /// - Throws: ``LogFault``. The log is unchanged and alive if a needed entry is unreadable, or no file can be created.
    package func rewrite(from firstNeeded: LogIndex) throws(LogFault) {
        if let fault { throw fault }
        let kept = try keptEntries(from: firstNeeded)
        let first = kept.first?.index ?? state.lastID.index.next
        var header = state
        header.truncate(from: first, previous: entryID(before: first))
        header.moveBase(to: header.lastID)
        let ownNames = segments.map(\.name)
        try replaceSegments(header: header, entries: kept) { !ownNames.contains($0) }
    }

    /// Returns the needed entries, and earlier readable ones up to half a segment, for followers and backups that lag.
    private func keptEntries(from firstNeeded: LogIndex) throws(LogFault) -> [Entry] {
        var kept: [Entry] = []
        var (index, byteCount) = (state.lastID.index, 0)
        while index > state.base.index, index >= firstNeeded || byteCount < settings.segmentByteCount / 2 {
            guard let entry = entries(from: index, through: index, byteCountMax: .max)?.first ?? (try? read(index))
            else {
                if index >= firstNeeded { throw .unreadable(index: index.raw) }
                break
            }
            kept.append(entry)
            byteCount += entry.byteCount
            index = index.previous
        }
        return kept.reversed()
    }

    private func zeroedSpare(byteCount: Int) throws(LogFault) -> Directory.File {
        let file = try io { () throws(FileFault) in
            let isOnDisk = try directory.names().contains(Self.spareName)
            if isOnDisk, let file = spare?.file, file.byteCount == byteCount { return file }
            spare = nil
            if isOnDisk { try directory.remove(Self.spareName) }
            return try directory.create(Self.spareName, byteCount: byteCount)
        }
        if spare == nil { spare = SpareSegment(file: file, zeroedByteCount: 0) }
        try zeroSpare(through: byteCount)
        try io { () throws(FileFault) in try file.sync() }
        return file
    }

    /// - Parameter isSetAside: Whether to keep the old segment with that name for the operator.
    func replaceSegments(header: LogState, entries: [Entry], isSetAside: (String) -> Bool) throws(LogFault) {
        let names = try io { () throws(FileFault) in try directory.names() }
        let oldNames = names.filter { SegmentHeader.sequence(inName: $0) != nil }.sorted()
        let sequence = 1 + ((oldNames.compactMap(SegmentHeader.sequence) + segments.map(\.sequence)).max() ?? 0)
        let file = try zeroedSpare(byteCount: segmentByteCount(for: entries))
        let segmentHeader = SegmentHeader(
            identity: identity, sequence: sequence, nonce: nonces(), oldest: sequence, previousSequence: 0,
            previousEnd: 0, state: header)
        try living { () throws(LogFault) in
            try fill(file, segmentHeader, entries)
            try io { () throws(FileFault) in
                try directory.rename(Self.spareName, to: segmentHeader.name)
                try directory.sync()
                for name in oldNames where !isSetAside(name) { try directory.remove(name) }
                try directory.sync()
                _ = try renameAside(oldNames.filter(isSetAside))
            }
        }
    }

    /// The usual size, unless the entries need more: the new log must appear with a single rename.
    private func segmentByteCount(for entries: [Entry]) -> Int {
        let needed = entries.reduce(SegmentHeader.byteCount + Record.headerByteCount) {
            $0 + Record.byteCount(payload: EntryCoding.payloadByteCount(of: $1.body))
        }
        return max(
            settings.segmentByteCount, (needed / SegmentHeader.blockByteCount + 1) * SegmentHeader.blockByteCount)
    }

    /// Makes the file this log's only segment, and writes it durably.
    private func fill(_ file: Directory.File, _ header: SegmentHeader, _ entries: [Entry]) throws(LogFault) {
        spare = nil
        try io { () throws(FileFault) in try file.write(header.encode(), at: 0) }
        state = header.state
        oldestNeeded = header.sequence
        segments = []
        places.removeAll()
        tail.change { $0.removeAll() }
        continueIn(file, header)
        try encode(
            LogWrite(
                sequence: .zero, hardState: nil, reset: nil, truncateFrom: nil, entries: entries, commit: .zero,
                endsRecovery: false))
        try flush()
        try syncSegment()
        for _ in StatusSlot.offsets { try writeSlot() }
        try syncSegment()
    }
}
