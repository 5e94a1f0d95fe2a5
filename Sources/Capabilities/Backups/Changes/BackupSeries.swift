internal import Node
internal import Processes
internal import State

/// The files of changes that one schedule has stored, each list in log order.
///
/// A restore, a recovery and the ``SeriesGuard`` start a new series, so each has one history. Its segments may overlap,
/// since a former leader may ship the same committed entries as its successor.
struct BackupSeries: Sendable {
    /// Snapshots that the segments connect without a gap.
    struct Chain: Sendable {
        /// Never empty.
        var bases: [BaseName]
        var lastIndex: UInt64
    }

    static let labelKinds = [TimelineLabel.kind, WriterLabel.kind, RevertRecord.NewerBackup.noteKind]

    let schedule: SnapshotName
    /// These three lists leave out damaged files.
    private(set) var segments: [SegmentName] = []
    private(set) var bases: [BaseName] = []
    private(set) var keyrings: [KeyringName] = []
    /// The files that do not have the size that their names state.
    private(set) var damagedFiles: [String] = []
    private(set) var damagedSegments: [SegmentName] = []
    private(set) var storedJumps: [ClockJump] = []
    /// The newest label.
    private(set) var label = TimelineLabel.original
    /// The newest one, other than ``WriterLabel/mixed``.
    private(set) var writerLabel: WriterLabel?
    /// From this entry on, the segments are of two histories.
    private(set) var mixedIndex = UInt64.max
    private(set) var revertNote: RevertRecord.NewerBackup?
    /// Of a time that the leader's clock showed twice, selects the occurrence in the ``Period`` of this log index.
    var preferredIndex: UInt64?

    /// - Parameter files: Those of other schedules or kinds are ignored.
    init(_ schedule: SnapshotName, files: [ChangeFile]) {
        self.schedule = schedule
        for file in files.sorted(by: { $0.name < $1.name }) where file.name.hasPrefix(schedule.prefix) { add(file) }
    }

    init(_ schedule: SnapshotName, names: [String]) { self.init(schedule, files: names.map { ChangeFile(name: $0) }) }

    /// Lists a whole series.
    init(_ schedule: SnapshotName, in reader: any BackupReader) async throws {
        let files = try await reader.listChangeFiles(schedule.prefix, after: "")
        self = try await runBlocking { BackupSeries(schedule, files: files) }
    }

    /// Lists a series' bases, keyrings and newer segments. There may be hundreds of thousands of older ones.
    ///
    /// - Parameter startIndex: Given the bases, returns the log index before which no segment is needed.
    init(_ schedule: SnapshotName, in reader: any BackupReader, segmentsFrom startIndex: ([BaseName]) -> UInt64)
        async throws
    {
        var files: [ChangeFile] = []
        for kind in [BaseName.kind, KeyringName.kind] {
            files += try await reader.listChangeFiles(schedule.changeFilePrefix(kind), after: "")
        }
        let start = schedule.changeFilePrefix(
            SegmentName.kind, index: startIndex(BackupSeries(schedule, files: files).bases))
        files += try await reader.listChangeFiles(schedule.changeFilePrefix(SegmentName.kind), after: start)
        self.init(schedule, files: files)
    }

    /// Lists only the files that say which cluster has written a series.
    init(labelsOf schedule: SnapshotName, in reader: any BackupReader) async throws {
        var files: [ChangeFile] = []
        for kind in Self.labelKinds {
            files += try await reader.listChangeFiles(schedule.changeFilePrefix(kind), after: "")
        }
        self.init(schedule, files: files)
    }

    private mutating func add(_ file: ChangeFile) {
        guard let (stem, size) = ChangeFile.split(file.name) else { return }
        let parts = stem.dropFirst(schedule.prefix.count).split(separator: "-")
        let fields = Array(parts.dropFirst())
        let isDamaged = file.isDamaged
        if isDamaged { damagedFiles.append(file.name) }
        switch parts.first.map(String.init) {
        case SegmentName.kind:
            guard let segment = SegmentName(fields: fields, byteCount: size) else { return }
            if isDamaged { damagedSegments.append(segment) } else { segments.append(segment) }
        case BaseName.kind: if !isDamaged, let base = BaseName(fields: fields, byteCount: size) { bases.append(base) }
        case KeyringName.kind:
            if !isDamaged, let keyring = KeyringName(fields: fields, byteCount: size) { keyrings.append(keyring) }
        case ClockJump.kind: if let jump = ClockJump(fields: fields) { storedJumps.append(jump) }
        case TimelineLabel.kind: label = TimelineLabel(fields: fields) ?? label
        case WriterLabel.kind:
            guard fields.count == 2, let index = UInt64(fields[0]), let state = WriterLabel(rawValue: String(fields[1]))
            else { return }
            if state == .mixed { mixedIndex = min(mixedIndex, index) } else { writerLabel = state }
        case RevertRecord.NewerBackup.noteKind: revertNote = RevertRecord.NewerBackup(fields: fields)
        default: break
        }
    }

    /// The name that commands show.
    var name: String { schedule.seriesName }

    /// The last log entry in any file; nil if no changes were shipped.
    var lastIndex: UInt64? { [segments.last?.lastIndex, bases.last?.index].compactMap(\.self).max() }

    // MARK: Snapshots

    func base(of snapshot: String) -> BaseName? { bases.last { schedule.fileName(at: $0.savedAt) == snapshot } }

    private var basesBySnapshot: [String: BaseName] {
        Dictionary(bases.map { (schedule.fileName(at: $0.savedAt), $0) }) { $1 }
    }

    /// Returns the listed snapshots that do not have the size that their bases state.
    func damagedSnapshots(in listing: [(name: String, byteCount: Int)]) -> [String] {
        let bases = basesBySnapshot
        return listing.filter { bases[$0.name]?.snapshotByteCount ?? $0.byteCount != $0.byteCount }.map(\.name)
    }

    /// Reorders this series' snapshots by their log positions, since a wrong clock may have named one.
    ///
    /// - Parameter snapshots: Newest first. Those without a base keep their places.
    func sortByLog(_ snapshots: inout [String]) {
        let indexes = basesBySnapshot.mapValues(\.index)
        let places = snapshots.indices.filter { indexes[snapshots[$0]] != nil }
        let sorted = places.map { snapshots[$0] }.sorted { indexes[$0] ?? 0 > indexes[$1] ?? 0 }
        for (place, name) in zip(places, sorted) { snapshots[place] = name }
    }

    // MARK: Segments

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

    /// Returns the connected parts of the series, oldest first.
    ///
    /// - Parameter snapshots: The names of the intact snapshots in the store.
    func chains(snapshots: Set<String>) -> [Chain] {
        var chains: [Chain] = []
        for base in bases where base.index < mixedIndex && snapshots.contains(schedule.fileName(at: base.savedAt)) {
            if let last = chains.indices.last, base.index <= chains[last].lastIndex {
                chains[last].bases.append(base)
            } else {
                let lastSegment = chain(after: base.index).last { $0.lastIndex < mixedIndex }
                chains.append(Chain(bases: [base], lastIndex: lastSegment?.lastIndex ?? base.index))
            }
        }
        return chains
    }

    /// Returns the chain's snapshots after which the changes use a key term that no stored keyring has.
    ///
    /// The newest snapshot is never among them, since a key rotation ends with a snapshot.
    func basesWithLostKeyring(in chain: Chain) -> [BaseName] {
        zip(chain.bases, chain.bases.dropFirst()).filter { base, next in
            stride(from: next.keys.terms.upperBound, to: base.keys.terms.upperBound, by: -1).contains { term in
                !keyrings.contains { $0.keys.terms.contains(term) }
            }
        }.map(\.0)
    }

    /// Returns the files that no restore needs any more, oldest first: those before the oldest verified snapshot.
    ///
    /// - Parameter isShipping: If false, and no snapshot from the time of shipping is left, all files are obsolete.
    func obsoleteFiles(snapshots: Set<String>, isShipping: Bool) -> [String] {
        let isKept = { (base: BaseName) in snapshots.contains(schedule.fileName(at: base.savedAt)) }
        guard let oldestIndex = bases.first(where: isKept)?.index ?? (isShipping ? nil : .max) else { return [] }
        let keyringsBefore = keyrings.filter { $0.index < oldestIndex }
        var names = bases.filter { !isKept($0) }.map { $0.text(in: schedule) }
        names += segments.filter { $0.lastIndex < oldestIndex }.map { $0.text(in: schedule) }
        // The last keyring from before that snapshot was still in use at its time.
        names += keyringsBefore.dropLast(oldestIndex == .max ? 0 : 1).map { $0.text(in: schedule) }
        return names + storedJumps.filter { $0.index < oldestIndex }.map { $0.text(in: schedule) }
    }
}
