internal import CommandLine
internal import State

/// Lists a store's snapshots and changes, and chooses the snapshot that a restore starts from.
struct BackupCatalog: Sendable {
    /// A time span that `snapshot list` shows.
    struct RestorableRange: Codable, Equatable, Sendable {
        /// The name of the range's ``BackupSeries``. The member keeps its released name.
        let timeline: String
        let from: String
        let to: String
        /// The members of the ``TimelineLabel``; nil for an original.
        var role: String?
        var id: String?
        var parent: String?
        var forkIndex: UInt64?
    }

    let reader: any BackupReader
    /// Newest first: by the log within a series, and otherwise by name.
    let snapshots: [String]
    /// The snapshots that have the size with which they were saved, as far as that is known.
    let intactSnapshots: Set<String>
    /// What `snapshot list` shows, by the dates in the names.
    let listedSnapshots: [ListSnapshots.Snapshot]
    /// One for each schedule that has a snapshot or changes, by their start.
    private(set) var allSeries: [BackupSeries]

    /// - Parameter cluster: A cluster ID, or nil to include all clusters.
    init(_ reader: any BackupReader, cluster: String?) async throws {
        try await self.init(reader, prefix: SnapshotName.commonPrefix(cluster: cluster))
    }

    init(_ reader: any BackupReader, prefix: String) async throws {
        self.init(
            reader, listing: try await reader.list(prefix), files: try await reader.listChangeFiles(prefix, after: ""))
    }

    /// Lists only what the choice of the newest snapshot depends on.
    init(snapshotsIn reader: any BackupReader, cluster: String?) async throws {
        let listing = try await reader.list(SnapshotName.commonPrefix(cluster: cluster))
        let schedules = Set(listing.compactMap { SnapshotName(of: $0.name) })
        var files: [ChangeFile] = []
        do {
            for prefix in schedules.flatMap({ ([BaseName.kind] + BackupSeries.labelKinds).map($0.changeFilePrefix) }) {
                files += try await reader.listChangeFiles(prefix, after: "")
            }
        } catch  where schedules.count == 1 {
            // With no series to choose, a snapshot does not need the folder of changes.
        }
        self.init(reader, listing: listing, files: files)
    }

    /// Takes names that state no sizes.
    init(_ reader: any BackupReader, snapshots: [String], changeFiles: [String]) {
        self.init(reader, listing: snapshots.map { ($0, 0) }, files: changeFiles.map { ChangeFile(name: $0) })
    }

    init(_ reader: any BackupReader, listing: [(name: String, byteCount: Int)], files: [ChangeFile]) {
        self.reader = reader
        var listed = ListSnapshots.snapshots(in: listing)
        var snapshots = listed.map(\.file)
        let filesBySchedule = Dictionary(grouping: files) { SnapshotName(of: $0.name) }
        let allSeries = Set(snapshots.map(SnapshotName.init)).union(filesBySchedule.keys).compactMap(\.self)
            .sorted { ($0.start, $0.prefix) < ($1.start, $1.prefix) }
            .map { BackupSeries($0, files: filesBySchedule[$0] ?? []) }
            .filter { $0.lastIndex != nil || snapshots.contains(where: $0.schedule.isInSchedule) }
        for series in allSeries { series.sortByLog(&snapshots) }
        self.snapshots = snapshots
        self.allSeries = allSeries
        intactSnapshots = Set(snapshots).subtracting(allSeries.flatMap { $0.damagedSnapshots(in: listing) })
        for place in listed.indices where !intactSnapshots.contains(listed[place].file) { listed[place].damaged = true }
        listedSnapshots = listed
    }

    /// Oldest first.
    var restorableRanges: [RestorableRange] {
        ranges.map { schedule, range in
            let series = series(of: schedule)
            let label = series.label == .original ? nil : series.label
            return RestorableRange(
                timeline: series.name, from: range.start.rfc3339, to: range.end.rfc3339, role: label?.role.labelText,
                id: label?.id.description, parent: label?.parent?.timeline.description, forkIndex: label?.parent?.index)
        }
    }

    var ranges: [(schedule: SnapshotName, range: BackupSeries.Range)] {
        allSeries.flatMap { series in series.ranges(snapshots: intactSnapshots).map { (series.schedule, $0) } }
    }

    /// Sets ``BackupSeries/preferredIndex``.
    mutating func preferPeriod(of index: UInt64?, in schedule: SnapshotName) {
        if let place = allSeries.firstIndex(where: { $0.schedule == schedule }) {
            allSeries[place].preferredIndex = index
        }
    }

    func series(of schedule: SnapshotName) -> BackupSeries {
        allSeries.first { $0.schedule == schedule } ?? BackupSeries(schedule, names: [])
    }

    /// Returns the name of the snapshot from which `point` is reached soonest.
    ///
    /// The time in a snapshot's name selects that snapshot if no range leads there. That time is rounded down, so it
    /// lies just before the range that starts with the snapshot.
    ///
    /// - Parameter requiredSnapshot: The snapshot that the operator has named, if any.
    /// - Parameter chosenSchedule: The series to use, if the caller has chosen one.
    func snapshot(
        for point: RestorePoint, named requiredSnapshot: String? = nil, in chosenSchedule: SnapshotName? = nil
    ) throws(CommandFailure) -> String {
        let chosenSchedule = chosenSchedule ?? requiredSnapshot.flatMap(SnapshotName.init)
        guard let newest = snapshots.first else {
            throw CommandFailure("'\(reader.address)' has no scheduled snapshot; check the address")
        }
        if chosenSchedule == nil, Set(snapshots.map { SnapshotName(of: $0)?.cluster }).count > 1 { throw ambiguity() }
        guard case .time(let time) = point else {
            if let requiredSnapshot { return requiredSnapshot }
            guard let schedule = chosenSchedule ?? latestSeries?.schedule else { throw ambiguity() }
            // From a snapshot before a damaged one, the changes lead to the same state.
            let names = snapshots.filter(schedule.isInSchedule)
            return names.first(where: intactSnapshots.contains) ?? names.first ?? newest
        }
        let ranges = ranges.filter { chosenSchedule == nil || $0.schedule == chosenSchedule }
        let matches = ranges.filter {
            $0.range.start <= time && time <= $0.range.end
                && $0.range.period == series(of: $0.schedule).period(at: time)
        }
        let savedThen = snapshots.filter {
            SnapshotName.savedAt($0) == time && chosenSchedule?.isInSchedule($0) != false
        }
        if let requiredSnapshot, savedThen.contains(requiredSnapshot) { return requiredSnapshot }
        if requiredSnapshot == nil, matches.isEmpty, let name = savedThen.first {
            guard savedThen.count == 1 else { throw ambiguity() }
            return name
        }
        guard let (schedule, range) = matches.last else { throw outOfRange(time, ranges) }
        guard matches.allSatisfy({ $0.schedule == schedule }),
            chosenSchedule != nil || !needsChoice(series(of: schedule), at: time)
        else { throw ambiguity() }
        let candidates = range.bases.filter { range.period.firstTime(from: $0) <= time }.map {
            schedule.fileName(at: $0.savedAt)
        }
        guard let name = candidates.last(where: { requiredSnapshot == nil || $0 == requiredSnapshot }) else {
            throw CommandFailure(
                "\(time.rfc3339) cannot be reached from '\(requiredSnapshot ?? newest)'; name "
                    + "'\(reader.address(of: candidates.last ?? ""))' instead")
        }
        return name
    }

    /// Returns the start of a range for a time outside the backup that lies less than a second before it, as the time
    /// in a snapshot's name does. Returns any other time unchanged.
    func roundedUpToRange(_ time: Timestamp) -> Timestamp {
        guard let start = ranges.map(\.range).filter({ time <= $0.end }).map(\.start).min() else { return time }
        return time < start && start < time.adding(milliseconds: 1_000) ? start : time
    }

    /// Checks that the changes of `schedule` lead on from `time`, as an undo needs.
    ///
    /// An earlier series cannot serve an undo: the backup does not record which of its changes the cluster kept.
    func requireHistory(since time: Timestamp, in schedule: SnapshotName) throws(CommandFailure) {
        let ranges = ranges
        let ownRanges = ranges.filter { $0.schedule == schedule }
        if ownRanges.contains(where: { $0.range.start <= time && time <= $0.range.end }) { return }
        guard let start = ownRanges.first?.range.start, time < start,
            let earlier = ranges.last(where: { $0.schedule.start < schedule.start && $0.range.start <= time })
        else { throw outOfRange(time, ownRanges) }
        throw CommandFailure(
            "\(time.rfc3339) is before the backup series that a restore, a recovery or a new schedule started, "
                + "and an undo cannot cross backup series; give --since \(start.rfc3339), or restore single items with "
                + "'conclave operator snapshot restore-secret NAME --at \(min(time, earlier.range.end).rfc3339)'")
    }

    private func outOfRange(_ time: Timestamp, _ ranges: [(schedule: SnapshotName, range: BackupSeries.Range)])
        -> CommandFailure
    {
        guard let end = ranges.map(\.range.end).max() else {
            return CommandFailure(
                "'\(reader.address)' has snapshots but no shipped changes; name a snapshot, without a time")
        }
        let spans = ranges.map { "from \($0.range.start.rfc3339) to \($0.range.end.rfc3339)" }
        var remedy = "give a time in there" + (time > end ? ", or 'latest'" : "")
        if ranges.contains(where: { $0.range.start <= time && time <= $0.range.end }) {
            remedy = "the leader's clock jumped over that time, so give another, or 'latest'"
        }
        if let before = ranges.last(where: { $0.range.end < time }),
            let after = ranges.first(where: { $0.range.start > time }), before.schedule != after.schedule,
            before.schedule.cluster == after.schedule.cluster
        {
            remedy =
                "it lies between two backup series, since a restore, a recovery or a new schedule starts a new one; "
                + "for the last state before it, give --at \(before.range.end.rfc3339)"
        }
        return CommandFailure(
            "\(time.rfc3339) is outside the backup, which reaches \(spans.joined(separator: ", and ")); \(remedy)")
    }
}
