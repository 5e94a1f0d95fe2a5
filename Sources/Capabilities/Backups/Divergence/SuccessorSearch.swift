internal import State

/// Looks for a later series of a cluster that takes itself for this one's successor: a practice copy that was resumed by
/// mistake, or a true successor of which this cluster has not heard. Labels are not authenticated, so they cause only
/// a finding.
struct SuccessorSearch: Sendable {
    /// Each costs a listing in every round, and old rehearsals leave theirs behind.
    private static let seriesCountMax = 8

    /// The newest files of a series whose finding the operator has dismissed.
    private struct DismissedEnd: Equatable {
        let writer: ForeignWriter
        let snapshot: String?
        let segment: SegmentName?
    }

    /// As of the last round.
    private var dismissedEnd: DismissedEnd?

    /// Returns a successor's series that has not been reported, or that has grown since the operator dismissed it.
    ///
    /// - Parameter snapshots: The names of all the cluster's snapshots, sorted.
    mutating func run(after own: SnapshotName, among snapshots: [String], _ round: DivergenceSearch.Round) async throws
        -> SnapshotName?
    {
        let store = round.snapshots.store
        guard try store.permissions().ship.isAllowed else { return nil }
        let timeline = try store.timeline()
        let knownStart = round.knownWriter?.seriesStart ?? own.start
        let later = Set(snapshots.compactMap(SnapshotName.init)).filter {
            $0.start > own.start && $0.start >= knownStart
        }
        for series in later.sorted(by: { $0.start > $1.start }).prefix(Self.seriesCountMax) {
            let files = try await round.reader.listChangeFiles(series.changeFilePrefix(TimelineLabel.kind), after: "")
            let label = BackupSeries(series, files: files).label
            guard label.role == .successor, label.id != timeline.id, !timeline.descends(from: label.id) else {
                continue
            }
            if series.start > knownStart { return series }
            guard let writer = round.knownWriter, writer.isDismissed else { return nil }
            let tail = try await BackupSeries(series, in: round.reader) { $0.last?.index ?? 0 }
            let end = DismissedEnd(
                writer: writer, snapshot: snapshots.last(where: series.isInSchedule), segment: tail.segments.last)
            let previous = exchange(&dismissedEnd, with: end)
            return previous?.writer == writer && previous != end ? series : nil
        }
        return nil
    }
}
