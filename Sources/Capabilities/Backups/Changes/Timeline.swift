internal import State

/// The files of changes that one schedule has stored, each list in log order.
///
/// A restore or a recovery starts a new schedule, so a timeline has one history. Its segments may overlap, since a
/// former leader may ship the same committed entries as its successor.
struct Timeline: Sendable {
    /// A time span in which every moment can be restored.
    struct Range: Equatable, Sendable {
        /// The snapshots to start from; never empty.
        var bases: [BaseName]
        var end: Timestamp
        var lastIndex: UInt64

        var start: Timestamp { bases[0].time }
    }

    let schedule: SnapshotName
    private(set) var segments: [SegmentName] = []
    private(set) var bases: [BaseName] = []
    private(set) var keyrings: [KeyringName] = []

    /// - Parameter names: Names in the folder of changes. Those of other schedules or kinds are ignored.
    init(_ schedule: SnapshotName, names: [String]) {
        self.schedule = schedule
        for name in names.sorted() where name.hasPrefix(schedule.prefix) {
            let parts = name.dropFirst(schedule.prefix.count).split(separator: "-")
            let fields = Array(parts.dropFirst())
            switch parts.first.map(String.init) {
            case SegmentName.kind: if let segment = SegmentName(fields: fields) { segments.append(segment) }
            case BaseName.kind: if let base = BaseName(fields: fields) { bases.append(base) }
            case KeyringName.kind: if let keyring = KeyringName(fields: fields) { keyrings.append(keyring) }
            default: break
            }
        }
    }

    /// Lists a timeline without its older segments, of which there may be hundreds of thousands.
    ///
    /// - Parameter startIndex: Given the bases, returns the log index before which no segment is needed.
    init(_ schedule: SnapshotName, in reader: any BackupReader, segmentsFrom startIndex: ([BaseName]) -> UInt64)
        async throws
    {
        var names: [String] = []
        for kind in [BaseName.kind, KeyringName.kind] {
            names += try await reader.listChangeFiles(schedule.changeFilePrefix(kind), after: "")
        }
        let start = schedule.changeFilePrefix(
            SegmentName.kind, index: startIndex(Timeline(schedule, names: names).bases))
        names += try await reader.listChangeFiles(schedule.changeFilePrefix(SegmentName.kind), after: start)
        self.init(schedule, names: names)
    }

    /// Returns the segments that continue the state at `index` without a gap.
    func chain(after index: UInt64) -> [SegmentName] {
        var lastIndex = index
        return segments.filter { segment in
            guard segment.lastIndex > lastIndex, segment.firstIndex - 1 <= lastIndex else { return false }
            lastIndex = segment.lastIndex
            return true
        }
    }

    /// The earliest state that the segments continue up to the last one; nil without segments.
    var lastChainStart: UInt64? {
        guard var start = segments.last?.lastIndex else { return nil }
        for segment in segments.reversed() where segment.lastIndex >= start {
            start = min(start, segment.firstIndex - 1)
        }
        return start
    }

    /// Returns the restorable ranges, oldest first.
    ///
    /// - Parameter snapshots: The names of the snapshots that are in the store.
    func ranges(snapshots: Set<String>) -> [Range] {
        var ranges: [Range] = []
        for base in bases where snapshots.contains(schedule.fileName(at: base.savedAt)) {
            if let last = ranges.indices.last, base.index <= ranges[last].lastIndex {
                ranges[last].bases.append(base)
                ranges[last].end = max(ranges[last].end, base.time)
            } else {
                let chain = chain(after: base.index)
                ranges.append(
                    Range(
                        bases: [base], end: chain.map(\.time).reduce(base.time, max),
                        lastIndex: chain.last?.lastIndex ?? base.index))
            }
        }
        return ranges
    }

    /// Returns the files that no restore needs any more, oldest first: those before the oldest verified snapshot.
    ///
    /// - Parameter isShipping: If false, and no snapshot from the time of shipping is left, all files are obsolete.
    func obsoleteFiles(snapshots: Set<String>, isShipping: Bool) -> [String] {
        let isKept = { (base: BaseName) in snapshots.contains(schedule.fileName(at: base.savedAt)) }
        guard let oldestIndex = bases.first(where: isKept)?.index ?? (isShipping ? nil : .max) else { return [] }
        let keyringsBefore = keyrings.filter { $0.index < oldestIndex }
        // The last keyring from before that snapshot was still in use at its time.
        return bases.filter { !isKept($0) }.map { $0.text(in: schedule) }
            + segments.filter { $0.lastIndex < oldestIndex }.map { $0.text(in: schedule) }
            + keyringsBefore.dropLast(oldestIndex == .max ? 0 : 1).map { $0.text(in: schedule) }
    }
}
