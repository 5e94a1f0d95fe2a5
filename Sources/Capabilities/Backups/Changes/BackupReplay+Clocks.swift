internal import CommandLine
internal import Node
internal import State
internal import Telemetry

extension BackupReplay {
    /// How many of the last segments before a moment are examined for clocks that disagreed.
    private static let examinedSegmentCount = 4

    /// Finds a write that was under way at `time`, and has exactly that date. A version's `CreatedDate` precedes its
    /// commit, and must still select that version. The search ends at the first write that began later.
    func lastWrite(dated time: Timestamp, after index: UInt64, in names: ArraySlice<SegmentName>, schema: Schema) async
        -> UInt64?
    {
        let latestCommit = time.adding(milliseconds: CommitTimes.skewTolerance)
        var lastIndex: UInt64?
        for name in names {
            guard let segment = try? await download(name).get() else { break }
            for entry in segment.entries where entry.index > index {
                let date = entry.mutation(with: backup.keyring, schema: schema)?.timeToConfirm
                guard date ?? time <= time, segment.commitTimes?.mark(of: entry.index)?.time ?? time <= latestCommit
                else { return lastIndex }
                if date == time { lastIndex = entry.index }
            }
        }
        return lastIndex
    }

    /// Prints a warning if clocks disagreed or jumped around a restored time.
    func warnOfClocks(at point: RestorePoint, schema: Schema) async {
        guard case .time(let time) = point else { return }
        // Either side of a jump may be the wrong one, for an unknown time.
        let jumps = series.jumps.filter {
            (min($0.from, $0.to).adding(days: -1)...max($0.from, $0.to).adding(days: 1)).contains(time)
        }
        var causes = jumps.suffix(4).map { "the leader's clock jumped from \($0.from.rfc3339) to \($0.to.rfc3339)" }
        let skew = await skewMilliseconds(before: time, schema: schema)
        if skew > CommitTimes.skewTolerance { causes.append("the nodes' clocks differed by \((skew + 500) / 1_000) s") }
        if let end = series.lastTime(), end > WallClock.now.adding(milliseconds: CommitTimes.skewTolerance) {
            causes.append("the backup ends at \(end.rfc3339), which is ahead of this machine's clock")
        }
        guard !causes.isEmpty else { return }
        FileHandles.warn(
            "\(causes.joined(separator: ", and ")). \(time.rfc3339) is taken by the leader's clock, so check "
                + "that the result is the state that you mean.")
    }

    /// Returns the largest difference of clocks that the leader measured, or that a write's date shows.
    private func skewMilliseconds(before time: Timestamp, schema: Schema) async -> Int64 {
        var skew: Int64 = 0
        for name in segments(after: base?.index ?? 0, upTo: time).suffix(Self.examinedSegmentCount) {
            guard let segment = try? await download(name).get(), let times = segment.commitTimes else { continue }
            skew = max(skew, Int64(times.skewMilliseconds))
            for entry in segment.entries {
                guard let committedAt = times.mark(of: entry.index)?.time,
                    let proposedAt = entry.mutation(with: backup.keyring, schema: schema)?.timeToConfirm
                else { continue }
                skew = max(skew, proposedAt.millisecondsSince1970 - committedAt.millisecondsSince1970)
            }
        }
        return skew
    }
}
