internal import Keyring
internal import State

/// Looks for foreign files in the cluster's current series, and in later ones. It remembers what it has read, so a
/// round that finds nothing new costs two listings.
struct DivergenceSearch: Sendable {
    /// How long a round fails for a file that may become readable. After that the backup goes on, and later rounds try
    /// the file again.
    private static let retryTimeout = Duration.seconds(8)
    private static let overlappingSegmentsMax = 16

    let schedule: SnapshotName
    /// The newest snapshot that the state knew when this search began. Later ones may be foreign.
    let recordedSnapshot: String?
    /// Whether the last round has listed that snapshot, which an unmounted directory lacks.
    private(set) var hasSeenRecordedSnapshot = false
    /// The series' oldest snapshot in the last round's listing.
    private(set) var oldestSnapshot: String?
    /// The series' last index in the last two rounds that found nothing. A listing starts at the older one.
    private var lastIndexes: [UInt64] = []
    /// For the segments that were read and are not foreign: whether they are known to be this cluster's.
    private(set) var readSegments: [String: Bool] = [:]
    private var readSnapshots: Set<String> = []
    /// Why the last round could not read a snapshot that may be foreign.
    private(set) var snapshotFailure: StoreAccessFailure?
    private var unreadSegments: [SegmentName] = []
    private var failingSince: ContinuousClock.Instant?
    private var inspector: FileInspector?
    private var successors = SuccessorSearch()

    /// What one round works with.
    struct Round {
        let snapshots: SharedSnapshots
        let reader: any BackupReader
        let backups: BackupRecord
        let state: StateHandle
        /// The log's end when this leadership began, if it has stored nothing since.
        let startIndex: UInt64?
        /// The last foreign writer that was noticed.
        let knownWriter: ForeignWriter?
    }

    init(in schedule: SnapshotName, recordedSnapshot: String?) {
        self.schedule = schedule
        self.recordedSnapshot = recordedSnapshot
    }

    /// - Parameter listed: The series, if the caller has just listed it. Its last segment is then read again.
    mutating func run(_ round: Round, listed: BackupSeries?) async throws -> Divergence? {
        inspector = nil
        snapshotFailure = nil
        let names = try await round.reader.list(SnapshotName.commonPrefix(cluster: schedule.cluster)).map(\.name)
            .filter { SnapshotName.time(in: $0) != nil }.sorted()
        oldestSnapshot = names.first(where: schedule.isInSchedule)
        let hadSeen = exchange(&hasSeenRecordedSnapshot, with: recordedSnapshot.map(names.contains) ?? true)
        // The store may have other content now, as after a mount.
        if round.snapshots.newestSnapshotName(round.backups).map(names.contains) != true
            || hasSeenRecordedSnapshot != hadSeen
        {
            lastIndexes = []
        }
        let series = if let listed { listed } else { try await listNewSegments(round) }
        // Asked after the listings, so that it covers all that this node has stored in them.
        let ownFiles = round.snapshots.recentOwnFiles
        readSnapshots = readSnapshots.union(ownFiles).intersection(names)
        var divergence = try await searchSegments(of: series, rereadsLast: listed != nil, round)
        if divergence?.overlap.foreignIndex == nil {
            divergence = try await searchSnapshots(names, round) ?? divergence
        }
        if let divergence { return divergence }
        lastIndexes = lastIndexes.suffix(1) + [series.segments.last?.lastIndex ?? lastIndexes.last ?? 0]
        if let divergence = try await searchLaterSeries(names, after: series, round) { return divergence }
        return try await successors.run(after: schedule, among: names, round).map {
            Divergence(schedule: $0, overlap: LogOverlap(), writtenAt: $0.start, sharedUntil: schedule.start)
        }
    }

    /// Returns the segments that would show another writer: the last one, and those that repeat a log index.
    static func suspects(among segments: [SegmentName]) -> [SegmentName] {
        let overlapping = segments.indices.filter { place in
            place == segments.count - 1 || segments[place + 1].firstIndex <= segments[place].lastIndex
                || place > 0 && segments[place].firstIndex <= segments[place - 1].lastIndex
        }
        return overlapping.suffix(overlappingSegmentsMax).map { segments[$0] }
    }

    private func listNewSegments(_ round: Round) async throws -> BackupSeries {
        do {
            guard let index = lastIndexes.first else {
                return try await BackupSeries(schedule, in: round.reader) { $0.dropLast().last?.index ?? 0 }
            }
            let files = try await round.reader.listChangeFiles(
                schedule.changeFilePrefix(SegmentName.kind),
                after: schedule.changeFilePrefix(SegmentName.kind, index: index))
            return BackupSeries(schedule, files: files)
        } catch  where round.backups.schedule?.isContinuous == false {
            // Snapshots alone do not need the folder of changes.
            return BackupSeries(schedule, files: [])
        }
    }

    /// Catches up only once a file must be read, since a node with a full disk cannot, and must still prune.
    private mutating func makeInspector(_ round: Round) async throws -> FileInspector {
        if let inspector { return inspector }
        try await round.state.catchUpUnlessStalled()
        let made = FileInspector(
            history: round.snapshots.history, reader: round.reader,
            lastIndex: try round.snapshots.store.committedIndex(), storedIndexMax: round.startIndex ?? .max)
        inspector = made
        return made
    }

    private mutating func searchSegments(of series: BackupSeries, rereadsLast: Bool, _ round: Round) async throws
        -> Divergence?
    {
        let ownFiles = round.snapshots.recentOwnFiles
        var suspects = Self.suspects(among: series.segments)
        suspects = unreadSegments.filter { !suspects.contains($0) } + suspects
        var verdicts: [String: Bool] = [:]
        var unread: [SegmentName] = []
        var foreign: [(overlap: LogOverlap, segment: SegmentName)] = []
        for segment in suspects {
            let name = segment.text(in: schedule)
            if !rereadsLast || segment != suspects.last, let isOwn = ownFiles.contains(name) ? true : readSegments[name]
            {
                verdicts[name] = isOwn
                continue
            }
            let inspector = try await makeInspector(round)
            do {
                let overlap = try await inspector.overlap(of: segment, in: schedule)
                if let overlap, overlap.foreignIndex != nil {
                    foreign.append((overlap, segment))
                } else {
                    verdicts[name] = overlap?.isOwn == true
                }
            } catch let failure as StoreAccessFailure {
                let since = failingSince ?? .now
                failingSince = since
                if failure.isRetryable, .now < since + Self.retryTimeout { throw failure }
                unread.append(segment)
            }
        }
        (readSegments, unreadSegments) = (verdicts, unread)
        if unread.isEmpty { failingSince = nil }
        let lastOwnIndex = suspects.last { verdicts[$0.text(in: schedule)] == true }?.lastIndex ?? 0
        let namedIndex = series.segments.last?.lastIndex ?? 0
        let storedIndexMax = max(lastOwnIndex, round.startIndex ?? .max)
        let isNameAhead = {
            try namedIndex > storedIndexMax || series.lastIndex ?? 0 > round.snapshots.store.committedIndex()
        }
        guard try !foreign.isEmpty || isNameAhead() else { return nil }
        // Asks again after the read barrier.
        let inspector = try await makeInspector(round)
        guard try !foreign.isEmpty || isNameAhead() else { return nil }
        return try await locateFork(from: foreign, lastOwnIndex: lastOwnIndex, by: inspector)
    }

    private func locateFork(
        from foreign: [(overlap: LogOverlap, segment: SegmentName)], lastOwnIndex: UInt64, by inspector: FileInspector
    ) async throws -> Divergence {
        let series = try await BackupSeries(schedule, in: inspector.reader)
        var fork: (overlap: LogOverlap, segment: SegmentName?) = (LogOverlap(), nil)
        do { fork = try await inspector.fork(in: series) } catch let failure as StoreAccessFailure {
            // A lasting failure must not stop the backup.
            if failure.isRetryable { throw failure }
        }
        // The bisection misses a foreign segment that lies between this cluster's own.
        for (overlap, segment) in foreign where overlap.foreignIndex ?? .max < fork.overlap.foreignIndex ?? .max {
            fork = (overlap, segment)
        }
        return Divergence(
            schedule: schedule, overlap: fork.overlap, writtenAt: fork.segment?.time ?? schedule.start,
            sharedUntil: fork.overlap.sharedIndex.flatMap(series.lastTime)
                ?? recordedSnapshot.flatMap(SnapshotName.savedAt) ?? schedule.start,
            isConcurrent: lastOwnIndex >= fork.overlap.foreignIndex ?? .max)
    }

    private mutating func searchSnapshots(_ names: [String], _ round: Round) async throws -> Divergence? {
        let unknown = names.filter {
            schedule.isInSchedule($0) && $0 > recordedSnapshot ?? "" && !readSnapshots.contains($0)
        }
        // The oldest one shows the fork best, but may be one that a former leader did not record.
        for name in unknown.prefix(2) + unknown.dropFirst(2).suffix(1) {
            if let divergence = try await inspect(snapshot: name, of: schedule, round) { return divergence }
        }
        return nil
    }

    /// Finds a series that a cluster on this one's timeline has started later: the lost history of a reverted cluster,
    /// or a clone.
    private mutating func searchLaterSeries(_ names: [String], after own: BackupSeries, _ round: Round) async throws
        -> Divergence?
    {
        let store = round.snapshots.store
        let knownStart = max(schedule.start, round.knownWriter?.seriesStart ?? schedule.start)
        let timeline = try store.timeline()
        let id = try store.backups.predatesRevert(round.backups) ? timeline.parent?.timeline : timeline.id
        for later in Set(names.compactMap(SnapshotName.init)).sorted(by: { $0.start > $1.start })
        where later.start > knownStart {
            guard let name = names.first(where: later.isInSchedule), !readSnapshots.contains(name) else { continue }
            let labelled = try await BackupSeries(labelsOf: later, in: round.reader)
            guard labelled.label.id == id, labelled.revertNote == nil else {
                readSnapshots.insert(name)
                continue
            }
            guard var divergence = try await inspect(snapshot: name, of: later, round) else { continue }
            let ownEnd = max(own.segments.last?.time ?? schedule.start, divergence.sharedUntil)
            let wasNoticed = try await BackupSeries(labelsOf: schedule, in: round.reader).writerLabel == .contested
            divergence.isConcurrent =
                wasNoticed || ownEnd > later.start.adding(milliseconds: BackupCatalog.handoverMilliseconds)
            return divergence
        }
        return nil
    }

    private mutating func inspect(snapshot name: String, of series: SnapshotName, _ round: Round) async throws
        -> Divergence?
    {
        var overlap = LogOverlap()
        var isForeign: Bool
        do {
            overlap = try await makeInspector(round).overlap(ofSnapshot: name) ?? overlap
            isForeign = overlap.foreignIndex != nil
        } catch let cause as StoreAccessFailure {
            let failure = StoreAccessFailure(
                description:
                    "a snapshot that may be newer than this cluster cannot be read: \(cause); make it readable, "
                    + "or move it away")
            snapshotFailure = failure
            // Without segments it is the only evidence, and the next snapshot would hide it.
            if series == schedule, round.backups.schedule?.isContinuous == false { throw failure }
            return nil
        } catch SnapshotError.unknownKey {
            // Another history may have rotated the keys. That proves no revert, but its snapshots must not be pruned.
            isForeign = series == schedule
        }
        guard isForeign else {
            readSnapshots.insert(name)
            return nil
        }
        return Divergence(
            schedule: series, overlap: overlap, writtenAt: SnapshotName.savedAt(name) ?? series.start,
            sharedUntil: recordedSnapshot.flatMap(SnapshotName.savedAt) ?? schedule.start)
    }
}
