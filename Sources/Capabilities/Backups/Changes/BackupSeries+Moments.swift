internal import Node
internal import State

/// Maps the leader's time to parts of the log. Within a part, the segments' ``CommitTimes`` give the position.
extension BackupSeries {
    /// A part of the log during which the leader's time did not go back. Most series have only one.
    struct Period: Equatable, Sendable {
        /// The last entry before the period; 0 for the first period.
        var startIndex: UInt64 = 0
        /// `.max` for the last period.
        var lastIndex = UInt64.max
        var start = Timestamp(millisecondsSince1970: 0)
        var end = Timestamp(millisecondsSince1970: 0)
        /// The times that the clock jumped over.
        var skippedTimes: [ClosedRange<Timestamp>] = []

        /// Returns the first time of this period that can be reached from a snapshot.
        func firstTime(from base: BaseName) -> Timestamp { base.index <= startIndex ? start : base.time }
    }

    /// A time span in which every moment can be restored.
    struct Range: Equatable, Sendable {
        let period: Period
        /// The snapshots to start from; never empty.
        let bases: [BaseName]
        let end: Timestamp

        var start: Timestamp { period.firstTime(from: bases[0]) }
    }

    /// The stored jumps, and the steps back that no leader saw: those across a restart or an election.
    var jumps: [ClockJump] {
        var jumps = storedJumps
        for (earlier, later) in zip(segments, segments.dropFirst())
        where later.firstIndex > earlier.lastIndex
            && later.time.adding(milliseconds: ClockJump.tolerance) < earlier.time
        {
            let indexes = earlier.lastIndex...later.lastIndex
            if storedJumps.contains(where: { $0.isBackward && indexes.contains($0.index) }) { continue }
            jumps.append(ClockJump(index: earlier.lastIndex, from: earlier.time, to: later.time))
        }
        return jumps.sorted { $0.index < $1.index }
    }

    /// Never empty.
    var periods: [Period] {
        let jumps = jumps
        var periods: [Period] = []
        var current = Period()
        func appendCurrent() {
            current.skippedTimes = jumps.filter {
                !$0.isBackward && (current.startIndex...current.lastIndex).contains($0.index)
                    && $0.from >= current.start
            }.map { $0.from...$0.to }
            periods.append(current)
        }
        for jump in jumps where jump.isBackward {
            (current.lastIndex, current.end) = (jump.index, jump.from)
            appendCurrent()
            current = Period(startIndex: jump.index, start: jump.to)
        }
        current.end = lastFileTime(in: current, upTo: .max) ?? current.start
        appendCurrent()
        return periods
    }

    /// Returns the period that a time refers to: the last one in which the leader's clock showed it.
    func period(at time: Timestamp) -> Period {
        let begun = periods.filter { $0.start <= time }
        let candidates = begun.filter { !$0.skippedTimes.contains { $0.contains(time) } }
        if let preferredIndex, let preferred = candidates.last(where: { $0.startIndex <= preferredIndex }),
            time <= preferred.end || preferred.lastIndex == .max
        {
            return preferred
        }
        return candidates.last { time <= $0.end } ?? begun.last ?? Period()
    }

    /// Returns the latest time that needs no entry after `index`; nil if no file is that old.
    func lastTime(upTo index: UInt64 = .max) -> Timestamp? {
        guard let period = periods.last(where: { $0.startIndex <= index }) else { return nil }
        return lastFileTime(in: period, upTo: index) ?? (period.startIndex > 0 ? period.start : nil)
    }

    private func lastFileTime(in period: Period, upTo lastIndex: UInt64) -> Timestamp? {
        let isIncluded = { (index: UInt64) in period.startIndex < index && index <= lastIndex }
        return
            (segments.filter { isIncluded($0.lastIndex) }.map(\.time)
            + bases.filter { isIncluded($0.index) }.map(\.time)).max()
    }

    /// Returns the restorable ranges, in log order.
    ///
    /// - Parameter snapshots: The names of the intact snapshots in the store.
    func ranges(snapshots: Set<String>) -> [Range] {
        let periods = periods
        var ranges: [Range] = []
        for chain in chains(snapshots: snapshots) {
            for period in periods where period.startIndex <= chain.lastIndex {
                // A snapshot at the very index of a jump may be dated by either clock, so it serves only later periods.
                let bases = chain.bases.filter { $0.index < period.lastIndex }
                guard !bases.isEmpty else { continue }
                let end =
                    chain.lastIndex >= period.lastIndex ? period.end : lastFileTime(in: period, upTo: chain.lastIndex)
                ranges.append(Range(period: period, bases: bases, end: end ?? period.start))
            }
        }
        return ranges
    }
}
