internal import CommandLine
internal import State

/// Chooses among the series in a store, or leaves that to the operator. Labels decide first, and dates only between
/// series that the labels allow.
extension BackupCatalog {
    /// A schedule's last segment may be cut this long after the next schedule has started, in milliseconds.
    static let handoverMilliseconds: Int64 = 10_000

    /// The series with the cluster's latest state; nil if the operator must choose.
    var latestSeries: BackupSeries? {
        let clusters = Set(snapshots.map { SnapshotName(of: $0)?.cluster })
        guard clusters.count == 1 else { return nil }
        let all = allSeries.filter {
            clusters.contains($0.schedule.cluster) && !isContinuedWhole($0) && !lacksFirstSnapshot($0)
        }
        let copies = all.filter(isCopy)
        if copies.count == all.count { return latestByDate(of: copies) }
        guard let latest = latest(of: all.filter { !isCopy($0) && $0.label.role != .superseded }),
            latest.writerLabel == .confirmed && rivalsHaveEnded(before: latest, among: all)
                || !all.contains(where: { $0.mayHaveReplaced(latest) }),
            copies.allSatisfy({ end(of: $0) < end(of: latest) })
        else { return nil }
        return latest
    }

    /// Whether the series has gone on after all that may have replaced it.
    private func rivalsHaveEnded(before series: BackupSeries, among all: [BackupSeries]) -> Bool {
        all.allSatisfy { !$0.mayHaveReplaced(series) || end(of: $0) < end(of: series) }
    }

    /// Whether the series may not have been the cluster's at `time`, although no other one covers that time.
    func needsChoice(_ series: BackupSeries, at time: Timestamp) -> Bool {
        let others = others(than: series).filter { $0.schedule.start <= time }
        return others.contains { isCopy(series) ? !isCopy($0) : $0.mayHaveReplaced(series) }
    }

    /// Refuses a state that was chosen by a label that the state contradicts, as when the label's file is lost.
    ///
    /// - Parameter isLatest: Whether all shipped changes were replayed. An earlier state may precede a succession.
    func authenticateChoice(of snapshot: String, restored state: ClusterTimeline, isLatest: Bool) throws(CommandFailure)
    {
        // A copy that release 0.10.0 restored has no parent, and no label.
        guard let series = SnapshotName(of: snapshot).map(series(of:)), state.parent != nil, !state.isActive,
            !others(than: series).isEmpty
        else { return }
        let hasOtherRole = isLatest && series.lastIndex != nil && series.label.role != state.role
        guard series.label.id != state.id || hasOtherRole else { return }
        throw CommandFailure(
            "'\(reader.address(of: snapshot))' is of a restored copy, although the backup does not mark it "
                + "as one; name the snapshot to start from, which 'conclave operator snapshot list' shows for this address"
        )
    }

    /// - Parameter noun: What the store is said to have.
    func ambiguity(of noun: String = "backups") -> CommandFailure {
        let choices = allSeries.compactMap(describeChoice)
        let cause =
            allSeries.map(\.label.role) == [.superseded]
            ? "a cluster that a successor has replaced"
            : "several clusters, or of a cluster and its restored copy, reverted machines or clone"
        return CommandFailure(
            "'\(reader.address)' has \(noun) of \(cause); name the snapshot to start from: "
                + (choices + ["another that 'conclave operator snapshot list' shows"]).joined(separator: ", or "))
    }

    func newestSnapshot(of series: BackupSeries) -> String? { snapshots.first(where: series.schedule.isInSchedule) }

    /// Returns a warning if a cluster that followed this schedule's has shipped changes that no snapshot leads to.
    func unrestorableChangesWarning(after schedule: SnapshotName) -> String? {
        let later = allSeries.filter { $0.schedule.cluster == schedule.cluster && $0.schedule.start > schedule.start }
        return later.last { lacksFirstSnapshot($0) && !isCopy($0) }.map {
            "the later backup series '\($0.name)' has no snapshot, so its changes up to \(end(of: $0).rfc3339) cannot be restored."
        }
    }

    /// Whether a labelled cluster was lost before its first snapshot, so that there is nothing to choose.
    private func lacksFirstSnapshot(_ series: BackupSeries) -> Bool {
        series.label != .original && series.bases.isEmpty && newestSnapshot(of: series) == nil
    }

    private func others(than series: BackupSeries) -> [BackupSeries] {
        allSeries.filter {
            $0.schedule != series.schedule && $0.schedule.cluster == series.schedule.cluster
                && !lacksFirstSnapshot($0)
        }
    }

    /// False also for a copy that became the successor under a later schedule.
    func isCopy(_ series: BackupSeries) -> Bool {
        series.revertNote != nil
            || series.label.role == .copy
                && !allSeries.contains {
                    $0.label.id == series.label.id && $0.label.role == .successor
                        && $0.schedule.start > series.schedule.start
                }
    }

    /// Whether a successor has every entry of the series, so that its dates do not matter.
    private func isContinuedWhole(_ series: BackupSeries) -> Bool {
        guard let lastIndex = series.lastIndex, newestSnapshot(of: series).flatMap(series.base) != nil else {
            return false
        }
        return others(than: series).contains { other in
            guard other.label.role == .successor, let fork = other.label.parent else { return false }
            return fork.timeline == series.label.id && lastIndex <= fork.index
        }
    }

    func end(of series: BackupSeries) -> Timestamp {
        let newest = newestSnapshot(of: series)
        let savedAt = newest.flatMap(series.base) == nil ? newest.flatMap(SnapshotName.savedAt) : nil
        return [series.lastTime(), savedAt].compactMap(\.self).max() ?? series.schedule.start
    }

    /// Between a cluster and its clone, returns the series that went on last, if the operator has confirmed it.
    private func latest(of candidates: [BackupSeries]) -> BackupSeries? {
        guard let last = candidates.max(by: { end(of: $0) < end(of: $1) }) else { return nil }
        let rivals = candidates.filter { ranBeside($0, last) }
        guard (rivals + [last]).contains(where: { $0.writerLabel != nil }) else { return latestByDate(of: candidates) }
        guard newestSnapshot(of: last) != nil else { return nil }
        return last.writerLabel == .confirmed || rivals.isEmpty ? last : nil
    }

    /// Whether `other` was still written to after `series` had taken over from its predecessor.
    private func ranBeside(_ other: BackupSeries, _ series: BackupSeries) -> Bool {
        let isPredecessor =
            other.schedule.start < series.schedule.start && (other.writerLabel == nil || series.writerLabel == nil)
        return other.schedule != series.schedule
            && end(of: other)
                > series.schedule.start.adding(milliseconds: isPredecessor ? Self.handoverMilliseconds : 0)
    }

    /// Returns a warning if the store has another history, with changes that the chosen series may lack.
    func otherHistoryWarning(beside schedule: SnapshotName) -> String? {
        let chosen = series(of: schedule)
        let others = others(than: chosen)
        // The series that the chosen one has forked from, unless it has all of that.
        let parent = others.last { $0.label.id == chosen.label.parent?.timeline }.flatMap {
            isContinuedWhole($0) ? nil : $0
        }
        let histories = others.filter {
            $0.schedule == parent?.schedule || ranBeside($0, chosen)
                || chosen.writerLabel != nil && $0.schedule == others.last?.schedule
        }
        let choices = histories.compactMap(describeChoice)
        guard !choices.isEmpty else { return nil }
        return "this takes the backup series '\(chosen.name)'. The backup also has another history, which may "
            + "have other changes. For that one, name \(choices.joined(separator: ", or "))."
    }

    private func describeChoice(_ series: BackupSeries) -> String? {
        let kind = series.label.role == .copy ? "copy or reverted cluster" : "\(series.label.role.labelText)"
        let role = series.label == .original ? "" : "\(kind), "
        return newestSnapshot(of: series).map {
            "'\(reader.address(of: $0))' (\(role)up to \(end(of: series).rfc3339))"
        }
    }

    /// Returns the series with the newest snapshot; nil if another ran beside it, or has newer changes.
    private func latestByDate(of candidates: [BackupSeries]) -> BackupSeries? {
        let names = candidates.compactMap(newestSnapshot)
        guard let newest = ListSnapshots.snapshots(in: names.map { ($0, 0) }).first?.file,
            SnapshotName.isSuccessor(newest, of: names),
            let latest = candidates.first(where: { $0.schedule.isInSchedule(newest) })
        else { return nil }
        let start = latest.schedule.start
        let isLatest = candidates.allSatisfy { other in
            guard other.schedule != latest.schedule, let otherEnd = other.segments.last?.time else { return true }
            return otherEnd
                <= (other.schedule.start < start
                    ? start.adding(milliseconds: Self.handoverMilliseconds) : end(of: latest))
        }
        return isLatest ? latest : nil
    }
}

extension BackupSeries {
    /// Whether this series' label shows a succession that may have come after `other`.
    fileprivate func mayHaveReplaced(_ other: BackupSeries) -> Bool {
        guard label.role == .superseded || label.role == .successor && label.id != other.label.id,
            other.label.parent?.timeline != label.id
        else { return false }
        return other.label.role != .successor || label.parent?.timeline == other.label.id
            || schedule.start > other.schedule.start
    }
}
