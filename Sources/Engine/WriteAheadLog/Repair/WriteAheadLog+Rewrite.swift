package import Raft

/// Replaces all segments of a log with a new one (`spec/raft.md` C13 f and g).
extension WriteAheadLog {
    /// Rewrites a running log from memory and its readable records.
    ///
    /// - Parameter firstNeeded: Earlier entries are kept only as far as they are in memory.
    /// - Throws: ``LogFault``. The log is unchanged and alive if an entry is unreadable, or no file can be created.
    package func rewrite(from firstNeeded: LogIndex) throws(LogFault) {
        if let fault { throw fault }
        var kept: [Entry] = []
        var index = state.lastID.index
        while index > state.base.index {
            if let cached = entries(from: index, through: index, byteCountMax: .max) {
                kept += cached
            } else {
                guard index >= firstNeeded else { break }
                kept.append(try read(index))
            }
            index = index.previous
        }
        var header = state
        header.truncate(from: index.next, previous: entryID(before: index.next))
        header.moveBase(to: header.lastID)
        let ownNames = segments.map(\.name)
        try replaceSegments(header: header, entries: kept.reversed()) { !ownNames.contains($0) }
    }

    /// - Parameter isSetAside: Whether to keep the old segment with that name for the operator.
    func replaceSegments(header: LogState, entries: [Entry], isSetAside: (String) -> Bool) throws(LogFault) {
        let names = try io { () throws(FileFault) in try directory.names() }
        let oldNames = names.filter { SegmentHeader.sequence(inName: $0) != nil }.sorted()
        let sequence = 1 + ((oldNames.compactMap(SegmentHeader.sequence) + segments.map(\.sequence)).max() ?? 0)
        spare = nil
        let file = try io { () throws(FileFault) in
            if names.contains(Self.spareName) { try directory.remove(Self.spareName) }
            return try directory.create(Self.spareName, byteCount: segmentByteCount(for: entries))
        }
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
        spare = SpareSegment(file: file, zeroedByteCount: 0)
        try zeroSpare(through: file.byteCount)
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
