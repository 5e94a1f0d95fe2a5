internal import CommandLine
internal import State

/// Lists a store's snapshots and changes, and chooses the snapshot that a restore starts from.
struct BackupCatalog: Sendable {
    /// A time span that `snapshot list` shows.
    struct RestorableRange: Codable, Equatable, Sendable {
        /// The name prefix of the range's files.
        let timeline: String
        let from: String
        let to: String
    }

    /// A schedule's last segment may be cut this long after the next schedule has started, in milliseconds.
    private static let handoverMilliseconds: Int64 = 10_000

    let reader: any BackupReader
    /// Newest first.
    let snapshots: [String]
    let timelines: [Timeline]

    /// - Parameter cluster: A cluster ID, or nil to include all clusters.
    init(_ reader: any BackupReader, cluster: String?) async throws {
        let snapshots = try await ListSnapshots.allSnapshots(in: reader, of: cluster).map(\.file)
        let names = try await reader.listChangeFiles(SnapshotName.commonPrefix(cluster: cluster), after: "")
        self.init(reader, snapshots: snapshots, changeFiles: names)
    }

    init(_ reader: any BackupReader, snapshots: [String], changeFiles: [String]) {
        self.reader = reader
        self.snapshots = snapshots
        timelines = Dictionary(grouping: changeFiles) { SnapshotName(of: $0) }
            .compactMap { schedule, names in schedule.map { Timeline($0, names: names) } }
            .sorted { ($0.schedule.start, $0.schedule.prefix) < ($1.schedule.start, $1.schedule.prefix) }
    }

    /// Oldest first.
    var restorableRanges: [RestorableRange] {
        ranges.map {
            RestorableRange(
                timeline: String($0.schedule.prefix.dropLast()), from: $0.range.start.rfc3339, to: $0.range.end.rfc3339)
        }
    }

    var ranges: [(schedule: SnapshotName, range: Timeline.Range)] {
        let snapshots = Set(snapshots)
        return timelines.flatMap { timeline in timeline.ranges(snapshots: snapshots).map { (timeline.schedule, $0) } }
    }

    func timeline(of schedule: SnapshotName) -> Timeline {
        timelines.first { $0.schedule == schedule } ?? Timeline(schedule, names: [])
    }

    /// Returns the name of the snapshot from which `point` is reached soonest.
    ///
    /// The time in a snapshot's name selects that snapshot if no range leads there. That time is rounded down, so it
    /// lies just before the range that starts with the snapshot.
    ///
    /// - Parameter requiredSnapshot: The snapshot that the operator has named, if any.
    func snapshot(for point: RestorePoint, named requiredSnapshot: String? = nil) throws(CommandFailure) -> String {
        guard let newest = snapshots.first else {
            throw CommandFailure(description: "'\(reader.address)' has no scheduled snapshot; check the address")
        }
        if requiredSnapshot == nil, Set(snapshots.map { SnapshotName(of: $0)?.cluster }).count > 1 { throw ambiguity }
        guard case .time(let time) = point else {
            guard requiredSnapshot != nil || isLatestHistory(newest) else { throw ambiguity }
            return requiredSnapshot ?? newest
        }
        let ranges = ranges.filter {
            requiredSnapshot == nil || $0.schedule == requiredSnapshot.flatMap(SnapshotName.init)
        }
        let matches = ranges.filter { $0.range.start <= time && time <= $0.range.end }
        let savedThen = snapshots.filter { SnapshotName.savedAt($0) == time }
        if let requiredSnapshot, savedThen.contains(requiredSnapshot) { return requiredSnapshot }
        if requiredSnapshot == nil, matches.isEmpty, let name = savedThen.first {
            guard savedThen.count == 1 else { throw ambiguity }
            return name
        }
        guard let (schedule, range) = matches.last else { throw outOfRange(time, ranges) }
        guard matches.allSatisfy({ $0.schedule == schedule }) else { throw ambiguity }
        let candidates = range.bases.filter { $0.time <= time }.map { schedule.fileName(at: $0.savedAt) }
        guard let name = candidates.last(where: { requiredSnapshot == nil || $0 == requiredSnapshot }) else {
            throw CommandFailure(
                description:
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
    /// An earlier timeline cannot serve an undo: the backup does not record which of its changes the cluster kept.
    func requireHistory(since time: Timestamp, in schedule: SnapshotName) throws(CommandFailure) {
        let ranges = ranges
        let ownRanges = ranges.filter { $0.schedule == schedule }
        if ownRanges.contains(where: { $0.range.start <= time && time <= $0.range.end }) { return }
        guard let start = ownRanges.first?.range.start, time < start,
            let earlier = ranges.last(where: { $0.schedule.start < schedule.start && $0.range.start <= time })
        else { throw outOfRange(time, ownRanges) }
        throw CommandFailure(
            description: "\(time.rfc3339) is before the timeline that a restore, a recovery or a new schedule started, "
                + "and an undo cannot cross timelines; give --since \(start.rfc3339), or restore single items with "
                + "'conclave operator snapshot restore-secret NAME --at \(min(time, earlier.range.end).rfc3339)'")
    }

    /// False if another timeline may have newer changes: that of the original beside a restored copy, or one that has
    /// no snapshot yet.
    private func isLatestHistory(_ newest: String) -> Bool {
        guard let schedule = SnapshotName(of: newest), let savedAt = SnapshotName.savedAt(newest),
            SnapshotName.isSuccessor(newest, of: snapshots)
        else { return false }
        let end = timeline(of: schedule).segments.map(\.time).reduce(savedAt, max)
        return timelines.allSatisfy { other in
            guard other.schedule != schedule, other.schedule.cluster == schedule.cluster,
                let otherEnd = other.segments.last?.time
            else { return true }
            return other.schedule.start < schedule.start
                ? otherEnd <= schedule.start.adding(milliseconds: Self.handoverMilliseconds) : otherEnd <= end
        }
    }

    private var ambiguity: CommandFailure {
        CommandFailure(
            description: "'\(reader.address)' has backups of several clusters, or of a cluster and its restored copy; "
                + "name the snapshot to start from, which 'conclave operator snapshot list' shows for this address")
    }

    private func outOfRange(_ time: Timestamp, _ ranges: [(schedule: SnapshotName, range: Timeline.Range)])
        -> CommandFailure
    {
        guard let end = ranges.map(\.range.end).max() else {
            return CommandFailure(
                description: "'\(reader.address)' has snapshots but no shipped changes; name a snapshot, without a time"
            )
        }
        let spans = ranges.map { "from \($0.range.start.rfc3339) to \($0.range.end.rfc3339)" }
        var remedy = "give a time in there" + (time > end ? ", or 'latest'" : "")
        if let before = ranges.last(where: { $0.range.end < time }),
            let after = ranges.first(where: { $0.range.start > time }), before.schedule != after.schedule,
            before.schedule.cluster == after.schedule.cluster
        {
            remedy =
                "it lies between two timelines, since a restore, a recovery or a new schedule starts a new one; "
                + "for the last state before it, give --at \(before.range.end.rfc3339)"
        }
        return CommandFailure(
            description:
                "\(time.rfc3339) is outside the backup, which reaches \(spans.joined(separator: ", and ")); \(remedy)")
    }
}
