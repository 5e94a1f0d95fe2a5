internal import CommandLine
internal import State

/// Chooses among the timelines in a store, or leaves that to the operator. Labels decide first, and dates only between
/// timelines that the labels allow.
extension BackupCatalog {
    /// A schedule's last segment may be cut this long after the next schedule has started, in milliseconds.
    private static let handoverMilliseconds: Int64 = 10_000

    /// The timeline with the cluster's latest state; nil if the operator must choose.
    var latestTimeline: Timeline? {
        let clusters = Set(snapshots.map { SnapshotName(of: $0)?.cluster })
        guard clusters.count == 1 else { return nil }
        let all = timelines.filter {
            clusters.contains($0.schedule.cluster) && !isContinuedWhole($0) && !lacksFirstSnapshot($0)
        }
        let copies = all.filter(isCopy)
        if copies.count == all.count { return latestByDate(of: copies) }
        guard let latest = latestByDate(of: all.filter { !isCopy($0) && $0.label.role != .superseded }),
            !all.contains(where: { $0.mayHaveReplaced(latest) }),
            copies.allSatisfy({ end(of: $0) < end(of: latest) })
        else { return nil }
        return latest
    }

    /// Whether the timeline may not have been the cluster's at `time`, although no other one covers that time.
    func needsChoice(_ timeline: Timeline, at time: Timestamp) -> Bool {
        let others = others(than: timeline).filter { $0.schedule.start <= time }
        return others.contains { isCopy(timeline) ? !isCopy($0) : $0.mayHaveReplaced(timeline) }
    }

    /// Refuses a state that was chosen by a label that the state contradicts, as when the label's file is lost.
    ///
    /// - Parameter isLatest: Whether all shipped changes were replayed. An earlier state may precede a succession.
    func authenticateChoice(of snapshot: String, restored state: ClusterTimeline, isLatest: Bool) throws(CommandFailure)
    {
        // A copy that release 0.10.0 restored has no parent, and no label.
        guard let timeline = SnapshotName(of: snapshot).map(timeline(of:)), state.parent != nil, !state.isActive,
            !others(than: timeline).isEmpty
        else { return }
        let hasOtherRole = isLatest && timeline.lastIndex != nil && timeline.label.role != state.role
        guard timeline.label.id != state.id || hasOtherRole else { return }
        throw CommandFailure(
            "'\(reader.address(of: snapshot))' is of a restored copy, although the backup does not mark it "
                + "as one; name the snapshot to start from, which 'conclave operator snapshot list' shows for this address"
        )
    }

    /// - Parameter noun: What the store is said to have.
    func ambiguity(of noun: String = "backups") -> CommandFailure {
        let choices = timelines.compactMap { timeline in
            newestSnapshot(of: timeline).map {
                let role = timeline.label == .original ? "" : "\(timeline.label.role.labelText), "
                return "'\(reader.address(of: $0))' (\(role)up to \(end(of: timeline).rfc3339))"
            }
        }
        let cause =
            timelines.map(\.label.role) == [.superseded]
            ? "a cluster that a successor has replaced" : "several clusters, or of a cluster and its restored copy"
        return CommandFailure(
            "'\(reader.address)' has \(noun) of \(cause); name the snapshot to start from: "
                + (choices + ["another that 'conclave operator snapshot list' shows"]).joined(separator: ", or "))
    }

    func newestSnapshot(of timeline: Timeline) -> String? { snapshots.first(where: timeline.schedule.isInSchedule) }

    /// Returns a warning if a cluster that followed this schedule's has shipped changes that no snapshot leads to.
    func unrestorableChangesWarning(after schedule: SnapshotName) -> String? {
        let later = timelines.filter { $0.schedule.cluster == schedule.cluster && $0.schedule.start > schedule.start }
        return later.last { lacksFirstSnapshot($0) && !isCopy($0) }.map {
            "Warning: the later timeline '\($0.name)' has no snapshot, so its changes up to \(end(of: $0).rfc3339) cannot be restored."
        }
    }

    /// Whether a labelled cluster was lost before its first snapshot, so that there is nothing to choose.
    private func lacksFirstSnapshot(_ timeline: Timeline) -> Bool {
        timeline.label != .original && timeline.bases.isEmpty && newestSnapshot(of: timeline) == nil
    }

    private func others(than timeline: Timeline) -> [Timeline] {
        timelines.filter {
            $0.schedule != timeline.schedule && $0.schedule.cluster == timeline.schedule.cluster
                && !lacksFirstSnapshot($0)
        }
    }

    /// False also for a copy that became the successor under a later schedule.
    private func isCopy(_ timeline: Timeline) -> Bool {
        timeline.label.role == .copy
            && !timelines.contains {
                $0.label.id == timeline.label.id && $0.label.role == .successor
                    && $0.schedule.start > timeline.schedule.start
            }
    }

    /// Whether a successor has every entry of the timeline, so that its dates do not matter.
    private func isContinuedWhole(_ timeline: Timeline) -> Bool {
        guard let lastIndex = timeline.lastIndex, newestSnapshot(of: timeline).flatMap(timeline.base) != nil else {
            return false
        }
        return others(than: timeline).contains { other in
            guard other.label.role == .successor, let fork = other.label.parent else { return false }
            return fork.timeline == timeline.label.id && lastIndex <= fork.index
        }
    }

    private func end(of timeline: Timeline) -> Timestamp {
        let newest = newestSnapshot(of: timeline)
        let savedAt = newest.flatMap(timeline.base) == nil ? newest.flatMap(SnapshotName.savedAt) : nil
        return [timeline.lastTime(), savedAt].compactMap(\.self).max() ?? timeline.schedule.start
    }

    /// Returns the timeline with the newest snapshot; nil if another ran beside it, or has newer changes.
    private func latestByDate(of candidates: [Timeline]) -> Timeline? {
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

extension Timeline {
    /// Whether this timeline's label shows a succession that may have come after `other`.
    fileprivate func mayHaveReplaced(_ other: Timeline) -> Bool {
        guard label.role == .superseded || label.role == .successor && label.id != other.label.id,
            other.label.parent?.timeline != label.id
        else { return false }
        return other.label.role != .successor || label.parent?.timeline == other.label.id
            || schedule.start > other.schedule.start
    }
}
